/**
 * The auction chooses a cell for each workload by Diego's rules, or explains why there is none. The result is
 * deterministic and independent of input order. Ties are broken by cell name.
 */
import type { Refusal } from '../../../model/actual-lrp.ts';
import type {
  AuctionCell,
  AuctionResult,
  Eviction,
  LrpWork,
  Placement,
  TaskWork,
  Unplaced,
  Work,
} from '../../../model/auction.ts';
import type { BrainSettings } from '../../../model/cell-spec.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { orderBatchSteps } from './batch.ts';
import { type Conflicts, createConflicts } from './conflicts.ts';
import { explainRefusal, explainStartLimit, refusedFor } from './explain.ts';
import { lrpBase, scoredCell, taskBase } from './explain-score.ts';
import type { Filter, Seat } from './filter.ts';
import { liveFiltersOf } from './filters.ts';
import { unheardAt } from './last-resort.ts';
import { classKey, createLayouts, fewLeaves, type Layout, type Layouts } from './layout.ts';
import { freeDevices, needFilters } from './need-filters.ts';
import { added, at, createPool, fits, freeAt, type Pool, reserve } from './pool.ts';
import { createPreemptor, type Preemptor } from './preempt.ts';
import { type Allows, type Best, needKey } from './ranking.ts';
import { failoverCapacity, leavesFree } from './reserve-filter.ts';
import { diegoWeights, type ScoreWeights } from './scoring.ts';
import { createSpread, type ProcessSpread, type Spread } from './spread.ts';

export interface AuctionOptions {
  readonly weights: ScoreWeights;
  /** Maximum concurrent container starts in the cluster, or 0 for unlimited. */
  readonly maxStarting: number;
  /** Maximum concurrent container starts per cell, or 0 for unlimited. */
  readonly maxStartingPerCell?: number;
  /** How many of the first placements to explain. Each explanation costs as much as another placement. */
  readonly explainMax?: number;
  /** Cells that are not responding to the leader. Used only as a last resort. */
  readonly unheard?: ReadonlySet<CellId>;
  /** Skips deduplication. The caller guarantees that no workload is listed twice. */
  readonly isDistinct?: boolean;
  /** Whether the instance being placed is its LRP's only one, so that the auction can skip counting them. */
  readonly isSingle?: (guid: ProcessGuid) => boolean;
}

export const diegoOptions: AuctionOptions = { weights: diegoWeights, maxStarting: 0 };

/** Converts operator settings to auction options. */
export function auctionOptions(settings: BrainSettings): AuctionOptions {
  const { maxStarting, maxStartingPerCell, startingWeight, binPackWeight } = settings;
  const weights = { ...diegoWeights, starting: startingWeight, binPack: binPackWeight };
  return { weights, maxStarting, maxStartingPerCell };
}

/** An auction's working state, updated with every placement. */
interface Auction {
  readonly cells: readonly AuctionCell[];
  readonly pool: Pool;
  readonly options: AuctionOptions;
  readonly spread: Spread;
  readonly conflicts: Conflicts;
  readonly layouts: Layouts;
  readonly preemptor: Preemptor;
  readonly positions: ReadonlyMap<CellId, number>;
  /** Positions of unresponsive cells. Undefined if none or all are unresponsive. */
  readonly unheard: ReadonlySet<number> | undefined;
  readonly hasReserves: boolean;
  readonly refusals: Map<string, Refusal>;
  /** Rejected workloads by LRP, used to skip further instances with the same requirements. */
  readonly refusedLrps: Map<string, LrpWork>;
  readonly placements: Placement[];
  readonly unplaced: Unplaced[];
  readonly evictions: Eviction[];
  starting: number;
  /** A soft reservation has changed a choice. */
  hasDiverted: boolean;
}

export function auction(
  cells: readonly AuctionCell[],
  work: readonly Work[],
  options: AuctionOptions = diegoOptions,
): AuctionResult {
  const steps = auctionSteps(cells, work, options);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Like `auction`, but yields periodically. It does not see changes to cells in the meantime.
 * @param workPerStep the default takes about 15 ms of CPU time, or more with placement rules
 */
export function* auctionSteps(
  cells: readonly AuctionCell[],
  work: readonly Work[],
  options: AuctionOptions,
  workPerStep = 2_000,
): Generator<void, AuctionResult> {
  const batch = yield* orderBatchSteps(work, options.isDistinct);
  if (batch.length > workPerStep) yield;
  const run = openAuction(cells, batch, options);
  for (const [place, item] of batch.entries()) {
    if (place > 0 && place % workPerStep === 0) yield;
    placeOne(run, item);
  }
  const result = { placements: run.placements, unplaced: run.unplaced, evictions: run.evictions };
  if (!run.hasDiverted || run.unplaced.length === 0) return result;

  // A workload that avoided a soft reservation may have taken the only capacity for another.
  const unreserved = cells.map((cell) => ({ ...cell, softReserved: undefined }));
  const plain = yield* auctionSteps(unreserved, work, options, workPerStep);
  const refused = new Set(run.unplaced.map((refused) => refused.work));
  return plain.placements.some((placement) => refused.has(placement.work)) ? plain : result;
}

function openAuction(cells: readonly AuctionCell[], work: readonly Work[], options: AuctionOptions): Auction {
  const { weights, maxStartingPerCell = 0 } = options;
  const perCell = maxStartingPerCell > 0 ? maxStartingPerCell : Number.POSITIVE_INFINITY;
  // The pool and the spread refer to each other. Both are fully built before the auction starts.
  const conflicts: Conflicts = createConflicts(cells, (guid, position) => {
    return spread.of(guid).onCell.get(position) ?? 0;
  });
  const pool = createPool(cells, perCell, conflicts.seatOf);
  const spread: Spread = createSpread(pool, cells, work, options.isSingle);
  const positions = new Map(pool.cellIds.map((cellId, position) => [cellId, position]));

  return {
    cells,
    pool,
    options,
    spread,
    conflicts,
    layouts: createLayouts(pool, { lrp: lrpBase(pool, weights), task: taskBase(pool, weights) }),
    preemptor: createPreemptor(pool),
    positions,
    unheard: unheardAt(positions, options.unheard),
    hasReserves: cells.some(({ reserved }) => reserved !== undefined),
    refusals: new Map(),
    refusedLrps: new Map(),
    placements: [],
    unplaced: [],
    evictions: [],
    hasDiverted: false,
    starting: cells.reduce((sum, cell) => sum + cell.startingCount, 0),
  };
}

/** Places one workload, or records why it cannot be placed. */
function placeOne(run: Auction, work: Work): void {
  const { pool } = run;
  const { maxStarting } = run.options;
  if (maxStarting > 0 && run.starting >= maxStarting) {
    run.unplaced.push({ work, refusal: explainStartLimit(run.cells, run.starting) });
    return;
  }

  const own = liveFiltersOf(work, run.conflicts.anyRepels);
  const live = run.hasReserves && failoverCapacity.applies(work) ? [...own, failoverCapacity] : own;
  const layout = run.layouts.of(work);
  const position = isKnownToFail(run, work) ? -1 : bestOf(run, layout, work, live);
  if (position < 0) {
    refuse(run, layout, work, live);
    return;
  }

  const placement = placementOf(run, layout, work, live, position);
  reserve(pool, position, work.resources, work.kind);
  run.placements.push(placement);
  settle(run, work, position);
  run.starting += 1;
}

/** Must run before capacity is reserved, so that it reports the scores that were compared. */
function placementOf(
  run: Auction,
  layout: Layout,
  work: Work,
  live: readonly Filter[],
  position: number,
): Placement {
  const cellId = run.pool.cellIds[position] as CellId;
  if (run.placements.length >= (run.options.explainMax ?? 0)) return { work, cellId };
  const second = bestOf(run, layout, work, live, position);
  const spread = work.kind === 'lrp' ? run.spread.of(work.guid) : undefined;
  const context = { pool: run.pool, layout, spread, weights: run.options.weights };
  const chosen = scoredCell(context, work, position);
  const why = second < 0 ? { chosen } : { chosen, runnerUp: scoredCell(context, work, second) };
  return { work, cellId, why };
}

function settle(run: Auction, work: Work, position: number): void {
  if (work.needs !== undefined) run.conflicts.takeDevices(work.needs.devices, position);
  if (work.storage) run.conflicts.settleVolumes(work.storage.kin, run.pool.cellIds[position] as CellId);
  if (work.kind === 'task') return;
  run.spread.add(run.spread.of(work.guid), position);
  if (work.fixedPorts.length > 0 || work.rules.notWith.length > 0) run.conflicts.add(work, position);
}

/**
 * Whether an instance with the same requirements was already rejected. Capacity only shrinks during an auction, but a
 * `sameCellAs` target can appear, so those workloads are always tried.
 */
function isKnownToFail({ refusedLrps }: Auction, work: Work): boolean {
  if (work.kind === 'task' || refusedLrps.size === 0 || work.rules.sameCellAs !== undefined) return false;
  const known = refusedLrps.get(work.guid);
  return (
    known !== undefined &&
    known.rules === work.rules &&
    known.needs === work.needs &&
    known.home === work.home &&
    known.storage?.text === work.storage?.text &&
    needKey(known.resources) === needKey(work.resources) &&
    known.fixedPorts.join() === work.fixedPorts.join()
  );
}

/** Returns the position of the best cell other than `except`, or -1 if there is none. */
function bestOf(run: Auction, layout: Layout, work: Work, live: readonly Filter[], except = -1): number {
  layout.sync();
  const allows = but(except, allowsOf(run.pool.seats, work, live));
  const { unheard } = run;
  if (unheard !== undefined) {
    const position = bestKept(
      run,
      layout,
      work,
      (candidate) => !unheard.has(candidate) && (allows === undefined || allows(candidate)),
    );
    if (position >= 0) return position;
  }
  return bestKept(run, layout, work, allows);
}

/**
 * Returns the best allowed cell, preferring the one with the workload's data. Cells where the LRP keeps crashing are a
 * last resort.
 */
function bestKept(run: Auction, layout: Layout, work: Work, allows: Allows): number {
  const dataOn = (work.kind === 'lrp' ? work.dataOn : undefined) ?? work.storage?.preferredHome;
  const withData = dataOn === undefined ? undefined : run.positions.get(dataOn);
  if (withData !== undefined) {
    const position = bestAllowed(
      run,
      layout,
      work,
      (candidate) => candidate === withData && (allows?.(candidate) ?? true),
    );
    if (position >= 0) return position;
  }

  const lastResort = work.kind === 'lrp' ? work.lastResort : undefined;
  if (lastResort !== undefined) {
    const isOther = (position: number): boolean =>
      !lastResort.has(run.pool.cellIds[position] as CellId) && (allows === undefined || allows(position));
    const position = bestAllowed(run, layout, work, isOther);
    if (position >= 0) return position;
  }
  return bestAllowed(run, layout, work, allows);
}

/** Uses the capacity that is reserved for manual standby copies only if no other allowed cell has room. */
function bestAllowed(run: Auction, layout: Layout, work: Work, allows: Allows): number {
  const { pool } = run;
  const best = bestScored(run, layout, work, allows);
  if (best < 0 || pool.cells[best]?.softReserved === undefined) return best;

  const hasRoom = (candidate: number) =>
    leavesFree(pool.cells[candidate]?.softReserved, work.resources, freeAt(pool, candidate));
  if (hasRoom(best) || !failoverCapacity.applies(work)) return best;

  const other = bestScored(
    run,
    layout,
    work,
    (candidate) => hasRoom(candidate) && (allows?.(candidate) ?? true),
  );
  run.hasDiverted ||= other >= 0;
  return other < 0 ? best : other;
}

function bestScored(run: Auction, layout: Layout, work: Work, allows: Allows): number {
  const few = fewCandidates(run, work);
  if (few !== undefined && work.kind === 'lrp') return bestOfFew(run, layout, work, few, allows);
  return work.kind === 'lrp' ? bestForLrp(run, layout, work, allows) : bestForTask(layout, work, allows);
}

function allowsOf(seats: readonly Seat[], work: Work, live: readonly Filter[]): Allows {
  if (live.length === 0) return undefined;
  return (position) => live.every((filter) => filter.passes(seats[position] as Seat, work));
}

function but(except: number, allows: Allows): Allows {
  if (except < 0) return allows;
  return (position) => position !== except && (allows === undefined || allows(position));
}

/** Returns the candidate cells if a home or `sameCellAs` narrows them to a few. */
function fewCandidates(run: Auction, work: Work): readonly number[] | undefined {
  const home = work.kind === 'lrp' ? (work.home ?? work.storage?.home?.cellId) : undefined;
  if (home !== undefined) return [run.positions.get(home) ?? -1].filter((position) => position >= 0);
  if (work.rules.sameCellAs === undefined) return undefined;
  return [...run.spread.of(work.rules.sameCellAs).onCell.keys()];
}

/** Tries the leaves with the lowest rank first. Cells in leaves of equal rank compete. */
function bestForLrp(run: Auction, layout: Layout, work: LrpWork, allows: Allows): number {
  const spread = run.spread.of(work.guid);
  const best: Best = { position: -1, score: Number.POSITIVE_INFINITY };
  const ranks = run.spread.ranks(spread, layout);
  let floor = -1;
  while (best.position < 0) {
    let next = Number.POSITIVE_INFINITY;
    let tied = 0;
    for (const rank of ranks) {
      if (rank <= floor || rank > next) continue;
      tied = rank === next ? tied + 1 : 1;
      next = rank;
    }
    if (tied === 0) return -1;

    const isTied = (place: number): boolean => ranks[place] === next;
    if (tied > fewLeaves) improveWhole(run, layout, work, { best, spread, allows, isTied });
    else improveLeaves(run, layout, work, { best, spread, allows, isTied });
    floor = next;
  }
  return best.position;
}

interface Search {
  readonly best: Best;
  readonly spread: ProcessSpread;
  readonly allows: Allows;
  /** Whether a leaf has the rank currently being searched. */
  readonly isTied: (place: number) => boolean;
}

function improveLeaves(run: Auction, layout: Layout, work: LrpWork, search: Search): void {
  const { best, spread, allows, isTied } = search;
  const { locality: weight } = run.options.weights;
  const { leaves } = layout;
  for (let place = 0; place < leaves.length; place++) {
    if (!isTied(place)) continue;
    const leastCount = run.spread.least(spread, layout, place);
    leaves[place]?.ranking.improve(
      best,
      work.resources,
      { weight, counts: spread.onCell, leastCount },
      allows,
    );
  }
}

function improveWhole(run: Auction, layout: Layout, work: LrpWork, search: Search): void {
  const { best, spread, allows, isTied } = search;
  const { locality: weight } = run.options.weights;
  const isAllowed = (position: number): boolean =>
    isTied(at(layout.leafOf, position)) && (allows === undefined || allows(position));
  const locality = { weight, counts: spread.onCell, leastCount: 0 };
  layout.whole?.improve(best, work.resources, locality, isAllowed);
}

/** Like `bestForLrp`, but scores a few candidate cells directly. */
function bestOfFew(
  run: Auction,
  layout: Layout,
  work: LrpWork,
  positions: readonly number[],
  allows: Allows,
): number {
  const { pool, options } = run;
  const spread = run.spread.of(work.guid);
  const base = lrpBase(pool, options.weights);
  const ranks = run.spread.ranks(spread, layout);
  let best = -1;
  let bestRank = Number.POSITIVE_INFINITY;
  let bestScore = Number.POSITIVE_INFINITY;
  for (const position of positions) {
    const place = at(layout.leafOf, position);
    if (place < 0 || !fits(pool, position, work.resources)) continue;
    if (allows !== undefined && !allows(position)) continue;

    const rank = ranks[place] as number;
    const same = spread.onCell.get(position) ?? 0;
    const score = base(position) + (added(pool, position, work.resources) + options.weights.locality * same);
    const isBetter =
      rank < bestRank ||
      (rank === bestRank && (score < bestScore || (score === bestScore && position < best)));
    if (isBetter) [best, bestRank, bestScore] = [position, rank, score];
  }
  return best;
}

const anywhere = { weight: 0, counts: undefined, leastCount: 0 };

/** Tasks are not spread over zones. The cell with the fewest tasks wins, then the emptiest. */
function bestForTask(layout: Layout, work: TaskWork, allows: Allows): number {
  const best: Best = { position: -1, score: Number.POSITIVE_INFINITY };
  for (const { ranking } of layout.leaves) ranking.improve(best, work.resources, anywhere, allows);
  return best.position;
}

function refuse(run: Auction, layout: Layout, work: Work, live: readonly Filter[]): void {
  const refusal = refusalOf(run, work, live);
  if (work.kind === 'task') {
    run.unplaced.push({ work, refusal });
    return;
  }

  const lasting = work.needs === undefined ? live : live.filter((filter) => filter !== freeDevices);
  const allows = allowsOf(run.pool.seats, work, lasting);
  const preemption = run.preemptor.find(
    work,
    (position) => at(layout.leafOf, position) >= 0 && (allows === undefined || allows(position)),
  );
  if (preemption === undefined) {
    run.refusedLrps.set(work.guid, work);
    run.unplaced.push({ work, refusal });
    return;
  }

  const { position, victims } = preemption;
  const cellId = run.pool.cellIds[position] as CellId;
  // Reserve the capacity so that no other workload in this auction takes it.
  reserve(run.pool, position, work.resources, work.kind);
  settle(run, work, position);
  for (const { guid, index } of victims) run.evictions.push({ guid, index, cellId, work });
  const { cells, counts, nearest } = refusal;
  const waits = refusedFor({ code: 'preempts', cellId }, cells, counts);
  run.unplaced.push({ work, refusal: { ...waits, ...(nearest && { nearest }) } });
}

/** Workloads with equal requirements share one explanation, so thousands of refusals cost no more than one. */
function refusalOf(run: Auction, work: Work, live: readonly Filter[]): Refusal {
  const home = work.kind === 'lrp' ? (work.home ?? '') : '';
  // Affinity rules depend on the LRP and on earlier placements.
  const isAlone = live.every((filter) => filter === freeDevices || needFilters.includes(filter));
  const about = isAlone ? '' : `${work.guid}|${home}|${work.rules.sameCellAs ? run.placements.length : ''}`;
  const key = `${classKey(work)}|${needKey(work.resources)}|${work.needs?.text}|${work.storage?.text}|${about}`;
  const known = run.refusals.get(key);
  if (known !== undefined) return known;

  const refusal = explainRefusal({ cells: run.cells, pool: run.pool, work, live });
  run.refusals.set(key, refusal);
  return refusal;
}
