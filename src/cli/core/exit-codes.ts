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
  /** For exec and attach: the connection failed, so the remote exit status is unknown. */
  transport: 255,
} as const;

/** Status and meaning, in the order in which help lists them. */
export const exitMeanings: readonly (readonly [string, string])[] = [
  ['0', 'done'],
  ['1', 'the operation failed, or an instance is crashing'],
  ['2', 'invalid usage or ambiguous name'],
  ['3', 'not found'],
  ['4', 'rejected: the resource already exists, has a conflict, or is in the wrong state'],
  ['5', 'cannot be scheduled: not enough capacity'],
  ['6', 'timed out while waiting; the operation continues'],
  ['7', 'cannot reach the cluster'],
  ['8', 'not authorised'],
  ['9', 'partially completed; see standard error for details'],
  ['10', 'cancelled at a prompt'],
  ['11', '--plan found changes to an application'],
  ['128+N', 'terminated by signal N'],
  ['exec', "the remote command's exit status, or 255 if the connection failed"],
];

export function exitCodeOf(code: ErrorCode): number {
  return errorCatalogue[code].exit;
}

/** The exit status of a process killed by this signal. */
export function exitCodeOfSignal(signal: number): number {
  return 128 + signal;
}
