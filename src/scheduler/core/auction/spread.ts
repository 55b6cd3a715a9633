/**
 * Counts each LRP's instances by cell, zone and label value. The auction updates the counts incrementally with each
 * placement.
 */
import type { AuctionCell, Work } from '../../../model/auction.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import type { Layout, Leaf } from './layout.ts';
import { at, type Pool } from './pool.ts';

export interface ProcessSpread {
  /** The number of instances on each cell, by cell position. */
  readonly onCell: Map<number, number>;
  /** Instances per zone, including those on unusable cells. */
  readonly inZone: number[];
  /** Instances on unusable cells, if any. */
  elsewhere: Map<AuctionCell, number> | undefined;
  /** Per-layout counts, computed on demand. */
  layouts: Map<Layout, InLayout> | undefined;
}

interface InLayout {
  /** The number of instances for each label value in `Layout.groups`. */
  readonly inGroup: number[];
  /**
   * The distribution within each leaf. Only computed once its zone has at least as many instances as the leaf has
   * cells.
   */
  readonly stacks: (Stack | undefined)[];
}

/** The distribution of an LRP's instances over a leaf's cells. */
interface Stack {
  /** The minimum instance count of any cell in the leaf. */
  least: number;
  /** How many cells have more than 0, 1, 2, … instances. */
  readonly above: number[];
}

export interface Spread {
  /** Empty for LRPs that no workload or rule in the auction refers to. */
  of(guid: ProcessGuid): ProcessSpread;
  /** Adds one instance on a cell. */
  add(spread: ProcessSpread, position: number): void;
  /** No cell of the leaf has fewer instances than this. */
  least(spread: ProcessSpread, layout: Layout, leaf: number): number;
  /**
   * Returns each leaf's rank. Lower ranks are tried first, and equal ranks compete on score. Label spread takes
   * precedence over zone spread, and unlabelled cells come last.
   */
  ranks(spread: ProcessSpread, layout: Layout): readonly number[];
}

/** Larger than the number of instances of any LRP. So one number sorts by label value first, then by zone. */
const zoneFactor = 2 ** 22;
const unlabelled = 2 ** 48;

/** @param isSingle see `AuctionOptions` */
export function createSpread(
  pool: Pool,
  cells: readonly AuctionCell[],
  work: readonly Work[],
  isSingle?: (guid: ProcessGuid) => boolean,
): Spread {
  const spreads = new Map<ProcessGuid, ProcessSpread>();
  /** A shared, always empty spread for untracked LRPs. */
  const uncounted = emptySpread(pool);
  const track = (guid: ProcessGuid): void => {
    if (!spreads.has(guid)) spreads.set(guid, emptySpread(pool));
  };
  for (const item of work) {
    if (item.kind === 'lrp' && isSingle?.(item.guid) !== true) track(item.guid);
    if (item.rules.sameCellAs !== undefined) track(item.rules.sameCellAs);
    for (const guid of item.rules.notWith) track(guid);
  }
  if (spreads.size > 0) countExisting(pool, cells, spreads);
  const inLayout = (spread: ProcessSpread, layout: Layout): InLayout => {
    const known = spread.layouts?.get(layout);
    if (known !== undefined) return known;
    spread.layouts ??= new Map();
    const counted = { inGroup: groupCounts(pool, spread, layout), stacks: [] };
    spread.layouts.set(layout, counted);
    return counted;
  };

  // Cache the last lookup. One decision queries the same LRP several times, and lookups in a map of 200,000 would
  // dominate its cost.
  let last: { readonly guid: ProcessGuid; readonly spread: ProcessSpread } | undefined;

  return {
    of(guid) {
      if (last?.guid !== guid) last = { guid, spread: spreads.get(guid) ?? uncounted };
      return last.spread;
    },
    add(spread, position) {
      if (spread === uncounted) return;
      const zone = at(pool.zoneOf, position);
      const before = spread.onCell.get(position) ?? 0;
      spread.onCell.set(position, before + 1);
      spread.inZone[zone] = (spread.inZone[zone] ?? 0) + 1;
      for (const [layout, { inGroup, stacks }] of spread.layouts ?? []) {
        const place = at(layout.leafOf, position);
        const leaf = layout.leaves[place];
        if (leaf === undefined) {
          raiseGroup(layout, inGroup, pool, position);
          continue;
        }
        inGroup[leaf.group] = (inGroup[leaf.group] ?? 0) + 1;
        const stack = stacks[place];
        if (stack !== undefined) raise(stack, before, leaf.size);
      }
    },
    least(spread, layout, place) {
      const { zone, size } = layout.leaves[place] as Leaf;
      // With fewer instances than cells, some cell has none. Nothing needs to be counted.
      if ((spread.inZone[zone] ?? 0) < size) return 0;
      const { stacks } = inLayout(spread, layout);
      const stack = stacks[place] ?? stackOf(spread, layout, place, size);
      stacks[place] = stack;
      return stack.least;
    },
    ranks(spread, layout) {
      const { inZone } = spread;
      if (layout.spreadBy === undefined) return layout.leaves.map(({ zone }) => inZone[zone] ?? 0);
      const { inGroup } = inLayout(spread, layout);
      return layout.leaves.map(({ zone, group }) => {
        const last = layout.groups[group] === '' ? unlabelled : 0;
        return last + (inGroup[group] ?? 0) * zoneFactor + (inZone[zone] ?? 0);
      });
    },
  };
}

function emptySpread({ zones }: Pool): ProcessSpread {
  return { onCell: new Map(), inZone: zones.map(() => 0), elsewhere: undefined, layouts: undefined };
}

/** Cells that the rules do not allow still count for their value of the label. */
function groupCounts(pool: Pool, spread: ProcessSpread, layout: Layout): number[] {
  const counts = layout.groups.map(() => 0);
  if (layout.spreadBy === undefined) return counts;
  for (const [position, instances] of spread.onCell) raiseGroup(layout, counts, pool, position, instances);
  for (const [cell, instances] of spread.elsewhere ?? []) raiseCellGroup(layout, counts, cell, instances);
  return counts;
}

function raiseGroup(layout: Layout, counts: number[], pool: Pool, position: number, by = 1): void {
  const seat = pool.seats[position];
  if (seat !== undefined) raiseCellGroup(layout, counts, seat.cell, by);
}

function raiseCellGroup(layout: Layout, counts: number[], { labels }: AuctionCell, by: number): void {
  if (layout.spreadBy === undefined) return;
  const group = layout.groups.indexOf(labels[layout.spreadBy] ?? '');
  if (group >= 0) counts[group] = (counts[group] ?? 0) + by;
}

/** Adds one instance on a cell that had `before`. */
function raise(stack: Stack, before: number, leafSize: number): void {
  stack.above[before] = (stack.above[before] ?? 0) + 1;
  while (stack.above[stack.least] === leafSize) stack.least += 1;
}

function stackOf(spread: ProcessSpread, layout: Layout, place: number, leafSize: number): Stack {
  const stack: Stack = { least: 0, above: [] };
  for (const [position, instances] of spread.onCell) {
    if (at(layout.leafOf, position) !== place) continue;
    for (let before = 0; before < instances; before++) raise(stack, before, leafSize);
  }
  return stack;
}

/** Counts existing instances, iterating over the tracked LRPs or the cell's LRPs, whichever set is smaller. */
function countExisting(
  pool: Pool,
  cells: readonly AuctionCell[],
  spreads: ReadonlyMap<ProcessGuid, ProcessSpread>,
): void {
  const positions = new Map(pool.cellIds.map((cellId, position) => [cellId, position]));
  const zones = new Map(pool.zones.map((zone, index) => [zone, index]));
  for (const cell of cells) {
    const { cellId, zone: zoneName, instancesByProcess } = cell;
    const zone = zones.get(zoneName);
    const position = positions.get(cellId);
    const count = (spread: ProcessSpread | undefined, instances: number): void => {
      if (spread === undefined || instances === 0) return;
      if (zone !== undefined) spread.inZone[zone] = (spread.inZone[zone] ?? 0) + instances;
      if (position === undefined) (spread.elsewhere ??= new Map()).set(cell, instances);
      else spread.onCell.set(position, instances);
    };
    if (spreads.size < instancesByProcess.size) {
      for (const [guid, spread] of spreads) count(spread, instancesByProcess.get(guid) ?? 0);
    } else {
      for (const [guid, instances] of instancesByProcess) count(spreads.get(guid), instances);
    }
  }
}
