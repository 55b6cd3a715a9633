/** A new secret version does not rerun a one-shot service. The service gets a new definition for its next run. */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isApplying } from '../records/applications.ts';

/** Limited because all instance records change in one transaction. */
const instancesMax = 50;

export const instancesOf = (state: ClusterState, { guid }: DesiredLrp): ActualLrp[] =>
  [...(state.actual.get(guid)?.values() ?? [])].flatMap((slots) => [...recordsOf(slots)]);

export const hasEnded = ({ state, isFinal }: ActualLrp): boolean =>
  state === 'COMPLETED' || (state === 'CRASHED' && isFinal === true);

/** Decides how an LRP gets a new version. `later` means its run or its deployment must finish first. */
export function wayToNewVersion(
  state: ClusterState,
  lrp: DesiredLrp,
): 'update' | 'redefine' | 'later' | 'skip' {
  if (lrp.completes === undefined) return 'update';
  const instances = instancesOf(state, lrp);
  if (lrp.completes === 'must' && instances.some(({ cellId }) => cellId !== undefined)) return 'later';
  if (!instances.some(hasEnded)) return 'update';
  const application = state.applications.get(lrp.domain)?.value;
  if (application !== undefined && isApplying(application)) return 'later';
  return instances.every(hasEnded) && instances.length <= instancesMax ? 'redefine' : 'skip';
}
