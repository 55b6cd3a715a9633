/** When the old instance stops before its replacement starts, because both cannot or must not run at once. */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import { type DesiredLrp, wantedInstances } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import { cellWithData } from '../../../model/image-data.ts';
import { isPrepared } from '../../../model/preparation.ts';
import type { Rollout } from '../../../model/rollout.ts';
import { allMounts } from '../../../model/volume-use.ts';
import { isOpen } from '../../../store/core/claims.ts';
import { lrpOf, runsOnce } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { isSingleWorker } from '../../../store/core/workers.ts';
import { lackInPlaceOf, refusalInsteadOf } from '../plan/plan-cells.ts';
import { lrpToPlace } from '../volumes/storage.ts';

interface Work {
  readonly state: ClusterState;
  readonly rollout: Rollout;
  readonly desired: DesiredLrp;
}

/**
 * Whether to stop the old instance without trying to overlap. A sticky instance may write to data that its replacement
 * needs.
 */
export function mustStopFirst(work: Work, old: ActualLrp): boolean {
  const { state, rollout, desired } = work;
  if (isSticky(state, desired, old) || runsOnce(state, old) || forbidsOverlap(work)) return true;
  // After a restart, the new container inherits the old one's image VOLUME data.
  const takesItsPlace = rollout.stopsFirst === true || cellWithData(old) !== undefined;
  return rollout.change === undefined && takesItsPlace && isOpen(state, old.cellId);
}

const forbidsOverlap = ({ state, rollout, desired }: Work): boolean =>
  rollout.change?.noOverlap === true || isSingleWorker(state, desired);

export const writesData = (lrp: DesiredLrp | undefined): boolean =>
  allMounts(lrp ?? {}).some(({ readOnly }) => readOnly !== true);

/** Whether the instance is pinned to its cell, or it or its replacement writes to a mount. */
export const isSticky = (state: ClusterState, desired: DesiredLrp, old: ActualLrp): boolean =>
  desired.everyCell === true ||
  [desired, lrpOf(state, old)].some((lrp) => lrp?.placement.sticky || writesData(lrp));

/** Whether its cell neither has nor can pull the new image, so that no replacement could run there. */
export const lacksImage = ({ change }: Rollout, { cellId }: ActualLrp): boolean =>
  change?.back === undefined && cellId !== undefined && change?.withoutImage?.includes(cellId) === true;

/**
 * The old instance may only stop first if the replacement would then fit on its cell, or elsewhere if its mounts or
 * policy allow that.
 */
export function mayStopFirst({ state, rollout, desired }: Work, old: ActualLrp): boolean {
  const { change } = rollout;
  const noOverlap = forbidsOverlap({ state, rollout, desired });
  const work = lrpToPlace(state, desired, old.index, old.home);
  const fits = (): boolean =>
    work.storage === undefined && !noOverlap
      ? isOpen(state, old.cellId) && lackInPlaceOf(state, old, work) === undefined
      : refusalInsteadOf(state, old, work) === undefined;
  // A restart needs the same capacity, but the cell may since have lost a tag, device or privilege.
  if (change === undefined) return fits();
  if (lacksImage(rollout, old)) return false;

  // Stopping the only instance causes downtime, so an operator must allow it.
  const isAlone = wantedInstances(desired) === 1 && old.routable && !isSticky(state, desired, old);
  const isAllowed = change.stopFirst || noOverlap || change.back !== undefined;
  return (!isAlone || isAllowed || runsOnce(state, old)) && fits();
}

/** Only an online host can prepare a replacement. */
export const canPrepare = (state: ClusterState, cellId: CellId | undefined): boolean =>
  cellId !== undefined && state.cells.has(cellId);

/**
 * Whether the old instance must keep running until a cell has prepared its replacement. A rollback does not wait if the
 * instance is not serving anyway.
 */
export function awaitsPreparation({ state, rollout }: Work, old: ActualLrp): boolean {
  const isUseless = rollout.change?.back !== undefined && !old.routable;
  if (isUseless || old.turnedAwayAt !== undefined || !canPrepare(state, old.cellId)) return false;
  return !isPrepared(rollout.turns.find(({ index }) => index === old.index)?.preparation);
}

export const mayStopNow = (work: Work, old: ActualLrp): boolean =>
  !awaitsPreparation(work, old) && mayStopFirst(work, old);
