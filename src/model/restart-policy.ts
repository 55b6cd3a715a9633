/** When a crashed instance is started again. The rules are Diego's. */
import { defaults } from './defaults.ts';
import type { Millis } from './ids.ts';

/**
 * The crash count after one more crash.
 * @param wasRunning whether the instance had become RUNNING; a crash while CLAIMED never resets the count
 * @param since when the instance entered its state
 */
export function nextCrashCount(count: number, wasRunning: boolean, since: Millis, now: Millis): number {
  return wasRunning && now - since > defaults.crashResetAfterMs ? 1 : count + 1;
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

/** Crashes 1 and 2 restart at once. */
export function restartsAtOnce(count: number): boolean {
  return count < defaults.crashImmediateRestarts;
}

/** How long an instance waits after its crash number `count`, in ms. Undefined: Skep gives up. */
export function crashBackoffMs(count: number): number | undefined {
  if (count >= defaults.crashGiveUpCount) return undefined;
  if (restartsAtOnce(count)) return 0;
  const doublings = Math.min(count - defaults.crashImmediateRestarts, 30);
  return Math.min(defaults.crashBackoffMs * 2 ** doublings, defaults.crashBackoffMaxMs);
}

interface Crashed {
  readonly crashCount: number;
  readonly since: Millis;
  readonly isFinal?: boolean | undefined;
}

/** When the instance of a `CRASHED` record starts again. Undefined: never by itself. */
export const nextStartOf = ({ crashCount, since, isFinal }: Crashed): Millis | undefined =>
  isFinal === true ? undefined : restartDueAt(crashCount, since);

/** When a crashed instance starts again. Undefined: never. */
export function restartDueAt(count: number, since: Millis): Millis | undefined {
  const wait = crashBackoffMs(count);
  return wait === undefined ? undefined : since + wait;
}
