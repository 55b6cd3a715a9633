/** Adds image pull and setup step progress to instances and tasks. */

import type { InstanceView, TaskView } from '../../api/workloads/row-shapes.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { pullOn, stepOn } from '../../model/cell.ts';
import type { ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { imagesToRun } from '../../model/image-name.ts';
import type { Task } from '../../model/task.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ActualRef, ClusterState, Touched } from '../../store/core/state.ts';

export function instanceWithPull(state: ClusterState, lrp: ActualLrp): InstanceView {
  const wanted = lrp.state === 'CLAIMED' ? lrpOf(state, lrp) : undefined;
  const step = wanted && stepOn(state.cells, lrp.cellId, lrp.instanceGuid);
  if (step !== undefined) return { ...lrp, step };
  const pulling =
    wanted && imagesToRun(wanted).flatMap((image) => pullOn(state.cells, lrp.cellId, image) ?? [])[0];
  return pulling === undefined ? lrp : { ...lrp, pulling };
}

export function taskWithPull(state: ClusterState, task: Task): TaskView {
  const step = task.state === 'RUNNING' ? stepOn(state.cells, task.cellId, task.attempt) : undefined;
  if (step !== undefined) return { ...task, step };
  const pulling = task.state === 'RUNNING' ? pullOn(state.cells, task.cellId, task.image) : undefined;
  return pulling === undefined ? task : { ...task, pulling };
}

/** Returns the starting instances on changed cells, whose pull progress may have changed. */
export function startingOn(state: ClusterState, { cells }: Touched): ActualRef[] {
  const claims = [...cells].flatMap((cellId) => [...(state.claimsByCell.get(cellId)?.values() ?? [])]);
  return claims.filter(({ record }) => record.value.state === 'CLAIMED');
}

export function lrpsTouched(touched: Touched, state: ClusterState): Iterable<ProcessGuid> {
  if (touched.cells.size === 0) return touched.lrps.keys();
  const preparing = [...state.rollouts].flatMap(([guid, { value }]) => {
    const cellId = value.change?.before && state.tasks.get(value.change.before.task)?.value.cellId;
    return cellId !== undefined && touched.cells.has(cellId) ? [guid] : [];
  });
  return new Set([
    ...touched.lrps.keys(),
    ...preparing,
    ...startingOn(state, touched).map(({ guid }) => guid),
  ]);
}

export function tasksTouched({ tasks, cells }: Touched, state: ClusterState): Iterable<TaskGuid> {
  if (cells.size === 0) return tasks;
  return new Set([...tasks, ...[...cells].flatMap((cellId) => [...(state.tasksByCell.get(cellId) ?? [])])]);
}
