/** Rollout queries shared by the brain and the API. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { cellOfIndex, type DesiredLrp, isWanted, wantedIndexes } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { hasTurn, isOutdated, markOf, type Rollout, type RolloutCounts } from '../../model/rollout.ts';
import { isOpen } from './claims.ts';
import type { ClusterState } from './state.ts';

/** The rollout in progress for an LRP. */
export function activeRollout(state: Pick<ClusterState, 'rollouts'>, guid: ProcessGuid): Rollout | undefined {
  const rollout = state.rollouts.get(guid)?.value;
  return rollout?.ended === undefined ? rollout : undefined;
}

/** The `rollout` value for the LRP's instances that are claimed now. */
export function rolloutMark(state: Pick<ClusterState, 'rollouts'>, guid: ProcessGuid): string | undefined {
  const rollout = activeRollout(state, guid);
  return rollout && markOf(rollout);
}

/** Yields the rollout's indexes that can currently be replaced. */
export function* rolloutIndexes(state: ClusterState, { guid, indexes }: Rollout): Generator<number> {
  const desired = state.desired.get(guid)?.value;
  if (desired === undefined) return;
  for (const index of indexes ?? wantedIndexes(desired)) if (takesPart(state, desired, index)) yield index;
}

/** An `everyCell` instance is skipped while its cell is offline or unschedulable. */
export function takesPart(state: ClusterState, desired: DesiredLrp, index: number): boolean {
  if (!isWanted(desired, index)) return false;
  const cellId = cellOfIndex(desired, index);
  return cellId === undefined || isOpen(state, cellId);
}

export function rolloutCounts(state: ClusterState, rollout: Rollout): RolloutCounts {
  if (rollout.ended !== undefined) return rollout.ended;
  const counts = { done: 0, skipped: 0, of: 0 };
  const actual = state.actual.get(rollout.guid);
  for (const index of rolloutIndexes(state, rollout)) {
    counts.of += 1;
    if (hasTurn(rollout, index)) continue;
    const lrp = actual?.get(index)?.ordinary?.value;
    const isEmpty = lrp === undefined || lrp.state === 'UNCLAIMED';
    if (isEmpty) counts.skipped += rollout.change === undefined || hasNoPlace(rollout, lrp) ? 1 : 0;
    else if ((lrp.state === 'RUNNING' || lrp.state === 'COMPLETED') && !isOutdated(rollout, lrp))
      counts.done += 1;
  }
  return counts;
}

/** Whether the instance has the new definition but cannot be placed, which leaves the rollout nothing to do for it. */
export const hasNoPlace = (rollout: Rollout, lrp: ActualLrp | undefined): boolean =>
  lrp?.state === 'UNCLAIMED' && lrp.placementError !== undefined && !isOutdated(rollout, lrp);
