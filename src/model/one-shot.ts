/** Instances that may end for good: those of an LRP with `completes`. */
import { type ActualLrp, awaitingHome, withDefinition } from './actual-lrp.ts';
import { type CrashCause, hasStarted, wentDownWithHost } from './crash-cause.ts';
import type { Defined } from './definition.ts';
import type { Millis } from './ids.ts';

/**
 * `completed`: it has done its work. `failed`: it may have done a part of it, so only an operator repeats it. Undefined:
 * it is a crash like any other.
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
  // A server also exits with status 0 when its host or its engine shuts down.
  if (completes === 'may' && isClean) return cause.isUnseen === true ? undefined : 'completed';
  if (isClean) return 'completed';
  if (completes === 'may' && (noRestart !== true || isStoppedFromOutside(cause))) return undefined;

  // The policy of a job repeats what failed by itself, but not what its host or somebody else has cut short.
  const isCutShort = cause.isUnseen === true || cause.code === 'vanished';
  if (completes === 'must' && restart !== undefined && !isCutShort) return undefined;
  return hasStarted(cause.code) ? 'failed' : undefined;
}

/** Whether a failed instance may have done a part of its work, so that only an operator repeats it. */
export const needsConsent = (lrp: Pick<Defined, 'completes' | 'noRestart'> | undefined): boolean =>
  lrp?.completes === 'must' || lrp?.noRestart === true;

/** It has ended well, now or before an update that failed. Its crashes do not count any more. */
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
