/**
 * Runs one instance on every eligible cell. The LRP record maps indexes to cells, so every leader agrees. An instance
 * on a lost cell waits until the cell reconnects or an operator forgets it.
 */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellPresence } from '../../model/cell.ts';
import { assignCells, type DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { MoveCause } from '../../model/move-cause.ts';
import { claimant } from '../../store/core/claims.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { cellSpecKey, desiredKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ActualSlots, Versioned } from '../../store/core/versioned.ts';
import { fixedFilters, liveFilters } from './auction/filters.ts';
import { seatOfCell } from './auction/pool.ts';
import { Tally } from './auction/tally.ts';
import { plainCell } from './auction/usage.ts';
import type { DecisionOf } from './decision.ts';
import { lrpToPlace } from './volumes/storage.ts';

type Cells = readonly (CellId | null)[];

interface Judge {
  /** Whether the instance with this index stays on its cell. */
  keeps(cellId: CellId, index: number): boolean;
  /** Cells that are eligible for a new instance. */
  readonly takers: readonly CellId[];
  /** Whether the previous instance with this index is completely gone. */
  isFree(index: number): boolean;
}

/** Returns the new cell for each index. An index is only reassigned once it is free. */
export function nextCells(before: Cells, { keeps, takers, isFree }: Judge): (CellId | null)[] {
  const cells = before.map((cellId, index) => (cellId !== null && keeps(cellId, index) ? cellId : null));
  const assigned = new Set(cells);
  let index = 0;
  for (const cellId of takers) {
    if (assigned.has(cellId)) continue;
    while ((cells[index] ?? null) !== null || !isFree(index)) index += 1;
    while (cells.length <= index) cells.push(null);
    cells[index] = cellId;
  }
  while (cells.length > 0 && cells.at(-1) === null) cells.pop();
  return cells;
}

/** Updates the LRP's cells. Returns undefined if they are already correct or it is not an `everyCell` LRP. */
export function stepEveryCell(
  state: ClusterState,
  desired: Versioned<DesiredLrp>,
): DecisionOf<'assignCells'> | undefined {
  const lrp = desired.value;
  if (lrp.everyCell !== true || lrp.removedAt !== undefined) return undefined;
  const { guid, cells: before = cellsSoFar(state, lrp) } = lrp;
  const fit = fitOf(state, lrp);
  const assigned = new Set(before);
  const actual = state.actual.get(guid);
  const cells = nextCells(before, {
    keeps(cellId, index) {
      if (isLastOn(state, cellId)) return false;
      const presence = state.cells.get(cellId)?.value;
      if (presence === undefined) return !isForgotten(state, cellId);
      return fit.byRules(presence) && (hasContainer(actual?.get(index)) || fit.byNeighbours(presence));
    },
    takers: [...state.cells.values()]
      .filter(({ value }) => !assigned.has(value.cellId) && takesNew(state, value.cellId))
      .filter(({ value }) => fit.byRules(value) && fit.byNeighbours(value))
      .map(({ value }) => value.cellId)
      .sort(),
    isFree: (index) => actual?.has(index) !== true,
  });
  const isSame = cells.length === before.length && cells.every((cellId, index) => cellId === before[index]);
  if (isSame && lrp.cells !== undefined) return undefined;
  const count = cells.filter((cellId) => cellId !== null).length;
  return { kind: 'assignCells', desired, cells, because: { code: 'cells-fit', count } };
}

/** The LRP with the cells that it would get, for plans. */
export function withItsCells(state: ClusterState, lrp: DesiredLrp): DesiredLrp {
  if (lrp.cells !== undefined) return lrp;
  const step = stepEveryCell(state, { key: desiredKey(lrp.guid), revision: 0, value: lrp });
  return step === undefined ? lrp : assignCells(lrp, step.cells, lrp.updatedAt);
}

/**
 * Derives the initial cells from existing instances when an LRP switches to `everyCell`. Keeps one instance per cell,
 * preferring a ready one.
 */
function cellsSoFar(state: ClusterState, { guid }: DesiredLrp): Cells {
  const placed = [...(state.actual.get(guid) ?? [])].flatMap(([index, { ordinary }]) => {
    const cellId = ordinary === undefined ? undefined : claimant(ordinary.value);
    return cellId === undefined ? [] : [{ index, cellId, serves: ordinary?.value.routable === true }];
  });
  placed.sort((a, b) => Number(b.serves) - Number(a.serves) || a.index - b.index);

  const chosen = new Map<CellId, number>();
  for (const { index, cellId } of placed) if (!chosen.has(cellId)) chosen.set(cellId, index);
  const cells: (CellId | null)[] = Array(Math.max(0, ...[...chosen.values()].map((index) => index + 1))).fill(
    null,
  );
  for (const [cellId, index] of chosen) cells[index] = cellId;
  return cells;
}

/** Whether a running instance's `home` must be set or cleared. */
export function isMisbound(state: ClusterState, desired: DesiredLrp, lrp: ActualLrp): boolean {
  const isBound = desired.everyCell === true || lrpOf(state, lrp)?.placement.sticky === true;
  return lrp.state === 'RUNNING' && isBound !== (lrp.home !== undefined);
}

interface Fit {
  byRules(presence: CellPresence): boolean;
  /** As elsewhere, affinity rules only apply at placement, so a running instance stays. */
  byNeighbours(presence: CellPresence): boolean;
}

/** Uses the auction's filters but ignores capacity, because an instance that does not fit waits for its cell. */
function fitOf(state: ClusterState, lrp: DesiredLrp): Fit {
  const { storage, ...first } = lrpToPlace(state, lrp, 0);
  // Each cell has its own volumes, and its instance waits for them there.
  const anywhere = storage && { ...storage, volumes: [], fresh: [], home: undefined, wait: undefined };
  const work = { ...first, storage: anywhere, home: undefined };
  const around = neighboursOf(state, lrp);
  const passes = (filters: typeof fixedFilters, presence: CellPresence): boolean => {
    const seat = seatOfCell(plainCell(state, presence, around.get(presence.cellId) ?? nobody));
    return filters.every((filter) => filter.passes(seat, work));
  };
  const fixed = fixedFilters.filter((filter) => filter.applies(work));
  const live = liveFilters.filter((filter) => filter.applies(work));

  return {
    byRules: (presence) => passes(fixed, presence),
    byNeighbours: (presence) => live.length === 0 || passes(live, presence),
  };
}

const nobody = new Tally();

/** Returns, for each cell, which of the LRPs in the affinity rules run there. */
function neighboursOf(state: ClusterState, { placement }: DesiredLrp): ReadonlyMap<CellId, Tally> {
  const around = new Map<CellId, Tally>();
  for (const guid of neighbourNames(placement)) {
    for (const { ordinary, suspect, evacuating } of state.actual.get(guid)?.values() ?? []) {
      for (const record of [ordinary, suspect, evacuating]) {
        const cellId = record && claimant(record.value);
        if (cellId === undefined) continue;
        const tally = around.get(cellId) ?? new Tally();
        around.set(cellId, tally);
        tally.instancesByProcess.set(guid, 1);
      }
    }
  }
  return around;
}

/** The LRPs that `sameCellAs` and `notWith` refer to. */
export const neighbourNames = ({ sameCellAs, notWith }: DesiredLrp['placement']): readonly ProcessGuid[] =>
  sameCellAs === undefined ? notWith : [sameCellAs, ...notWith];

const hasContainer = (slots: ActualSlots | undefined): boolean =>
  [slots?.ordinary, slots?.suspect].some(
    (record) => record !== undefined && claimant(record.value) !== undefined,
  );

/** A cell whose engine is down is still eligible. Its instance waits for the engine. */
function takesNew({ cellSpecs, corrupt }: ClusterState, cellId: CellId): boolean {
  const spec = cellSpecs.get(cellId)?.value;
  return (spec?.cordon ?? spec?.drain) === undefined && !corrupt.has(cellSpecKey(cellId));
}

/** Whether a drain has moved everything else off the cell. Then these instances stop too. */
function isLastOn(state: ClusterState, cellId: CellId): boolean {
  if (state.cellSpecs.get(cellId)?.value.drain === undefined || state.tasksByCell.has(cellId)) return false;
  for (const { guid } of state.claimsByCell.get(cellId)?.values() ?? []) {
    if (!state.everyCellLrps.has(guid)) return false;
  }
  return true;
}

export const isForgotten = ({ roster }: ClusterState, cellId: CellId): boolean =>
  roster !== undefined && !Object.hasOwn(roster.value.cells, cellId);

/** Returns the reason for removing an instance whose index no longer has a cell. */
export function whyLeaves(state: ClusterState, { ordinary, suspect }: ActualSlots): MoveCause {
  const record = (ordinary ?? suspect)?.value;
  const cellId = record?.cellId ?? record?.home;
  if (cellId === undefined) return { code: 'cell-unfit', cellId };
  if (state.cellSpecs.get(cellId)?.value.drain !== undefined) return { code: 'drained', cellId };
  return { code: state.cells.has(cellId) ? 'cell-unfit' : 'cell-forgotten', cellId };
}
