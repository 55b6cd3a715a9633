/** Crash loop detection. */
import type { ActualLrp } from './actual-lrp.ts';
import { defaults } from './defaults.ts';
import type { RestartPolicy } from './definition.ts';
import type { Millis } from './ids.ts';
import { crashBackoffMs } from './restart-policy.ts';

/** A service may crash twice while it waits for its database. */
export const hasCrashedOften = ({ crashCount }: ActualLrp): boolean =>
  crashCount >= defaults.crashImmediateRestarts;

/** Stays true across backoffs and restarts, until the instance has run for five minutes. */
export function isInCrashLoop(lrp: ActualLrp, now: Millis, policy?: RestartPolicy): boolean {
  const { state, since, crashCount, crashes } = lrp;
  if (!hasCrashedOften(lrp) || state === 'COMPLETED' || lrp.retire !== undefined) return false;
  if (state === 'CRASHED') return true;
  if (state === 'RUNNING' && now - since >= defaults.crashResetAfterMs) return false;
  // The count outlives the loop. So a start long after the last crash has another cause, such as a drain.
  const restartAt = (crashes?.at(-1)?.at ?? since) + (crashBackoffMs(crashCount, policy) ?? 0);
  return since - restartAt < defaults.crashResetAfterMs;
}
