/**
 * Indexes that say which instances and tasks each cell has. They are updated record by
 * record, so that a change is cheap.
 */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellId, TaskGuid } from '../../model/ids.ts';
import { keepsLog, type Task } from '../../model/task.ts';
import type { ActualRef, ClusterState } from './state.ts';

/** Whether any instances or tasks are still assigned to the cell, even if it is offline. */
export const holdsWork = (state: ClusterState, cellId: CellId): boolean =>
  state.claimsByCell.has(cellId) || state.tasksByCell.has(cellId);

/** Whether new instances may go to the cell. */
export function isOpen({ cells, cellSpecs }: ClusterState, cellId: CellId | undefined): boolean {
  if (cellId === undefined) return false;
  const spec = cellSpecs.get(cellId)?.value;
  return cells.get(cellId)?.value.engine.ok === true && (spec?.cordon ?? spec?.drain) === undefined;
}

export class Claims {
  readonly byCell = new Map<CellId, Map<string, ActualRef>>();
  readonly tasksByCell = new Map<CellId, Set<TaskGuid>>();
  readonly failedByCell = new Map<CellId, Set<TaskGuid>>();
  /** `claimOn` builds this for one cell at a time. One map of all instances would slow down a mass start. */
  readonly #byInstanceGuid = new Map<CellId, ReadonlyMap<string | undefined, ActualRef>>();

  claimOn(cellId: CellId, instanceGuid: string): ActualRef | undefined {
    const claims = this.byCell.get(cellId);
    if (claims === undefined) return undefined;
    const known =
      this.#byInstanceGuid.get(cellId) ??
      new Map([...claims.values()].map((ref) => [ref.record.value.instanceGuid, ref]));
    this.#byInstanceGuid.set(cellId, known);
    return known.get(instanceGuid);
  }

  addActual(key: string, ref: ActualRef, lrp: ActualLrp): void {
    const cellId = claimant(lrp);
    if (cellId === undefined) return;
    const claims = this.byCell.get(cellId);
    if (claims === undefined) this.byCell.set(cellId, new Map([[key, ref]]));
    else claims.set(key, ref);
    this.#byInstanceGuid.delete(cellId);
  }

  removeActual(key: string, lrp: ActualLrp): void {
    const cellId = claimant(lrp);
    if (cellId === undefined) return;
    const claims = this.byCell.get(cellId);
    claims?.delete(key);
    if (claims?.size === 0) this.byCell.delete(cellId);
    this.#byInstanceGuid.delete(cellId);
  }

  addTask(guid: TaskGuid, task: Task): void {
    const cellId = taskHolder(task) ?? logKeeper(task);
    if (cellId === undefined) return;
    const byCell = this.#mapFor(task);
    const tasks = byCell.get(cellId);
    if (tasks === undefined) byCell.set(cellId, new Set([guid]));
    else tasks.add(guid);
  }

  removeTask(guid: TaskGuid, task: Task): void {
    const cellId = taskHolder(task) ?? logKeeper(task);
    if (cellId === undefined) return;
    const byCell = this.#mapFor(task);
    const tasks = byCell.get(cellId);
    tasks?.delete(guid);
    if (tasks?.size === 0) byCell.delete(cellId);
  }

  #mapFor(task: Task): Map<CellId, Set<TaskGuid>> {
    return logKeeper(task) === undefined ? this.tasksByCell : this.failedByCell;
  }
}

/** The cell that has claimed or runs the instance. Undefined when there is none. */
export function claimant(lrp: ActualLrp): CellId | undefined {
  return lrp.state === 'CLAIMED' || lrp.state === 'RUNNING' ? lrp.cellId : undefined;
}

/** Whether both records have the same cell and the same instance guid. */
export function isSameClaim(before: ActualLrp, after: ActualLrp | undefined): boolean {
  if (after === undefined || before.instanceGuid !== after.instanceGuid) return false;
  return claimant(before) === claimant(after);
}

/** The cell that runs a task, or is going to run it. */
export function taskHolder(task: Task): CellId | undefined {
  return task.state === 'PENDING' || task.state === 'RUNNING' ? task.cellId : undefined;
}

/** The cell that keeps the container of a failed or scheduled task, for its log. */
export function logKeeper(task: Task): CellId | undefined {
  return keepsLog(task) && task.attempt !== undefined ? task.cellId : undefined;
}
