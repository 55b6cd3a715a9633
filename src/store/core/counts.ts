/**
 * The numbers of instances and tasks that `skep status` shows. They are updated record by record, because counting
 * 250,000 instances took 34 ms.
 */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { type DesiredLrp, wantedInstances } from '../../model/desired-lrp.ts';
import type { CellId, TaskGuid } from '../../model/ids.ts';
import { isKeptFailure, type Task } from '../../model/task.ts';
import { awaitsCallback } from '../../model/task-callback.ts';
import type { ActualSlot } from './keys.ts';

export interface ClusterCounts {
  /** The number of LRPs that should be running. */
  readonly lrpsWanted: number;
  readonly instancesDesired: number;
  /** Counts only ordinary records, not suspect or evacuating ones. */
  readonly instancesRunning: number;
  readonly crashed: number;
  readonly completed: number;
  readonly suspect: number;
  /** Keys of unplaced instances. */
  readonly unplaced: ReadonlySet<string>;
  /** Keys of instances that did not stop in time. */
  readonly stuck: ReadonlySet<string>;
  /** Keys of instances with data in an image `VOLUME` that is not backed by a volume. */
  readonly withImageData: ReadonlySet<string>;
  /** How many suspect instances each cell has. */
  readonly suspectsByCell: ReadonlyMap<CellId, number>;
  readonly tasksPending: number;
  readonly tasksRunning: number;
  /** The number of finished tasks. */
  readonly tasksCompleted: number;
  /** Keys of unplaced tasks. */
  readonly tasksUnplaced: ReadonlySet<string>;
  /** Tasks that failed, or whose callback failed permanently. */
  readonly tasksFailed: ReadonlySet<TaskGuid>;
  /** Finished tasks with a pending callback. */
  readonly tasksCalling: ReadonlySet<TaskGuid>;
}

export class Counts implements ClusterCounts {
  lrpsWanted = 0;
  instancesDesired = 0;
  instancesRunning = 0;
  crashed = 0;
  completed = 0;
  suspect = 0;
  readonly unplaced = new Set<string>();
  readonly stuck = new Set<string>();
  readonly withImageData = new Set<string>();
  readonly suspectsByCell = new Map<CellId, number>();
  tasksPending = 0;
  tasksRunning = 0;
  tasksCompleted = 0;
  readonly tasksUnplaced = new Set<string>();
  readonly tasksFailed = new Set<TaskGuid>();
  readonly tasksCalling = new Set<TaskGuid>();

  desired(before: DesiredLrp | undefined, after: DesiredLrp | undefined): void {
    const had = before === undefined ? 0 : wantedInstances(before);
    const has = after === undefined ? 0 : wantedInstances(after);
    this.instancesDesired += has - had;
    this.lrpsWanted += Number(has > 0) - Number(had > 0);
  }

  actual(key: string, slot: ActualSlot, before: ActualLrp | undefined, after: ActualLrp | undefined): void {
    if (before !== undefined) this.#actual(key, slot, before, -1);
    if (after !== undefined) this.#actual(key, slot, after, 1);
  }

  task(key: string, before: Task | undefined, after: Task | undefined): void {
    if (before !== undefined) this.#task(key, before, -1);
    if (after !== undefined) this.#task(key, after, 1);
  }

  #actual(key: string, slot: ActualSlot, lrp: ActualLrp, sign: 1 | -1): void {
    if (slot === 'suspect') {
      this.suspect += sign;
      if (lrp.cellId !== undefined) this.#suspectOn(lrp.cellId, sign);
      return;
    }

    if (lrp.retire?.overdueAt !== undefined) this.#mark(this.stuck, key, sign);
    if (slot === 'evacuating') return;
    if (lrp.imageData?.folders.some(({ place }) => place !== 'volume'))
      this.#mark(this.withImageData, key, sign);
    if (lrp.state === 'RUNNING') this.instancesRunning += sign;
    if (lrp.state === 'COMPLETED') this.completed += sign;
    if (lrp.state === 'CRASHED') this.crashed += sign;
    if (lrp.state === 'UNCLAIMED' && lrp.placementError !== undefined) this.#mark(this.unplaced, key, sign);
  }

  #suspectOn(cellId: CellId, sign: 1 | -1): void {
    const count = (this.suspectsByCell.get(cellId) ?? 0) + sign;
    if (count === 0) this.suspectsByCell.delete(cellId);
    else this.suspectsByCell.set(cellId, count);
  }

  #task(key: string, task: Task, sign: 1 | -1): void {
    if (task.state === 'PENDING') this.tasksPending += sign;
    else if (task.state === 'RUNNING') this.tasksRunning += sign;
    else this.tasksCompleted += sign;
    if (awaitsCallback(task)) this.#mark(this.tasksCalling, task.guid, sign);
    if (isKeptFailure(task)) this.#mark(this.tasksFailed, task.guid, sign);
    if (task.state === 'PENDING' && task.placementError !== undefined)
      this.#mark(this.tasksUnplaced, key, sign);
  }

  #mark<T>(set: Set<T>, item: T, sign: 1 | -1): void {
    if (sign === 1) set.add(item);
    else set.delete(item);
  }
}
