/** One-shot instances: those of an LRP with `completes`, which can exit without being restarted. */
import { type ActualLrp, awaitingHome, withDefinition } from './actual-lrp.ts';
import { type CrashCause, hasStarted, wentDownWithHost } from './crash-cause.ts';
import type { Defined } from './definition.ts';
import type { Millis } from './ids.ts';

/**
 * `completed`: the work is done. `failed`: it may be partly done, so only an operator can rerun it. An ordinary crash
 * has no ending.
 */
type Ending = 'completed' | 'failed';

type Cause = Pick<CrashCause, 'code' | 'status' | 'isUnseen' | 'sidecar'>;

const isStoppedFromOutside = (cause: Cause): boolean => cause.code === 'vanished' || wentDownWithHost(cause);

export function endingOf(
  lrp: Pick<Defined, 'completes' | 'restart' | 'noRestart'> | undefined,
  cause: Cause | undefined,
): Ending | undefined {
  const { completes, restart, noRestart } = lrp ?? {};
  if (completes === undefined || cause === undefined) return undefined;
  // The main container was stopped in the middle of its work.
  if (cause.sidecar !== undefined)
    return completes === 'must' && restart === undefined ? 'failed' : undefined;

  const isClean = cause.code === 'exited' && cause.status === 0;
  // A long-running process also exits with status 0 when its host or engine shuts down.
  if (completes === 'may' && isClean) return cause.isUnseen === true ? undefined : 'completed';
  if (isClean) return 'completed';
  if (completes === 'may' && (noRestart !== true || isStoppedFromOutside(cause))) return undefined;

  // A job's restart policy retries its own failures, but not runs interrupted by the host or from outside.
  const isCutShort = cause.isUnseen === true || cause.code === 'vanished';
  if (completes === 'must' && restart !== undefined && !isCutShort) return undefined;
  return hasStarted(cause.code) ? 'failed' : undefined;
}

/** Whether rerunning a failed instance needs an operator, because its work may be partly done. */
export const needsConsent = (lrp: Pick<Defined, 'completes' | 'noRestart'> | undefined): boolean =>
  lrp?.completes === 'must' || lrp?.noRestart === true;

/** Marks an instance as completed, either now or before a failed update, and resets its crashes. */
export function complete(
  lrp: ActualLrp,
  completed: NonNullable<ActualLrp['completed']>,
  now: Millis,
): ActualLrp {
  const fresh = withDefinition(awaitingHome(lrp, now), completed.definition);
  return {
    ...fresh,
    state: 'COMPLETED',
    since: completed.at,
    completed,
    ...(lrp.rollout && { rollout: lrp.rollout }),
  };
}
