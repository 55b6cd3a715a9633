/**
 * Tracks the LRPs, tasks and cells that the brain must check in its next pass, so that its cost is proportional to what
 * changed. When in doubt, mark: a redundant check only costs time.
 */
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { firstStartsBeside } from '../../store/core/recovery.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import { addIndex, addIndexes } from '../../store/core/touches.ts';
import { crashedDependants } from './dependants.ts';
import { neighbourNames } from './every-cell.ts';

/** Stands for all indexes of an LRP. */
export const wholeLrp = -1;

export interface Scope {
  /** Check everything, regardless of the other fields. */
  all: boolean;
  readonly lrps: Map<ProcessGuid, ReadonlySet<number>>;
  readonly tasks: Set<TaskGuid>;
  /** Drained cells that may be empty now. */
  readonly cells: Set<CellId>;
}

export function emptyScope(): Scope {
  return { all: false, lrps: new Map(), tasks: new Set(), cells: new Set() };
}

export function fullScope(): Scope {
  return { ...emptyScope(), all: true };
}

export function isEmpty(scope: Scope): boolean {
  return !scope.all && scope.lrps.size === 0 && scope.tasks.size === 0 && scope.cells.size === 0;
}

export function markIndex(scope: Scope, guid: ProcessGuid, index: number): void {
  addIndex(scope.lrps, guid, index);
}

/** Marks all LRPs that another scope has marked. */
export function markScope(scope: Scope, { all, lrps }: Scope): void {
  if (all) scope.all = true;
  for (const [guid, indexes] of lrps) addIndexes(scope.lrps, guid, indexes);
}

/**
 * Marks what a change may affect. Domains are not covered: the caller marks everything when a domain becomes up to
 * date.
 */
export function markTouched(scope: Scope, touched: Touched, state: ClusterState): void {
  if (touched.all || isMost(scope, state)) scope.all = true;
  if (scope.all) return;
  for (const [guid, indexes] of touched.lrps) addIndexes(scope.lrps, guid, indexes);
  if (state.applications.size > 0) markDependants(scope, touched, state);
  for (const guid of touched.tasks) scope.tasks.add(guid);
  if (touched.tasks.size > 0) markPrepared(scope, touched, state);
  for (const cellId of touched.cells) markCell(scope, cellId, state);
  for (const cellIds of [touched.cells, touched.assignments.keys()]) {
    for (const cellId of cellIds) {
      if (state.cellSpecs.get(cellId)?.value.drain !== undefined) scope.cells.add(cellId);
    }
  }
  for (const cellId of turnsTouched(touched, state)) markCell(scope, cellId, state);
  if (state.everyCellLrps.size > 0) markEveryCell(scope, touched, state);
}

/** Whether there are so many marks that a full pass is cheaper. */
const isMost = ({ lrps }: Scope, { desired }: ClusterState): boolean =>
  lrps.size > Math.max(10_000, desired.size / 4);

/**
 * Marks `everyCell` LRPs whose eligible cells may have changed, because of a cell, an affinity target or a drain. One
 * index is enough, because the brain recomputes the cells whenever it checks such an LRP.
 */
function markEveryCell(scope: Scope, { cells, lrps }: Touched, state: ClusterState): void {
  for (const guid of state.everyCellLrps) {
    const rules = state.desired.get(guid)?.value.placement;
    const isNear = rules !== undefined && neighbourNames(rules).some((name) => lrps.has(name));
    if (isNear || cells.size + scope.cells.size > 0) markIndex(scope, guid, 0);
  }
}

function markDependants(scope: Scope, { lrps }: Touched, state: ClusterState): void {
  for (const changed of lrps.keys()) {
    for (const { guid, index } of crashedDependants(state, changed)) markIndex(scope, guid, index);
    if (state.recovery === undefined) continue;
    for (const { guid, index } of firstStartsBeside(state, changed)) markIndex(scope, guid, index);
  }
}

/** An update waits for the task that runs before it. */
function markPrepared(scope: Scope, { tasks }: Touched, { rollouts }: ClusterState): void {
  for (const { value } of rollouts.values()) {
    const task = value.ended === undefined ? value.change?.before?.task : undefined;
    if (task !== undefined && tasks.has(task)) markIndex(scope, value.guid, wholeLrp);
  }
}

/** Returns the gradually draining cells whose next instance may now be able to leave. */
function turnsTouched(touched: Touched, state: ClusterState): Set<CellId> {
  const cells = new Set<CellId>();
  const drained = new Set<CellId>();
  for (const [cellId, { value }] of state.cellSpecs) {
    if (value.drain?.maxParallel === undefined) continue;
    drained.add(cellId);
    if (touched.assignments.has(cellId)) cells.add(cellId);
  }
  if (drained.size === 0) return cells;

  for (const [guid, indexes] of touched.lrps) {
    const records = state.actual.get(guid);
    for (const index of indexes) {
      const cellId = records?.get(index)?.evacuating?.value.cellId;
      if (cellId !== undefined && drained.has(cellId)) cells.add(cellId);
    }
  }
  return cells;
}

/** Marks everything that a cell holds. */
export function markCell(scope: Scope, cellId: CellId, state: ClusterState): void {
  for (const { guid, index } of state.claimsByCell.get(cellId)?.values() ?? []) markIndex(scope, guid, index);
  for (const guid of state.tasksByCell.get(cellId) ?? []) scope.tasks.add(guid);
}
