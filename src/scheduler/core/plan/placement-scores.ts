/**
 * Explains an instance's placement for `skep why NAME/INDEX`. Scores all cells, including its own, as if the instance
 * were not placed yet.
 */
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { AuctionCell, LrpWork, ScoredCell } from '../../../model/auction.ts';
import { defaultBrainSettings } from '../../../model/cell-spec.ts';
import { addDevices } from '../../../model/devices.ts';
import type { CellId, Millis, ProcessGuid } from '../../../model/ids.ts';
import { subtractResources, withOverhead } from '../../../model/resources.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { auctionOptions } from '../auction/auction.ts';
import { lrpBase, scoredCell, taskBase } from '../auction/explain-score.ts';
import type { Seat } from '../auction/filter.ts';
import { liveFilters, repelled } from '../auction/filters.ts';
import { faultyCellsOf } from '../auction/last-resort.ts';
import { createLayouts } from '../auction/layout.ts';
import { at, createPool, fits } from '../auction/pool.ts';
import type { ScoreWeights } from '../auction/scoring.ts';
import { createSpread } from '../auction/spread.ts';
import { auctionCells } from '../auction/usage.ts';
import { lrpToPlace } from '../volumes/storage.ts';

/** Describes each of an LRP's placement rules in CLI terms. */
function rulesText(work: LrpWork): string[] {
  const { rules, needs, storage, fixedPorts, home, isOnEveryCell, priority } = work;
  const describe = (words: string, value: string | number | undefined): string[] =>
    value === undefined ? [] : [`${words} ${value}`];
  return [
    ...describe('os', rules.os),
    ...describe('arch', rules.arch),
    ...rules.tags.map((tag) => `tag ${tag}`),
    ...describe('runtime', rules.runtime),
    ...(rules.constraints ?? []),
    ...rules.volumeDrivers.map((driver) => `volume driver ${driver}`),
    ...(isOnEveryCell === true ? ['one instance on every host'] : describe('sticky, pinned to', home)),
    ...describe(`volume ${storage?.home?.volume}, stored on`, storage?.home?.cellId),
    ...(storage?.drivers ?? []).map((driver) => `volume driver ${driver}`),
    ...describe('spread by', rules.spreadBy),
    ...describe('same host as', rules.sameCellAs),
    ...rules.notWith.map((guid) => `not with ${guid}`),
    ...describe('max per host', rules.maxPerCell),
    ...fixedPorts.map((port) => `host port ${port}`),
    ...(needs === undefined ? [] : [needs.text]),
    ...(priority === 0 ? [] : [`priority ${priority}`]),
  ];
}

interface RankedCell extends ScoredCell {
  readonly isHere: boolean;
  /** The LRP's recent crash count on this cell, if it makes the cell a last resort. */
  readonly crashes?: number;
}

export interface InstanceScores {
  readonly summary: string;
  readonly rules: string[];
  readonly cells: number;
  readonly candidates: number;
  readonly ranking: RankedCell[];
}

const othersMax = 3;

export function scorePlacement(
  state: ClusterState,
  guid: ProcessGuid,
  index: number,
  now: Millis,
): InstanceScores | undefined {
  const record = state.actual.get(guid)?.get(index)?.ordinary?.value;
  const desired = record && lrpOf(state, record);
  if (desired === undefined || record?.cellId === undefined) return undefined;

  const work = lrpToPlace(state, desired, index, record.home);
  const cells = auctionCells(state).map((cell) =>
    cell.cellId === record.cellId ? withoutInstance(cell, work, record) : cell,
  );
  if (cells.every(({ cellId }) => cellId !== record.cellId)) return undefined;

  const { weights } = auctionOptions(state.settings?.value ?? defaultBrainSettings);
  const faulty = faultyCellsOf(state, guid, now);
  const ranked = lastResortsLast(rankCells(cells, work, weights, record.cellId), faulty);
  const here = ranked.find(({ isHere }) => isHere);
  const others = ranked.filter(({ isHere }) => !isHere).slice(0, othersMax);
  const ranking = ranked.filter((cell) => cell === here || others.includes(cell));
  const home = work.storage?.home;
  const summary =
    home?.cellId === record.cellId
      ? `the instance runs on ${home.cellId}, because volume ${home.volume} is stored there`
      : summarise(record.cellId, here, ranked);
  return { summary, rules: rulesText(work), cells: cells.length, candidates: ranked.length, ranking };
}

/**
 * Returns the instance's cell as it would be without it. A cordon is ignored, because the instance is already there.
 */
function withoutInstance(cell: AuctionCell, work: LrpWork, { state }: ActualLrp): AuctionCell {
  const counts = new Map(cell.instancesByProcess);
  counts.set(work.guid, Math.max(0, (counts.get(work.guid) ?? 0) - 1));
  return {
    ...cell,
    unusable: undefined,
    used: subtractResources(cell.used, withOverhead(work.resources, cell.overheadMemoryMb ?? 0)),
    usedDevices: addDevices(cell.usedDevices, work.needs?.devices, -1),
    startingCount: cell.startingCount - (state === 'CLAIMED' ? 1 : 0),
    instancesByProcess: counts,
    fixedPorts: new Set([...cell.fixedPorts].filter((port) => !work.fixedPorts.includes(port))),
  };
}

/** Ranks all cells that could run the instance, best first. */
function rankCells(
  cells: readonly AuctionCell[],
  work: LrpWork,
  weights: ScoreWeights,
  hereId: CellId,
): RankedCell[] {
  const pool = createPool(cells);
  const spread = createSpread(pool, cells, [work]);
  const own = spread.of(work.guid);
  const layout = createLayouts(pool, { lrp: lrpBase(pool, weights), task: taskBase(pool, weights) }).of(work);
  const ranks = spread.ranks(own, layout);
  const live = [...liveFilters.filter((filter) => filter.applies(work)), repelled];
  const found: { readonly rank: number; readonly position: number; readonly cell: RankedCell }[] = [];
  for (let position = 0; position < pool.size; position++) {
    const place = at(layout.leafOf, position);
    const seat = pool.seats[position] as Seat;
    if (place < 0 || !fits(pool, position, work.resources)) continue;
    if (!live.every((filter) => filter.passes(seat, work))) continue;
    const scored = scoredCell({ pool, layout, spread: own, weights }, work, position);
    const cell: RankedCell = { ...scored, isHere: scored.cellId === hereId };
    found.push({ rank: ranks[place] as number, position, cell });
  }
  found.sort((a, b) => a.rank - b.rank || a.cell.score - b.cell.score || a.position - b.position);
  return found.map(({ cell }) => cell);
}

function lastResortsLast(ranked: readonly RankedCell[], faulty: ReadonlyMap<CellId, number>): RankedCell[] {
  const ranking = ranked.map((cell): RankedCell => {
    const crashes = faulty.get(cell.cellId);
    return crashes === undefined ? cell : { ...cell, crashes };
  });
  return [
    ...ranking.filter(({ crashes }) => crashes === undefined),
    ...ranking.filter(({ crashes }) => crashes !== undefined),
  ];
}

function summarise(hereId: CellId, here: RankedCell | undefined, ranked: readonly RankedCell[]): string {
  const [best, second] = ranked;
  if (here === undefined || best === undefined) {
    return `the instance could not be scheduled on host ${hereId} again: its constraints or the host's capacity have changed`;
  }
  if (best !== here) {
    return `host ${best.cellId} would be a better choice now: ${advantage(best, here)}. The instance stays on ${hereId} until it is rescheduled`;
  }
  if (second === undefined) return 'no other host can run this instance';
  return `${hereId} is still the best host. Compared with ${second.cellId}: ${advantage(here, second)}`;
}

/** Explains why the auction prefers one cell, using the first criterion on which they differ. */
function advantage(winner: RankedCell, loser: RankedCell): string {
  if (loser.crashes !== undefined && winner.crashes === undefined) {
    return `the instance crashed ${loser.crashes} times on ${loser.cellId} in the last five minutes`;
  }
  if (loser.label === '' && winner.label !== '')
    return 'it has the label used to spread instances across hosts';
  if ((winner.inLabel ?? 0) !== (loser.inLabel ?? 0)) {
    return `"${winner.label}" has fewer instances of the service (${winner.inLabel} vs. ${loser.inLabel})`;
  }
  if (winner.inZone !== loser.inZone) {
    return `zone ${winner.zone} has fewer instances of the service (${winner.inZone} vs. ${loser.inZone})`;
  }

  const [a, b] = [winner.terms, loser.terms];
  if (a.locality !== b.locality) return 'it runs fewer instances of the service';
  const names = {
    starting: 'fewer containers are starting on that host',
    fill: 'it has more free capacity',
    binPack: 'it comes first in bin-packing order',
  };
  const byGain = (['starting', 'fill', 'binPack'] as const).toSorted((x, y) => a[x] - b[x] - (a[y] - b[y]));
  const [most] = byGain;
  if (winner.score === loser.score || most === undefined)
    return 'the hosts have equal placement scores, and its name comes first alphabetically';
  return names[most];
}
