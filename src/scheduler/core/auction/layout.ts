/**
 * The cells that certain placement rules allow, grouped into leaves by zone and by the label that instances are spread
 * by. Work with equal rules shares one layout for the whole auction.
 */
import type { Work } from '../../../model/auction.ts';
import type { PlacementRules } from '../../../model/placement.ts';
import { fixedFilters } from './filters.ts';
import { at, type Pool } from './pool.ts';
import { createRanking, type Ranking } from './ranking.ts';

/** The cells of one zone with one value of the label. */
export interface Leaf {
  readonly ranking: Ranking;
  readonly zone: number;
  /** Position in `Layout.groups`. */
  readonly group: number;
  readonly size: number;
}

export interface Layout {
  readonly leaves: readonly Leaf[];
  /** All cells in one ranking, if there are many leaves. One long walk is then faster than many short ones. */
  readonly whole: Ranking | undefined;
  /** The leaf for each cell position, or -1 if the rules exclude the cell. */
  readonly leafOf: Int32Array;
  /** The values of the label, with '' for cells without it. */
  readonly groups: readonly string[];
  readonly spreadBy: string | undefined;
  /** Applies the placements made since the last call. */
  sync(): void;
}

export interface Layouts {
  /** Work with equal rules gets the same layout. LRPs and tasks have separate ones, because their scores differ. */
  of(work: Work): Layout;
}

export type BaseOf = (position: number) => number;

export function createLayouts(pool: Pool, baseOf: Readonly<Record<Work['kind'], BaseOf>>): Layouts {
  const byKey = new Map<string, Layout>();
  const byRules = { lrp: new Map<PlacementRules, Layout>(), task: new Map<PlacementRules, Layout>() };
  return {
    of(work) {
      const known = byRules[work.kind].get(work.rules);
      if (known !== undefined) return known;
      const key = classKey(work);
      let layout = byKey.get(key);
      if (layout === undefined) {
        layout = createLayout(pool, work, baseOf[work.kind]);
        byKey.set(key, layout);
      }
      byRules[work.kind].set(work.rules, layout);
      return layout;
    },
  };
}

/** Work with equal keys may use the same cells in the same groups. */
export function classKey(work: Work): string {
  const { rules } = work;
  const kind = work.kind === 'task' && work.rootNeeds ? `task ${work.rootNeeds.join()}` : work.kind;
  const { os, arch, tags, runtime, volumeDrivers, spreadBy } = rules;
  if (isPlain(rules)) return kind;

  const sets = [tags, volumeDrivers].map((words) => (words.length > 1 ? words.toSorted() : words));
  return JSON.stringify([
    kind,
    os,
    arch,
    ...sets,
    runtime,
    rules.constraints,
    kind === 'lrp' ? spreadBy : '',
  ]);
}

/** Whether the workload has no placement rules, which is the common case. */
function isPlain({ os, arch, tags, runtime, volumeDrivers, spreadBy, constraints }: PlacementRules): boolean {
  return (
    tags.length === 0 &&
    volumeDrivers.length === 0 &&
    (os ?? arch ?? runtime ?? spreadBy ?? constraints) === undefined
  );
}

function createLayout(pool: Pool, work: Work, baseOf: BaseOf): Layout {
  // Tasks are not spread over zones or labels. Only the number of tasks on a cell counts.
  const spreadBy = work.kind === 'lrp' ? work.rules.spreadBy : undefined;
  const filters = fixedFilters.filter((filter) => filter.applies(work));
  const groups: string[] = [];
  const members = new Map<string, { zone: number; group: number; positions: number[] }>();
  for (let position = 0; position < pool.size; position++) {
    const seat = pool.seats[position] as (typeof pool.seats)[number];
    if (!filters.every((filter) => filter.passes(seat, work))) continue;
    const value = spreadBy === undefined ? '' : (seat.cell.labels[spreadBy] ?? '');
    let group = groups.indexOf(value);
    if (group < 0) group = groups.push(value) - 1;
    const zone = work.kind === 'lrp' ? at(pool.zoneOf, position) : 0;
    const key = `${zone}/${group}`;
    const member = members.get(key) ?? { zone, group, positions: [] };
    members.set(key, member);
    member.positions.push(position);
  }

  const base = new Float64Array(pool.size);
  const leafOf = new Int32Array(pool.size).fill(-1);
  const leaves = [...members.values()].map(({ zone, group, positions }, leaf): Leaf => {
    for (const position of positions) {
      base[position] = baseOf(position);
      leafOf[position] = leaf;
    }
    return { ranking: createRanking(pool, positions, base), zone, group, size: positions.length };
  });
  const all = [...members.values()].flatMap(({ positions }) => positions);
  const whole = leaves.length > fewLeaves ? createRanking(pool, all, base.slice()) : undefined;
  const layout = { leaves, whole, leafOf, groups, spreadBy };
  return { ...layout, sync: syncOf(pool, layout, baseOf) };
}

/** With more leaves than this, one walk over all cells is faster. */
export const fewLeaves = 8;

function syncOf(pool: Pool, layout: Omit<Layout, 'sync'>, baseOf: BaseOf): () => void {
  const { leaves, whole, leafOf } = layout;
  let seen = pool.moves.length;
  return () => {
    for (; seen < pool.moves.length; seen++) {
      const position = pool.moves[seen] as number;
      const leaf = leaves[at(leafOf, position)];
      if (leaf === undefined) continue;
      const base = baseOf(position);
      leaf.ranking.move(position, base);
      whole?.move(position, base);
    }
  };
}
