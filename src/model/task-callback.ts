/** Task completion callbacks: Diego's retry rules, and the resulting messages. */
import type { Millis } from './ids.ts';

export const callbackRules = {
  /** Attempts per round. */
  tries: 3,
  /** Timeout for receiving the response headers. */
  tryMs: 10_000,
  pauseMs: 1_000,
  /** Delay between rounds. */
  againMs: 30_000,
  /** How long to retry after the task ends. */
  givesUpMs: 120_000,
  /** The longer limit that applies while no cell can send the callback, which is not the receiver's fault. */
  waitsForCellMs: 1_800_000,
} as const;

interface Calling {
  readonly state: string;
  readonly updatedAt: Millis;
  readonly firstCompletedAt?: Millis | undefined;
  readonly completionCallbackUrl?: string | undefined;
  readonly callbackError?: string | undefined;
  readonly callbackGaveUpAt?: Millis | undefined;
}

/** Whether the task has ended and Skep is still trying to deliver its callback. */
export const awaitsCallback = ({ state, completionCallbackUrl, callbackGaveUpAt }: Calling): boolean =>
  completionCallbackUrl !== undefined &&
  callbackGaveUpAt === undefined &&
  (state === 'COMPLETED' || state === 'RESOLVING');

/** When the next round is due. A leader change during a round can leave a task `RESOLVING` with no round running. */
export const callbackDueAt = ({ state, callbackError, updatedAt }: Calling): Millis =>
  state === 'COMPLETED' && callbackError === undefined ? 0 : updatedAt + callbackRules.againMs;

/**
 * Retryable statuses: Diego's 503 and 504, plus what a proxy returns while the receiver is restarting or overloaded.
 */
export const isBusyStatus = (status: number): boolean => [429, 502, 503, 504].includes(status);

/** The outcome of a round. `unsent` means that no cell could send the request. */
export type RoundEnd =
  | { readonly kind: 'answered'; readonly status: number }
  | { readonly kind: 'failed' | 'unsent'; readonly reason: string };

/** The task is only deleted once `delivered`, because otherwise it may hold the only copy of the result. */
export function afterRound(
  { firstCompletedAt = 0 }: Calling,
  end: RoundEnd,
  now: Millis,
): { readonly next: 'delivered' | 'again' | 'giveUp'; readonly text: string } {
  const limitMs = end.kind === 'unsent' ? callbackRules.waitsForCellMs : callbackRules.givesUpMs;
  const next = now - firstCompletedAt < limitMs ? 'again' : 'giveUp';
  if (end.kind !== 'answered') return { next, text: end.reason };
  const text = `the endpoint responded with status ${end.status}`;
  if (isBusyStatus(end.status)) return { next, text };
  if (end.status >= 300 && end.status < 400)
    return { next: 'giveUp', text: `${text}, and Skep does not follow redirects` };
  return { next: end.status < 300 ? 'delivered' : 'giveUp', text };
}

/** Describes a task's failing callback. Undefined unless a round of attempts has failed. */
export function callbackProblem({ callbackError, callbackGaveUpAt }: Calling): string | undefined {
  if (callbackError === undefined) return undefined;
  return `its callback ${callbackGaveUpAt === undefined ? 'will be retried' : 'failed permanently'}: ${callbackError}`;
}
