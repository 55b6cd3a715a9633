/**
 * What would have to move if cells were drained or lost. These must be the same instances that the converger would
 * replace.
 */
import { allAtOnce } from '../../../base/core/steps.ts';
import type { LrpWork, TaskWork } from '../../../model/auction.ts';
import { type DesiredLrp, isWanted } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import { lrpToStart } from '../../../store/core/definitions.ts';
import { desiredKey } from '../../../store/core/keys.ts';
import type { ActualRef, ClusterState } from '../../../store/core/state.ts';
import { lrpToPlace, taskToPlace } from '../volumes/storage.ts';
import type { PlannedStop } from './plan-text.ts';

export interface Displaced {
  /** Instances that would be rescheduled, and their current cells. */
  readonly instances: readonly { readonly work: LrpWork; readonly from: CellId }[];
  /** Tasks that the cells have not started. */
  readonly pendingTasks: readonly TaskWork[];
  readonly runningTasks: number;
}

export function displacedBy(state: ClusterState, cellIds: Iterable<CellId>): Displaced {
  return allAtOnce(displacedSteps(state, cellIds));
}

/** Like `displacedBy`, but yields after each cell, so cells are read at different moments. */
export function* displacedSteps(state: ClusterState, cellIds: Iterable<CellId>): Generator<void, Displaced> {
  const instances: { work: LrpWork; from: CellId }[] = [];
  const pendingTasks: TaskWork[] = [];
  let runningTasks = 0;
  for (const from of cellIds) {
    for (const ref of state.claimsByCell.get(from)?.values() ?? []) {
      const work = wantedWork(state, ref);
      if (work !== undefined) instances.push({ work, from });
    }
    for (const guid of state.tasksByCell.get(from) ?? []) {
      const task = state.tasks.get(guid)?.value;
      if (task?.state === 'PENDING') pendingTasks.push(taskToPlace(state, task));
      else if (task?.state === 'RUNNING') runningTasks += 1;
    }
    yield;
  }
  return { instances, pendingTasks, runningTasks };
}

/** Rehearsal copies do not need to survive the loss of a host. */
export const withoutRehearsals = (state: ClusterState, instances: Displaced['instances']) =>
  instances.filter(({ work }) => state.desired.get(work.guid)?.value.rehearsal === undefined);

/** Instances whose index is not wanted any more. */
export function unwantedStops(state: ClusterState, next: DesiredLrp): PlannedStop[] {
  const { guid } = next;
  const stops: PlannedStop[] = [];
  for (const [index, { ordinary }] of state.actual.get(guid) ?? []) {
    if (isWanted(next, index) || ordinary === undefined || ordinary.value.retire !== undefined) continue;
    const from = ordinary.value.cellId;
    stops.push(from === undefined ? { guid, index } : { guid, index, from });
  }
  return stops.sort((a, b) => a.index - b.index);
}

/**
 * Returns the workload for an ordinary instance that is still desired. Suspect and evacuating instances already have a
 * replacement, and retired ones are leaving anyway.
 */
export function wantedWork(state: ClusterState, { guid, index, slot }: ActualRef): LrpWork | undefined {
  if (slot !== 'ordinary' || state.corrupt.has(desiredKey(guid))) return undefined;
  const desired = state.desired.get(guid)?.value;
  const record = state.actual.get(guid)?.get(index)?.ordinary?.value;
  if (desired === undefined || record === undefined || record.retire !== undefined) return undefined;
  // `everyCell` and run-once instances are never moved.
  if (!isWanted(desired, index) || desired.everyCell === true || desired.completes === 'must')
    return undefined;
  return lrpToPlace(state, lrpToStart(state, desired, index, record), index, record.home);
}
