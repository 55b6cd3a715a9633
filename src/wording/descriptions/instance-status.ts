/** An instance's state and the reason for it, in the CLI and the UI. Imports no schemas, so that lists do not load zod. */

import type { InstanceView } from '../../api/workloads/row-shapes.ts';
import { pullingWords } from '../../base/core/words.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { stateName } from '../../model/display-state.ts';
import type { Millis } from '../../model/ids.ts';
import { isBound } from '../../model/instance-problem.ts';
import { refusalText } from '../../model/refusal-text.ts';
import { nextStartOf } from '../../model/restart-policy.ts';
import { lastCrashText } from '../workloads/crash-text.ts';
import { endedSidecarsText } from '../workloads/sidecar-text.ts';

/** The state as a short lower-case label. */
export function instanceState(
  instance: Pick<ActualLrp, 'state' | 'presence' | 'routable' | 'retire'>,
): string {
  const { state, presence, routable, retire } = instance;
  if (retire !== undefined) return 'stopping';
  const label = state === 'RUNNING' && !routable ? 'not ready' : stateName(state).toLowerCase();
  if (presence === 'ORDINARY') return label;
  return `${label} (${presence === 'EVACUATING' ? 'being replaced' : 'suspect'})`;
}

/** Explains an instance that is left on a lost or draining host. Undefined for any other. */
export function displacedReason(instance: ActualLrp): string | undefined {
  const { presence, cellId } = instance;
  if (presence === 'ORDINARY') return undefined;
  if (presence === 'SUSPECT' && isBound(instance)) return `its host ${cellId} is down`;
  return `${presence === 'SUSPECT' ? `${cellId} is down` : `leaving ${cellId}`}; kept until its replacement is ready`;
}

export const stopReason = ({ reason, overdueAt }: NonNullable<ActualLrp['retire']>): string =>
  overdueAt === undefined ? reason : `${reason}; the host did not stop the container in time`;

/**
 * Explains why the instance is not in its desired state, or what last happened to it.
 * @param restartText describes a pending restart; omit it where the text must not change as time passes
 */
export function instanceReason(instance: InstanceView, restartText?: (at: Millis) => string): string {
  const { state, retire, placementError } = instance;
  if (retire !== undefined) return stopReason(retire);
  if (instance.step !== undefined) return instance.step;
  if (instance.pulling !== undefined) return pullingWords(instance.pulling);
  const displaced = displacedReason(instance);
  if (displaced !== undefined) return displaced;
  if (state === 'UNCLAIMED' && placementError !== undefined) return refusalText(placementError);
  if (state === 'RUNNING' && !instance.routable)
    return instance.checkOutput ?? 'its readiness check has not passed yet';
  if (instance.endedSidecars !== undefined) return endedSidecarsText(instance);
  if (state !== 'CRASHED') return instance.crashCount === 0 ? '' : `last crash: ${lastCrashText(instance)}`;

  const crash = lastCrashText(instance);
  if (instance.isFinal === true) return `${crash}; will not be retried automatically`;
  const due = nextStartOf(instance);
  if (due === undefined) return `${crash}; will not be restarted again`;
  return restartText === undefined ? crash : `${crash}; ${restartText(due)}`;
}
