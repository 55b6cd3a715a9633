/**
 * Collects what a batch of changes touched. Most LRPs have one instance, so LRPs with one marked index share the same
 * set. This saves much memory in a mass start.
 */
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import type { VolumeId } from '../../model/volume-use.ts';
import { claimant, taskHolder } from './claims.ts';
import type { KeyOf } from './keys.ts';
import type { RecordOf } from './kinds.ts';
import { FlagsOfKinds, type SimpleKind } from './simple-records.ts';
import type { ClusterState, Touched } from './state.ts';

/** Shared, immutable single-index sets. -1 means the LRP itself. */
const firstShared = -1;
const shared: readonly ReadonlySet<number>[] = Array.from(
  { length: 16 },
  (_, place) => new Set([firstShared + place]),
);

/** Marks an LRP index. Single-index sets may be shared between maps, so they are copied on write. */
export function addIndex(
  marked: Map<ProcessGuid, ReadonlySet<number>>,
  guid: ProcessGuid,
  index: number,
): void {
  const indexes = marked.get(guid);
  if (indexes === undefined) marked.set(guid, shared[index - firstShared] ?? new Set([index]));
  else if (indexes.has(index)) return;
  else if (indexes.size === 1) marked.set(guid, new Set(indexes).add(index));
  // Sets with several indexes are not shared, so they can be mutated.
  else (indexes as Set<number>).add(index);
}

/** Marks all indexes of an LRP that another map has marked. */
export function addIndexes(
  marked: Map<ProcessGuid, ReadonlySet<number>>,
  guid: ProcessGuid,
  indexes: ReadonlySet<number>,
): void {
  if (indexes.size === 1 && !marked.has(guid)) marked.set(guid, indexes);
  else for (const index of indexes) addIndex(marked, guid, index);
}

export class Touches extends FlagsOfKinds implements Touched {
  readonly all: boolean;
  readonly lrps = new Map<ProcessGuid, ReadonlySet<number>>();
  readonly tasks = new Set<TaskGuid>();
  readonly cells = new Set<CellId>();
  readonly assignments = new Map<CellId, Set<string>>();
  readonly domains = new Set<string>();
  readonly volumes = new Set<string>();
  readonly volumeCells = new Set<CellId>();
  readonly events: string[] = [];
  definitions = false;

  /** @param all everything may have changed, and the rest stays empty */
  constructor(all: boolean) {
    super();
    this.all = all;
  }

  /** @param index -1 for the definition */
  lrp(guid: ProcessGuid, index: number): void {
    // A snapshot touches everything, so single marks are not needed.
    if (this.all) return;
    if (index < 0) this.definitions = true;
    addIndex(this.lrps, guid, index);
  }

  /** @param key of the instance or task that changed, or whose definition changed */
  assignment(cellId: CellId, key: string): void {
    if (this.all) return;
    const keys = this.assignments.get(cellId);
    if (keys === undefined) this.assignments.set(cellId, new Set([key]));
    else keys.add(key);
  }
}

/** Marks the assignments of all the LRP's instances, so that their cells are notified. */
export function touchAssignments(state: ClusterState, guid: ProcessGuid, touched: Touches): void {
  for (const slots of state.actual.get(guid)?.values() ?? []) {
    for (const actual of [slots.ordinary, slots.suspect, slots.evacuating]) {
      const cellId = actual && claimant(actual.value);
      if (actual !== undefined && cellId !== undefined) touched.assignment(cellId, actual.key);
    }
  }
}

/** Marks every workload that may mount the volume, so that the brain and cells re-evaluate it. */
export function touchUsers(state: ClusterState, { domain, name }: VolumeId, touched: Touches): void {
  if (touched.all) return;
  for (const guid of state.volumes.lrpsNaming(name)) {
    if (state.desired.get(guid)?.value.domain !== domain) continue;
    touched.lrp(guid, -1);
    touchAssignments(state, guid, touched);
  }
  for (const guid of state.volumes.tasksNaming(name)) {
    const task = state.tasks.get(guid);
    if (task?.value.domain !== domain) continue;
    touched.tasks.add(guid);
    const cellId = taskHolder(task.value);
    if (cellId !== undefined) touched.assignment(cellId, task.key);
  }
}

/** `state` is from before the change. `after` is undefined for a deletion. */
interface SimpleChange<K extends SimpleKind> {
  readonly state: ClusterState;
  readonly key: KeyOf<K>;
  readonly text: string;
  readonly after: RecordOf<K> | undefined;
}

/** For the kinds whose change concerns LRPs, cells or domains. */
const concerns: { readonly [K in SimpleKind]?: (change: SimpleChange<K>, touched: Touches) => void } = {
  service: ({ key }, touched) => touched.lrp(key.guid, -1),
  cellSpec: ({ key }, touched) => touched.cells.add(key.cellId),
  domain: ({ key }, touched) => touched.domains.add(key.name),
  /** Another rollout may wait for this one. */
  rollout({ state, key }, touched) {
    touched.lrp(key.guid, -1);
    for (const { value } of state.rollouts.values()) {
      if (value.after?.guid === key.guid) touched.lrp(value.guid, -1);
    }
  },
  /** Instances that wait for a lost cell stop waiting when an operator forgets it. */
  roster({ state, after }, touched) {
    for (const cellId of Object.keys(state.roster?.value.cells ?? {}) as CellId[]) {
      if (!Object.hasOwn(after?.cells ?? {}, cellId)) touched.cells.add(cellId);
    }
  },
  /** All workloads wait for the recovery to start. */
  recovery({ state }, touched) {
    for (const guid of state.desired.keys()) touched.lrp(guid, -1);
    for (const guid of state.tasks.keys()) touched.tasks.add(guid);
  },
  /** The brain may have to decide about instances whose move begins, ends or is cancelled. */
  rebalance({ state, after }, touched) {
    for (const rebalance of [state.rebalance?.value, after]) {
      for (const { guid, index } of rebalance?.moves ?? []) touched.lrp(guid, index);
    }
  },
  /** A removed LRP is deleted when the last of its unknown containers has ended. */
  strays({ state, key, after }, touched) {
    for (const strays of [state.strays.get(key.cellId)?.value, after]) {
      for (const { guid } of strays?.instances ?? []) touched.lrp(guid, -1);
    }
  },
  strayEnd({ state, key, text }, touched) {
    for (const { value } of state.strays.values()) {
      if (value.instances.some(({ guid }) => guid === key.guid)) touched.assignment(value.cellId, text);
    }
  },
};

export function touchConcerned<K extends SimpleKind>(
  kind: K,
  change: SimpleChange<K>,
  touched: Touches,
): void {
  concerns[kind]?.(change, touched);
}
