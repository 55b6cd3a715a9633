/** Restart timing for crashed instances. Follows Diego's rules unless the LRP has its own policy. */
import { defaults } from './defaults.ts';
import type { RestartPolicy } from './definition.ts';
import type { Millis } from './ids.ts';

/**
 * The crash count after one more crash.
 * @param wasRunning whether the instance had become RUNNING; a crash while CLAIMED never resets the count
 * @param since when the instance entered its state
 */
export function nextCrashCount(
  count: number,
  wasRunning: boolean,
  since: Millis,
  now: Millis,
  { windowMs = defaults.crashResetAfterMs }: RestartPolicy = {},
): number {
  return wasRunning && now - since > windowMs ? 1 : count + 1;
}

/** Whether a running instance may be in a crash loop: it crashed at least twice, and has not run for long since. */
export function keepsCrashing(
  {
    state,
    crashCount,
    since,
  }: { readonly state: string; readonly crashCount: number; readonly since: Millis },
  now: Millis,
): boolean {
  return state === 'RUNNING' && crashCount >= 2 && now - since <= defaults.crashResetAfterMs;
}

/** Returns the delay in ms after crash number `count`, or undefined if retries are exhausted. */
export function crashBackoffMs(
  count: number,
  { delayMs, maxAttempts }: RestartPolicy = {},
): number | undefined {
  if (count > (maxAttempts ?? (delayMs === undefined ? defaults.crashGiveUpCount - 1 : Infinity)))
    return undefined;
  if (delayMs !== undefined) return delayMs;
  if (count < defaults.crashImmediateRestarts) return 0;
  const doublings = Math.min(count - defaults.crashImmediateRestarts, 30);
  return Math.min(defaults.crashBackoffMs * 2 ** doublings, defaults.crashBackoffMaxMs);
}

interface Crashed {
  readonly crashCount: number;
  readonly since: Millis;
  readonly isFinal?: boolean | undefined;
  readonly pauseMs?: number | null | undefined;
}

/** Returns when a `CRASHED` instance restarts, or undefined if it will not restart automatically. */
export function nextStartOf({ crashCount, since, isFinal, pauseMs }: Crashed): Millis | undefined {
  if (isFinal === true || pauseMs === null) return undefined;
  const waitMs = pauseMs ?? crashBackoffMs(crashCount);
  return waitMs === undefined ? undefined : since + waitMs;
}
