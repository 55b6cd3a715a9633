/** Adds counts to LRPs, and used resources to cells, for lists and watches. */

import type { CellView, LrpView } from '../../api/endpoints.ts';
import type { InstanceView, TaskView } from '../../api/workloads/row-shapes.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { withoutNotes } from '../../model/cell.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { devicesOf } from '../../model/devices.ts';
import type { CellId } from '../../model/ids.ts';
import { instanceName } from '../../model/instance-name.ts';
import {
  addResources,
  noResources,
  type Resources,
  reservedDiskMb,
  reservedMb,
  withOverhead,
} from '../../model/resources.ts';
import { keepsCrashing } from '../../model/restart-policy.ts';
import type { Task } from '../../model/task.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { instanceWithPull, taskWithPull } from '../images/pulls.ts';
import { rolloutView } from './rollouts.ts';

interface LrpViewOptions {
  /** Changes a record before it is counted. */
  readonly see?: (lrp: ActualLrp) => ActualLrp;
  /** Absent for rows that are sent only when they change. */
  readonly now?: number;
}

export function lrpView(
  state: ClusterState,
  desired: DesiredLrp,
  { see = (lrp) => lrp, now }: LrpViewOptions = {},
): LrpView {
  const counts = {
    running: 0,
    ready: 0,
    claimed: 0,
    unclaimed: 0,
    crashed: 0,
    suspect: 0,
    evacuating: 0,
    stopping: 0,
  };
  let crashing = 0;
  let pull: LrpView['pull'];
  let step: string | undefined;
  for (const slots of state.actual.get(desired.guid)?.values() ?? []) {
    for (const actual of recordsOf(slots)) countInstance(counts, see(actual));
    const first = slots.ordinary?.value;
    if (now !== undefined && first !== undefined && keepsCrashing(first, now)) crashing += 1;
    if (first?.state !== 'CLAIMED') continue;
    const starting = instanceWithPull(state, first);
    pull ??= pullOf(instanceName(first.guid, first.index), starting);
    step ??= starting.step;
  }
  const rollout = state.rollouts.get(desired.guid)?.value;
  const task = rollout?.change?.before && state.tasks.get(rollout.change.before.task)?.value;
  pull ??= task && pullOf(task.guid, taskWithPull(state, task));
  return {
    desired,
    counts: now === undefined ? counts : { ...counts, crashing },
    ...(pull && { pull }),
    ...(step && { step }),
    ...(rollout === undefined ? {} : { rollout: rolloutView(state, rollout) }),
  };
}

const pullOf = (name: string, { cellId, pulling }: InstanceView | TaskView): LrpView['pull'] =>
  cellId === undefined || pulling === undefined ? undefined : { name, cellId, progress: pulling };

/** Each instance counts once. A ready instance also counts as running. */
function countInstance(counts: LrpView['counts'], actual: ActualLrp): void {
  if (actual.presence === 'SUSPECT') counts.suspect += 1;
  else if (actual.presence === 'EVACUATING') counts.evacuating += 1;
  else if (actual.retire !== undefined) counts.stopping += 1;
  else if (actual.state === 'CRASHED') counts.crashed += 1;
  else if (actual.state === 'COMPLETED') counts.completed = (counts.completed ?? 0) + 1;
  else if (actual.state === 'UNCLAIMED') counts.unclaimed += 1;
  else if (actual.state === 'CLAIMED') counts.claimed += 1;
  else {
    counts.running += 1;
    if (actual.routable) counts.ready += 1;
  }
}

/** Builds a cell's row. Returns undefined if the cell is not present. */
export function cellView(state: ClusterState, cellId: CellId): CellView | undefined {
  const presence = state.cells.get(cellId)?.value;
  if (presence === undefined) return undefined;
  let used: Resources = noResources;
  const usedDevices: NonNullable<CellView['usedDevices']> = [];
  const take = (work: DesiredLrp | Task | undefined, guid: string, index?: number): void => {
    used = addResources(used, {
      memoryMb: work === undefined ? 0 : reservedMb(work),
      diskMb: work === undefined ? 0 : reservedDiskMb(work),
      containers: 1,
    });
    for (const [name, count] of devicesOf(work))
      usedDevices.push({ name, count, by: index === undefined ? guid : instanceName(guid, index) });
  };
  const claims = state.claimsByCell.get(cellId);
  for (const { record, guid, index } of claims?.values() ?? []) take(lrpOf(state, record.value), guid, index);
  const tasks = state.tasksByCell.get(cellId);
  for (const guid of tasks ?? []) take(state.tasks.get(guid)?.value, guid);
  let evacuating = 0;
  for (const { slot } of claims?.values() ?? []) if (slot === 'evacuating') evacuating += 1;
  const spec = state.cellSpecs.get(cellId)?.value;
  return {
    presence: withoutNotes(presence),
    used: withOverhead(used, presence.overheadMemoryMb ?? 0),
    ...(usedDevices.length === 0 ? {} : { usedDevices }),
    instances: claims?.size ?? 0,
    evacuating,
    tasks: tasks?.size ?? 0,
    ...(spec === undefined ? {} : { spec }),
  };
}
