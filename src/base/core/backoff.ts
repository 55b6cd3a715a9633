/** How long to wait before the next try: the time doubles up to a limit. */
import type { Rng } from './rng.ts';

export interface BackoffPolicy {
  readonly firstMs: number;
  readonly maxMs: number;
}

/**
 * The whole wait, for a caller that needs the same time whenever it asks.
 * @param failures how many tries have failed in a row, from 1
 */
export const exactBackoffMs = ({ firstMs, maxMs }: BackoffPolicy, failures: number): number =>
  Math.min(firstMs * 2 ** Math.min(failures - 1, 30), maxMs);

/** Half of the wait is random, so that many callers do not try at once. */
export function backoffMs(policy: BackoffPolicy, failures: number, rng: Rng): number {
  const full = exactBackoffMs(policy, failures);
  return Math.round(full / 2 + (full / 2) * rng.next());
}
