/**
 * Explains why a workload cannot be placed: how many cells each filter ruled out, what the nearest cell lacks, and the
 * smallest fix. Uses the auction's own filters and numbers.
 */

import { someOf } from '../../../base/core/text.ts';
import type { Refusal } from '../../../model/actual-lrp.ts';
import type { AuctionCell, Work } from '../../../model/auction.ts';
import type { CellId } from '../../../model/ids.ts';
import { type RefusalCause, refusalText } from '../../../model/refusal-cause.ts';
import { type ResourceName, type Resources, resourceNames, resourceWords } from '../../../model/resources.ts';
import { clipReason } from '../../../model/workload.ts';
import { storageRefusal } from '../volumes/storage-filters.ts';
import type { Filter, Seat } from './filter.ts';
import { fixedFilters, homeOf, liveFilters, repelled } from './filters.ts';
import { needFilters } from './need-filters.ts';
import { at, freeAt, freeOn, type Pool, seatOfCell } from './pool.ts';

export interface RefusedWork {
  readonly cells: readonly AuctionCell[];
  readonly pool: Pool;
  readonly work: Work;
  /** The live filters that apply to the work. */
  readonly live: readonly Filter[];
}

/** A cell's shortfall for each resource. */
type Shortage = readonly (readonly [ResourceName, number])[];

/** What prevents a workload from running on one cell. */
interface Obstacles {
  readonly failed: readonly Filter[];
  readonly shortage: Shortage;
  readonly startsTooMany: boolean;
  /** How hard the obstacles are to remove. `lack` is the shortfall as a fraction of the request. */
  readonly effort: number;
  readonly lack: number;
}

/** The `counts` key for cells at their start limit. */
const startingName = 'starting';

/** Explains why no cell in the pool accepts a workload. */
export function explainRefusal({ cells, pool, work, live }: RefusedWork): Refusal {
  const stored = work.storage && storageRefusal(cells, work);
  if (stored !== undefined) return stored;
  const own = ownCellOf(work);
  if (own !== undefined && !pool.cellIds.includes(own)) return explainOwnCell(cells, work, own);
  if (pool.size === 0) return withChange(explainNoCell(cells), changeOf(undefined, undoable(cells, work)));

  const filters = [...fixedFilters.filter((filter) => filter.applies(work)), ...live];
  const counts: Record<string, number> = {};
  const count = (name: string): void => void (counts[name] = (counts[name] ?? 0) + 1);
  if (own === undefined && cells.length > pool.size) counts['unusable'] = cells.length - pool.size;
  let deepest = -1;
  let candidates = 0;
  let nearest: Near | undefined;
  for (let position = 0; position < pool.size; position++) {
    if (own !== undefined && pool.cellIds[position] !== own) continue;
    const seat = pool.seats[position] as Seat;
    const obstacles = obstaclesOf(seat, freeAt(pool, position), work, filters, {
      startsTooMany: at(pool.starting, position) >= pool.maxStarting,
    });
    const [first] = obstacles.failed;
    if (first !== undefined) {
      deepest = Math.max(deepest, filters.indexOf(first));
      count(first.name);
    } else {
      candidates += 1;
      if (obstacles.startsTooMany) count(startingName);
      for (const [name] of obstacles.shortage) count(resourceWords[name]);
    }
    if (nearest === undefined || isNearer(obstacles, nearest.obstacles)) nearest = { seat, obstacles };
  }

  const cause =
    candidates > 0
      ? shortCause(counts, candidates)
      : filterCause(filters[deepest], work, homeState(cells, work, filters));
  const cellCount = own === undefined ? cells.length : 1;
  if (nearest === undefined) return refusedFor(cause, cellCount, counts);

  const lacks = lacksText(nearest, work);
  const refusal = refusedFor(atHome(cause, work, lacks), cellCount, counts);
  return withChange(
    { ...refusal, nearest: { cellId: nearest.seat.cell.cellId, lacks, ...missingOf(nearest.obstacles) } },
    changeOf({ ...nearest, text: changeText(nearest, work) }, undoable(cells, work)),
  );
}

/** Name the volume in the reason, since other cells may have what its home lacks. */
function atHome(cause: RefusalCause, work: Work, lacks: string): RefusalCause {
  const home = work.storage?.home;
  if (home === undefined || home.cellId !== ownCellOf(work) || cause.code === 'cell-start-limit')
    return cause;
  return { code: 'volume-home', wanted: [home.volume], cellId: home.cellId, said: `lacks ${lacks}` };
}

function filterCause(filter: Filter | undefined, work: Work, detail: string): RefusalCause {
  if (filter === undefined) return { code: 'none' };
  const cellId = ownCellOf(work);
  // The instance is tied to this cell, although others may have what it lacks.
  return cellId !== undefined && needFilters.includes(filter)
    ? { code: 'own-cell', cellId, said: detail }
    : filter.cause(work, detail);
}

/** What currently prevents a workload from running on one cell. */
export interface CellLack {
  /** Resources available to a new container. */
  readonly free: Resources;
  /** The missing resources other than memory. */
  readonly others: readonly string[];
  /** Suggested fixes for the rules that the cell fails. */
  readonly changes: readonly string[];
  readonly effort: number;
  readonly lack: number;
}

/** Ignores whether the cell is currently unschedulable. */
export function lackOn(cell: AuctionCell, work: Work): CellLack {
  const seat = seatOfCell(cell);
  const free = freeOn(cell);
  const filters = [...fixedFilters, ...liveFilters, repelled].filter((filter) => filter.applies(work));
  const obstacles = obstaclesOf(seat, free, work, filters, { startsTooMany: false });
  const { effort, lack } = obstacles;
  const lacks = obstacles.failed.map((filter) => filter.lack(seat, work));
  const amounts = obstacles.shortage.filter(([name]) => name !== 'memoryMb').map(amountText);

  return {
    free,
    others: [...lacks.map((each) => each.lacks), ...amounts],
    changes: lacks.map(({ change }) => change),
    effort,
    lack,
  };
}

interface Near {
  readonly seat: Seat;
  readonly obstacles: Obstacles;
}

const isNearer = (a: Obstacles, b: Obstacles): boolean =>
  a.effort < b.effort || (a.effort === b.effort && a.lack < b.lack);

function obstaclesOf(
  seat: Seat,
  free: Resources,
  work: Work,
  filters: readonly Filter[],
  { startsTooMany }: { readonly startsTooMany: boolean },
): Obstacles {
  const failed = filters.filter((filter) => !filter.passes(seat, work));
  const shortage = shortageOf(free, work.resources);
  const effort = failed.reduce((sum, filter) => sum + (filter.effort?.(seat, work) ?? 1), 0);
  const lack = shortage.reduce((sum, [name, amount]) => sum + amount / work.resources[name], 0);
  return { failed, shortage, startsTooMany, effort: effort + (shortage.length > 0 ? 1 : 0), lack };
}

function shortageOf(free: Resources, need: Resources): Shortage {
  return resourceNames.flatMap((name) => (free[name] < need[name] ? [[name, need[name] - free[name]]] : []));
}

/** Reports only the resources that every candidate is short of, as Diego does. */
function shortCause(counts: Readonly<Record<string, number>>, candidates: number): RefusalCause {
  const words = resourceNames.map((name) => resourceWords[name]);
  const lacking = words.filter((word) => counts[word] === candidates);
  const isLimit = lacking.length === 0 && (counts[startingName] ?? 0) > 0;
  return isLimit ? { code: 'cell-start-limit' } : { code: 'no-room', lacking };
}

/**
 * Builds a refusal with its fields in the order in which records are decoded, because refusals are compared as text.
 */
export function refusedFor(
  cause: RefusalCause,
  cells: number,
  counts: Readonly<Record<string, number>>,
): Refusal {
  const kept = cause.said === undefined ? cause : { ...cause, said: clipReason(cause.said) };
  return { message: refusalText(kept), cause: kept, cells, counts };
}

function lacksText({ seat, obstacles }: Near, work: Work): string {
  const lacks = obstacles.failed.map((filter) => filter.lack(seat, work).lacks);
  const starts = obstacles.startsTooMany
    ? ['capacity to start it now (too many containers are starting)']
    : [];
  return [...lacks, ...obstacles.shortage.map(amountText), ...starts].join(', ');
}

/** Returns the machine-readable shortfall, with fields in decoded record order. */
function missingOf({ shortage }: Obstacles): Pick<NonNullable<Refusal['nearest']>, 'missing'> {
  const amounts = shortage.filter(([name]) => name !== 'containers');
  return amounts.length === 0 ? {} : { missing: Object.fromEntries(amounts) };
}

/** Describes the change that would let this cell run the workload. */
function changeText({ seat, obstacles }: Near, work: Work): string {
  const { failed, shortage, startsTooMany } = obstacles;
  const parts = failed.map((filter) => filter.lack(seat, work).change);
  const beyond = shortage.filter(([name]) => work.resources[name] > seat.cell.capacity[name]);
  if (beyond.length > 0) {
    // The workload exceeds the cell's total capacity, so freeing resources cannot help.
    const all = beyond.map(([name]) => amountText([name, seat.cell.capacity[name]])).join(', ');
    const change = `request fewer resources (${seat.cell.cellId} has ${all} in total), or add a larger host`;
    return [...parts, change].join('; and ') + swarmText(seat.cell, shortage);
  }

  const amounts = shortage.map(amountText).join(', ');
  const canAskLess = shortage.length > 0 && shortage.every(([name]) => name !== 'containers');
  if (amounts !== '') {
    parts.push(
      `free ${amounts} on ${seat.cell.cellId}${canAskLess ? ', or reduce the requested resources by that amount' : ''}`,
    );
  }
  if (parts.length === 0 && startsTooMany) parts.push('wait for other containers to finish starting');
  return parts.join('; and ') + swarmText(seat.cell, shortage);
}

function swarmText({ cellId, swarmMb }: AuctionCell, shortage: Shortage): string {
  if (!swarmMb || !shortage.some(([name]) => name === 'memoryMb')) return '';
  return `. Docker Swarm containers use ${amountText(['memoryMb', swarmMb])} on ${cellId}`;
}

/** A cell that could take the work if an operator undid a cordon or a drain. */
function undoable(cells: readonly AuctionCell[], work: Work): AuctionCell | undefined {
  const filters = [...fixedFilters, ...liveFilters].filter((filter) => filter.applies(work));
  return cells
    .filter((cell) => {
      if (cell.undo === undefined) return false;
      const seat = seatOfCell(cell);
      return obstaclesOf(seat, freeOn(cell), work, filters, { startsTooMany: false }).effort === 0;
    })
    .sort((a, b) => (a.cellId < b.cellId ? -1 : 1))[0];
}

/** Prefers undoing a cordon or drain, which is the smallest fix. Otherwise suggests what the nearest cell needs. */
function changeOf(near: { readonly text: string } | undefined, cell: AuctionCell | undefined): string {
  if (cell !== undefined) return `${cell.cellId} has enough capacity but is ${cell.unusable}: ${cell.undo}`;
  return near?.text ?? '';
}

const withChange = (refusal: Refusal, change: string): Refusal =>
  change === '' ? refusal : { ...refusal, change };

/** Why the home of a sticky instance cannot take it. */
function homeState(cells: readonly AuctionCell[], work: Work, filters: readonly Filter[]): string {
  const cell = cells.find(({ cellId }) => cellId === homeOf(work));
  if (cell === undefined) return 'is down';
  if (cell.unusable !== undefined) return `is unschedulable: ${cell.unusable}`;
  const seat = seatOfCell(cell);
  const lacks = filters.filter((f) => !f.passes(seat, work)).map((filter) => filter.lack(seat, work).lacks);
  return lacks.length === 0 ? 'cannot run it' : `lacks ${lacks.join(', ')}`;
}

function amountText([name, amount]: readonly [ResourceName, number]): string {
  if (name === 'containers') return amount === 1 ? '1 container slot' : `${amount} container slots`;
  return `${amount} MiB ${resourceWords[name]}`;
}

/** Returns the only relevant cell for an `everyCell` instance, or for a workload pinned by a volume. */
export const ownCellOf = (work: Work): CellId | undefined =>
  work.kind === 'lrp' && work.isOnEveryCell === true ? work.home : work.storage?.home?.cellId;

/** Explains that the workload's own cell is offline or unschedulable. */
function explainOwnCell(cells: readonly AuctionCell[], work: Work, cellId: CellId): Refusal {
  const detail = homeState(cells, work, []);
  const refusal = refusedFor({ code: 'own-cell', cellId, said: detail }, 1, { unusable: 1 });
  const mine = cells.filter((cell) => cell.cellId === cellId);
  const isAway = mine.length === 0;
  return withChange(
    refusal,
    changeOf(isAway ? { text: `bring host ${cellId} back` } : undefined, undoable(mine, work)),
  );
}

/** Explains a refusal when there are no cells, or none is usable. */
function explainNoCell(cells: readonly AuctionCell[]): Refusal {
  const unusable = cells.length;
  if (unusable === 0) return refusedFor({ code: 'no-cells' }, 0, {});
  const reasons = [...new Set(cells.map((cell) => `${cell.cellId}: ${cell.unusable ?? ''}`))].sort();
  const detail = someOf(reasons, 3, ';');
  return refusedFor({ code: 'no-usable-cell', count: unusable, said: detail }, unusable, { unusable });
}

/** Explains that the cluster-wide limit on starting containers has been reached. */
export function explainStartLimit(cells: readonly AuctionCell[], starting: number): Refusal {
  return {
    ...refusedFor({ code: 'start-limit' }, cells.length, { [startingName]: starting }),
    change: 'wait for other containers to finish starting, or raise the limit (maxStarting)',
  };
}
