/** Instances that may end for good: those of an LRP with `completes`. */
import { type CrashCause, hasStarted } from './crash-cause.ts';
import type { Defined } from './definition.ts';

/**
 * `completed`: it has done its work. `failed`: it may have done a part of it, so only an operator repeats it. Undefined:
 * it is a crash like any other.
 */
type Ending = 'completed' | 'failed';

type Cause = Pick<CrashCause, 'code' | 'status' | 'isUnseen'>;

export function endingOf(completes: Defined['completes'], cause: Cause | undefined): Ending | undefined {
  if (completes === undefined || cause === undefined) return undefined;
  const isClean = cause.code === 'exited' && cause.status === 0;
  // A server also ends with status 0 when its host or its engine shuts down.
  if (completes === 'may') return isClean && cause.isUnseen !== true ? 'completed' : undefined;
  if (isClean) return 'completed';
  return hasStarted(cause.code) ? 'failed' : undefined;
}
