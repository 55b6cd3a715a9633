/** When the old instance stops before its replacement starts, because both cannot run at once. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { type DesiredLrp, wantedInstances } from '../../model/desired-lrp.ts';
import type { Rollout } from '../../model/rollout.ts';
import { isOpen } from '../../store/core/claims.ts';
import { lrpOf, runsOnce } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { lackInPlaceOf } from './plan-cells.ts';
import { lrpWork } from './work.ts';

interface Work {
  readonly state: ClusterState;
  readonly rollout: Rollout;
  readonly desired: DesiredLrp;
}

/** Whether nobody even tries to start the new one first. A sticky instance may write to what its replacement needs. */
export function mustStopFirst({ state, rollout, desired }: Work, old: ActualLrp): boolean {
  if (isSticky(state, desired, old) || runsOnce(state, old)) return true;
  return rollout.change === undefined && rollout.stopsFirst === true && isOpen(state, old.cellId);
}

/** Whether it belongs to its cell. */
export const isSticky = (state: ClusterState, desired: DesiredLrp, old: ActualLrp): boolean =>
  desired.everyCell === true || desired.placement.sticky || lrpOf(state, old)?.placement.sticky === true;

/** Whether its cell can neither find nor pull the new image. Then nothing would run in its place. */
export const lacksImage = ({ change }: Rollout, { cellId }: ActualLrp): boolean =>
  change?.back === undefined && cellId !== undefined && change?.withoutImage?.includes(cellId) === true;

/** Whether the replacement then fits in its place. Otherwise the old instance must not stop. */
export function mayStopFirst({ state, rollout, desired }: Work, old: ActualLrp): boolean {
  if (!isOpen(state, old.cellId)) return false;
  const { change } = rollout;
  const work = lrpWork(desired, old.index);
  // A restart takes the same room, but the cell may have lost a tag, a device or a right since.
  if (change === undefined) return lackInPlaceOf(state, old, work) === undefined;
  if (lacksImage(rollout, old)) return false;
  // Without its only instance the LRP serves nobody, so an operator must allow it.
  const isAlone = wantedInstances(desired) === 1 && old.routable && !isSticky(state, desired, old);
  if (isAlone && !change.stopFirst && change.back === undefined && !runsOnce(state, old)) return false;
  return lackInPlaceOf(state, old, work) === undefined;
}
