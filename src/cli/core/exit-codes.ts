/** The exit statuses of `skep` and their meanings. Scripts depend on them: never change one. */
import { type ErrorCode, errorCatalogue } from '../../base/core/errors.ts';

export const exitCodes = {
  done: 0,
  failed: 1,
  usage: 2,
  unplaced: 5,
  timedOut: 6,
  partial: 9,
  cancelled: 10,
  changes: 11,
  /** For exec and attach: the connection failed, so there is no status of the remote command. */
  transport: 255,
} as const;

/** Status and meaning, in the order in which help lists them. */
export const exitMeanings: readonly (readonly [string, string])[] = [
  ['0', 'done'],
  ['1', 'the operation failed, or an instance crashes'],
  ['2', 'wrong usage, or a name that may mean several things'],
  ['3', 'not found'],
  ['4', 'refused: it exists already, conflicts, or is in the wrong state'],
  ['5', 'cannot be placed: not enough capacity'],
  ['6', 'timed out while waiting; the work continues'],
  ['7', 'cannot reach the cluster'],
  ['8', 'not authorised'],
  ['9', 'only partly done; standard error says what failed'],
  ['10', 'cancelled at a prompt'],
  ['11', '--plan of an application: something would change'],
  ['128+N', 'ended by signal N'],
  ['exec', 'the exit status of the remote command; 255 when the connection failed'],
];

export function exitCodeOf(code: ErrorCode): number {
  return errorCatalogue[code].exit;
}

/** The exit status of a program that this signal ended. */
export function exitCodeOfSignal(signal: number): number {
  return 128 + signal;
}
