/** Crash loop detection. */
import type { ActualLrp } from './actual-lrp.ts';
import { defaults } from './defaults.ts';
import type { RestartPolicy } from './definition.ts';
import type { Millis } from './ids.ts';
import { crashBackoffMs } from './restart-policy.ts';

/** Tolerates the first crashes, since a service may crash twice while waiting for its database. */
export const hasCrashedOften = ({ crashCount }: ActualLrp): boolean =>
  crashCount >= defaults.crashImmediateRestarts;

/** Stays true across backoffs and restarts, until the instance has run for five minutes. */
export function isInCrashLoop(lrp: ActualLrp, now: Millis, policy?: RestartPolicy): boolean {
  const { state, since, crashCount, crashes } = lrp;
  if (!hasCrashedOften(lrp) || state === 'COMPLETED' || lrp.retire !== undefined) return false;
  if (state === 'CRASHED') return true;
  if (state === 'RUNNING' && now - since >= defaults.crashResetAfterMs) return false;
  // The crash count persists after a crash loop ends, so a much later start has another cause, such as a drain.
  const restartAt = (crashes?.at(-1)?.at ?? since) + (crashBackoffMs(crashCount, policy) ?? 0);
  return since - restartAt < defaults.crashResetAfterMs;
}
