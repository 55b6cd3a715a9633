/**
 * Chooses instances to move so that cells are evenly loaded. Every move reduces unevenness, obeys all placement rules
 * and never worsens an LRP's spread over zones or cells.
 *
 * Unevenness is the coefficient of variation of the cells' memory usage, plus a penalty for instances that needlessly
 * share a cell or zone. 0 is perfectly even.
 */

import { appendTo } from '../../base/core/collections.ts';
import { allAtOnce } from '../../base/core/steps.ts';
import type { AuctionCell, LrpWork } from '../../model/auction.ts';
import type { CellId, Millis, ProcessGuid } from '../../model/ids.ts';
import { cellWithData } from '../../model/image-data.ts';
import { instanceName } from '../../model/instance-name.ts';
import { hasFilesOf } from '../../store/core/container-files.ts';
import type { ActualRef, ClusterState } from '../../store/core/state.ts';
import { isSingleWorker } from '../../store/core/workers.ts';
import { type AuctionOptions, auction } from './auction/auction.ts';
import { lastResorts } from './auction/last-resort.ts';
import { freeOn } from './auction/pool.ts';
import { leavesFree } from './auction/reserve-filter.ts';
import { auctionCellsSteps } from './auction/usage.ts';
import {
  cellsById,
  settledOptions,
  withoutInstance,
  withoutPreemption,
  withWork,
} from './plan/plan-cells.ts';
import { wantedWork } from './plan/plan-work.ts';
import { type Balance, createBalance, type Gain } from './rebalance-measure.ts';

export interface RebalanceMove {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly from: CellId;
  readonly to: CellId;
}

export interface Rebalance {
  readonly moves: readonly RebalanceMove[];
  /** The imbalance score before and after all moves. */
  readonly before: number;
  readonly after: number;
}

/**
 * A move that only balances memory needs the target to be this much emptier than the source, as a fraction of capacity.
 */
const memoryGap = 0.05;
/** How many of the fullest cells are tried in one pass, and how many LRPs of each. */
const sourcesMax = 16;
const candidatesMax = 16;
/** Total cell evaluations across all attempts, which bounds the running time. */
const workMax = 1_000_000;

interface Search {
  readonly cells: Map<CellId, AuctionCell>;
  readonly balance: Balance;
  readonly options: AuctionOptions;
  /** The instances of a cell that may move, by LRP. The last of each list goes first. */
  readonly movable: (cellId: CellId) => ReadonlyMap<ProcessGuid, LrpWork[]>;
  readonly moves: RebalanceMove[];
  readonly maxMoves: number;
  triesLeft: number;
}

export function rebalance(state: ClusterState, maxMoves: number, now: Millis): Rebalance {
  return allAtOnce(rebalanceSteps(state, maxMoves, now));
}

/**
 * Like `rebalance`, but yields periodically, so records are read at different moments.
 * @param pinned instances that must not move, such as `web/0`
 */
export function* rebalanceSteps(
  state: ClusterState,
  maxMoves: number,
  now: Millis,
  pinned: readonly string[] = [],
): Generator<void, Rebalance> {
  const cells = cellsById(
    (yield* auctionCellsSteps(state))
      .map(withoutPreemption)
      .sort((a, b) => (a.cellId < b.cellId ? -1 : a.cellId > b.cellId ? 1 : 0)),
  );
  const balance = createBalance([...cells.values()]);
  const search: Search = {
    cells,
    balance,
    options: settledOptions(state),
    movable: movableBy(state, lastResorts(state, now), new Set(pinned)),
    moves: [],
    maxMoves,
    triesLeft: Math.ceil(workMax / Math.max(1, cells.size)),
  };
  const before = balance.unevenness();
  yield* unstack(search);
  yield* level(search);
  return { moves: search.moves, before, after: balance.unevenness() };
}

/** Reads each cell lazily, because most are never tried. */
function movableBy(
  state: ClusterState,
  heed: (work: LrpWork) => LrpWork,
  pinned: ReadonlySet<string>,
): Search['movable'] {
  const followed = new Set<ProcessGuid>();
  for (const { value } of state.desired.values()) {
    if (value.placement.sameCellAs !== undefined) followed.add(value.placement.sameCellAs);
  }
  const known = new Map<CellId, Map<ProcessGuid, LrpWork[]>>();
  return (cellId) => {
    const byGuid = known.get(cellId) ?? new Map<ProcessGuid, LrpWork[]>();
    if (known.has(cellId)) return byGuid;
    known.set(cellId, byGuid);
    for (const ref of state.claimsByCell.get(cellId)?.values() ?? []) {
      const work = movableWork(state, ref);
      if (work === undefined || followed.has(work.guid)) continue;
      if (
        pinned.has(instanceName(ref.guid, ref.index)) ||
        hasFilesOf(state.cells.get(cellId)?.value, ref.guid, ref.index)
      )
        continue;
      appendTo(byGuid, work.guid, heed(work));
    }
    for (const list of byGuid.values()) list.sort((a, b) => a.index - b.index);
    return byGuid;
  };
}

/** Only running instances that are not tied to their cell can move. Single workers and targets of `sameCellAs` stay. */
function movableWork(state: ClusterState, ref: ActualRef): LrpWork | undefined {
  const work = wantedWork(state, ref);
  const slots = state.actual.get(ref.guid)?.get(ref.index);
  if (work === undefined || work.rules.sticky || work.storage !== undefined) return undefined;
  const desired = state.desired.get(ref.guid)?.value;
  if (desired !== undefined && isSingleWorker(state, desired)) return undefined;
  if (slots?.ordinary?.value.state !== 'RUNNING' || cellWithData(slots.ordinary.value)) return undefined;
  return slots.suspect === undefined && slots.evacuating === undefined ? work : undefined;
}

const exhausted = (search: Search): boolean =>
  search.moves.length >= search.maxMoves || search.triesLeft <= 0;

/** Spreads out LRPs whose instances needlessly share cells or zones. */
function* unstack(search: Search): Generator<void, void> {
  for (const guid of search.balance.stacked()) {
    let moved = true;
    while (moved && !exhausted(search)) {
      const trials = search.balance.deepest(guid).map((cellId) => ({ cellId, guid }));
      moved = yield* firstMove(search, trials, (gain) => gain.pairs < 0);
    }
  }
}

/** Moves instances from the fullest cells to emptier ones. */
function* level(search: Search): Generator<void, void> {
  let moved = true;
  while (moved && !exhausted(search)) {
    moved = false;
    for (const cellId of search.balance.fullest().slice(0, sourcesMax)) {
      moved = yield* firstMove(search, largest(search, cellId), (gain) => gain.gap >= memoryGap);
      if (moved) break;
    }
  }
}

interface Trial {
  readonly cellId: CellId;
  readonly guid: ProcessGuid;
}

/** The LRPs of a cell. Those that use the most memory come first. */
function largest({ movable }: Search, cellId: CellId): Trial[] {
  return [...movable(cellId)]
    .filter(([, list]) => list.length > 0)
    .sort(([guidA, [a]], [guidB, [b]]) => memoryOf(b) - memoryOf(a) || (guidA < guidB ? -1 : 1))
    .slice(0, candidatesMax)
    .map(([guid]) => ({ cellId, guid }));
}

/** Makes the first feasible move. Returns false if there is none. */
function* firstMove(
  search: Search,
  trials: readonly Trial[],
  enough: (gain: Gain) => boolean,
): Generator<void, boolean> {
  for (const { cellId, guid } of trials) {
    yield;
    if (tryMove(search, cellId, guid, enough)) return true;
  }
  return false;
}

const memoryOf = (work: LrpWork | undefined): number => work?.resources.memoryMb ?? 0;

/** Moves one instance to the best cell that gives enough gain. Returns false if there is none. */
function tryMove(search: Search, from: CellId, guid: ProcessGuid, enough: (gain: Gain) => boolean): boolean {
  const { cells, balance, movable, options, moves } = search;
  const candidates = movable(from).get(guid);
  const work = candidates?.at(-1);
  const source = cells.get(from);
  if (work === undefined || candidates === undefined || source === undefined || exhausted(search))
    return false;
  // The instance was placed after the cell was read.
  if (!source.instancesByProcess.has(guid)) return false;

  search.triesLeft -= 1;
  const without = withoutInstance(source, work);
  // Cells that would not help stay in the list, because they count for how the LRP is spread.
  const shown: AuctionCell[] = without.instancesByProcess.has(guid)
    ? [{ ...without, unusable: 'is left' }]
    : [];
  let anyImproves = false;
  for (const cell of cells.values()) {
    if (cell.cellId === from) continue;
    const isLastResort = work.lastResort?.has(cell.cellId) === true;
    const isOpen = cell.unusable === undefined && leavesFree(cell.softReserved, work.resources, freeOn(cell));
    const mayImprove = isOpen && !isLastResort && sharesLabel(work, source, cell);
    const gain = mayImprove ? balance.gain(work, from, cell.cellId) : undefined;
    const improves = gain !== undefined && gain.pairs <= 0 && gain.unevenness < 0 && enough(gain);
    anyImproves ||= improves;
    if (improves) shown.push(cell);
    else if (cell.instancesByProcess.has(guid)) shown.push({ ...cell, unusable: 'would not be better' });
  }
  if (!anyImproves) return false;

  const to = auction(shown, [work], options).placements[0]?.cellId;
  const target = to === undefined ? undefined : cells.get(to);
  if (to === undefined || target === undefined) return false;

  candidates.pop();
  cells.set(from, without);
  cells.set(to, withWork(target, [work], 0));
  balance.move(work, from, to);
  moves.push({ guid, index: work.index, from, to });
  return true;
}

/** An LRP spread by a label only moves between cells with the same value, because the measure ignores labels. */
function sharesLabel({ rules: { spreadBy } }: LrpWork, from: AuctionCell, to: AuctionCell): boolean {
  return spreadBy === undefined || from.labels[spreadBy] === to.labels[spreadBy];
}
