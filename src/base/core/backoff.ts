/** Capped exponential backoff. */
import type { Rng } from './rng.ts';

export interface BackoffPolicy {
  readonly firstMs: number;
  readonly maxMs: number;
}

/**
 * The delay without jitter, for callers that need a deterministic result.
 * @param failures the number of consecutive failures, starting at 1
 */
export const exactBackoffMs = ({ firstMs, maxMs }: BackoffPolicy, failures: number): number =>
  Math.min(firstMs * 2 ** Math.min(failures - 1, 30), maxMs);

/** Randomizes half of the delay, so that callers do not all retry at once. */
export function backoffMs(policy: BackoffPolicy, failures: number, rng: Rng): number {
  const full = exactBackoffMs(policy, failures);
  return Math.round(full / 2 + (full / 2) * rng.next());
}
