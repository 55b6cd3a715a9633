/** The callback of a task: Diego's rules for when it is sent again, and what it says. */
import type { Millis } from './ids.ts';

export const callbackRules = {
  /** In one round. */
  tries: 3,
  /** Until the head of the answer is there. */
  tryMs: 10_000,
  pauseMs: 1_000,
  /** Between two rounds. */
  againMs: 30_000,
  /** From the end of the task. */
  givesUpMs: 120_000,
  /** The same while no cell can send it. That is not the fault of the receiver. */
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

/** It has ended, and Skep still tries to tell its receiver. */
export const awaitsCallback = ({ state, completionCallbackUrl, callbackGaveUpAt }: Calling): boolean =>
  completionCallbackUrl !== undefined &&
  callbackGaveUpAt === undefined &&
  (state === 'COMPLETED' || state === 'RESOLVING');

/** A task is `RESOLVING` without a round when the leader has changed during one. */
export const callbackDueAt = ({ state, callbackError, updatedAt }: Calling): Millis =>
  state === 'COMPLETED' && callbackError === undefined ? 0 : updatedAt + callbackRules.againMs;

/** Diego's 503 and 504, and what a proxy answers while the receiver restarts or has too much to do. */
export const isBusyStatus = (status: number): boolean => [429, 502, 503, 504].includes(status);

/** How a round has ended. `unsent`: no cell could ask the receiver. */
export type RoundEnd =
  | { readonly kind: 'answered'; readonly status: number }
  | { readonly kind: 'failed' | 'unsent'; readonly reason: string };

/** `delivered`: the task is deleted. After any other end it may hold the only copy of the result, so it stays. */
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

/** Undefined unless a round has failed. */
export function callbackProblem({ callbackError, callbackGaveUpAt }: Calling): string | undefined {
  if (callbackError === undefined) return undefined;
  return `its callback ${callbackGaveUpAt === undefined ? 'will be retried' : 'failed permanently'}: ${callbackError}`;
}
