/** Plans creating, updating and removing several LRPs together, sharing the cells' capacity. */
import type { AuctionCell, LrpWork } from '../../../model/auction.ts';
import { type DesiredLrp, removeLrp, wantedIndexes } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import type { PlannedMove } from '../../../model/rebalance.ts';
import type { CommonHome } from '../../../model/storage.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { auctionSteps } from '../auction/auction.ts';
import { lrpWork } from '../auction/work.ts';
import { withItsCells } from '../every-cell.ts';
import { withCommonHome } from '../volumes/common-home.ts';
import { lrpToPlace } from '../volumes/storage.ts';
import { cellsById, settledOptions, withoutInstance, withoutPreemption, withWork } from './plan-cells.ts';
import type { PlannedRefusal, PlannedStop, PlanOutcome, StopFirst } from './plan-text.ts';
import { playUpdate, type UpdateQuestion } from './plan-update.ts';
import { unwantedStops } from './plan-work.ts';

export interface ApplicationQuestion {
  readonly kind: 'application';
  readonly commonHome?: CommonHome | undefined;
  readonly preferredHost?: CellId | undefined;
  /** In deployment order. With `update`, the LRP's instances are replaced. */
  readonly lrps: readonly {
    readonly next: DesiredLrp;
    readonly update?: Pick<UpdateQuestion, 'atOnce' | 'stopFirst' | 'noOverlap' | 'canary'> | undefined;
  }[];
  /** With `isFirst`, the LRP is removed first, which frees its capacity for the others. */
  readonly gone: readonly { readonly lrp: DesiredLrp; readonly isFirst: boolean }[];
}

export function* planApplication(
  state: ClusterState,
  { lrps, gone, commonHome, preferredHost }: ApplicationQuestion,
  present: readonly AuctionCell[],
  adjust: (work: LrpWork) => LrpWork,
): Generator<void, PlanOutcome> {
  const heed = (work: LrpWork): LrpWork =>
    withCommonHome(adjust(preferredHost ? { ...work, dataOn: preferredHost } : work), commonHome);
  const cells = cellsById(present);
  const moves: PlannedMove[] = [];
  const stops: PlannedStop[] = [];
  const unplaced: PlannedRefusal[] = [];
  const stopFirst: StopFirst[] = [];
  const warnings: string[] = [];
  const stop = (lrp: DesiredLrp, freesRoom: boolean): void => {
    const stopped = unwantedStops(state, lrp);
    stops.push(...stopped);
    if (freesRoom) free(state, cells, stopped);
  };
  for (const { lrp, isFirst } of gone) stop(removeLrp(lrp, 0), isFirst);
  const all = lrps.map(({ next, update }) => ({ next: withItsCells(state, next), update }));
  for (const { next } of all) stop(next, true);
  const work = all.flatMap(({ next, update }) =>
    update === undefined ? missingOf(state, next).map(heed) : [],
  );
  const result = yield* auctionSteps([...cells.values()], work, settledOptions(state));
  for (const { work: item, cellId } of result.placements) {
    if (item.kind === 'lrp') moves.push({ guid: item.guid, index: item.index, to: cellId });
    cells.set(cellId, withWork(cells.get(cellId) as AuctionCell, [item], 0));
  }

  for (const { work: item, refusal } of result.unplaced)
    if (item.kind === 'lrp') unplaced.push({ guid: item.guid, index: item.index, refusal });
  for (const { guid, index, cellId } of result.evictions)
    warnings.push(`${guid}/${index} on ${cellId} would stop, because it has a lower priority`);
  const updates = all.flatMap(({ next, update }): UpdateQuestion[] =>
    update === undefined ? [] : [{ kind: 'update', next, ...update }],
  );
  const near = yield* nearCells(state, updates, cells, heed);
  for (const question of updates) {
    const few =
      near &&
      (yield* playUpdate(
        state,
        question,
        heed,
        near.flatMap((cellId) => cells.get(cellId) ?? []),
      ));
    const isEnough =
      few !== undefined &&
      few.unplaced.length + few.homeless.length === 0 &&
      few.stopFirst.every(({ code }) => isAnywhere.has(code));
    const played = isEnough ? few : yield* playUpdate(state, question, heed, [...cells.values()]);
    moves.push(...played.moves);
    unplaced.push(...played.unplaced, ...played.homeless);
    stopFirst.push(...played.stopFirst);
    if (played.needsStopFirst)
      warnings.push(
        `no host can run the only instance of ${question.next.guid} alongside its replacement. Set "order: stop-first" in its update_config to stop the old instance first`,
      );
    // An update that cannot be placed rolls back and leaves the cells unchanged.
    if (played.unplaced.length === 0) for (const [cellId, cell] of played.cells) cells.set(cellId, cell);
  }

  moves.sort((a, b) => a.index - b.index);
  const summary = `${moves.length} instances would start, and ${unplaced.length} could not be scheduled`;
  return { summary, moves, stops, unplaced, stopFirst, warnings, tasks: 0 };
}

/** Reasons for stopping first that apply however many cells there are. */
const isAnywhere: ReadonlySet<string> = new Set(['sticky', 'every-cell', 'mounts', 'order']);
const fewCells = 64;

/**
 * Each replacement runs its own auction over all cells, so in a large cluster one initial auction narrows down the
 * candidates. Undefined means all cells.
 */
function* nearCells(
  state: ClusterState,
  updates: readonly UpdateQuestion[],
  cells: ReadonlyMap<CellId, AuctionCell>,
  heed: (work: LrpWork) => LrpWork,
): Generator<void, CellId[] | undefined> {
  if (cells.size <= fewCells || updates.length === 0) return undefined;
  const near = new Set<CellId>();
  const work = updates.flatMap(({ next }) =>
    [...wantedIndexes(next)].map((index) => {
      const { home, cellId = home } = state.actual.get(next.guid)?.get(index)?.ordinary?.value ?? {};
      if (cellId !== undefined) near.add(cellId);
      return heed(lrpToPlace(state, next, index, cellId));
    }),
  );
  const { placements } = yield* auctionSteps(
    [...cells.values()].map(withoutPreemption),
    work,
    settledOptions(state),
  );
  for (const { cellId } of placements) near.add(cellId);
  return [...near];
}

function missingOf(state: ClusterState, next: DesiredLrp): LrpWork[] {
  const slots = state.actual.get(next.guid);
  // Instances of a removed LRP with the same name may still be stopping.
  const isNew = state.desired.get(next.guid)?.value.epoch !== next.epoch;
  return [...wantedIndexes(next)]
    .filter((index) => isNew || (slots?.get(index)?.ordinary?.value.state ?? 'UNCLAIMED') === 'UNCLAIMED')
    .map((index) => lrpToPlace(state, next, index));
}

function free(state: ClusterState, cells: Map<CellId, AuctionCell>, stops: readonly PlannedStop[]): void {
  for (const { guid, index, from } of stops) {
    const record = state.actual.get(guid)?.get(index)?.ordinary?.value;
    const lrp = record && lrpOf(state, record);
    const cell = from && cells.get(from);
    if (cell && lrp) cells.set(cell.cellId, withoutInstance(cell, lrpWork(lrp, index)));
  }
}
