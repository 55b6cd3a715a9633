/** Breaks down a cell's score for one workload, using the auction's own functions. */
import type { ScoredCell, Work } from '../../../model/auction.ts';
import type { Layout } from './layout.ts';
import { added, at, type Pool } from './pool.ts';
import type { ScoreWeights } from './scoring.ts';
import type { ProcessSpread } from './spread.ts';

// The workload-independent part of a cell's score.

type BaseOf = (position: number) => number;

export function lrpBase(pool: Pool, weights: ScoreWeights): BaseOf {
  return (position) =>
    at(pool.fill, position) +
    weights.starting * at(pool.starting, position) +
    weights.binPack * at(pool.placeInZone, position);
}

export function taskBase(pool: Pool, weights: ScoreWeights): BaseOf {
  return (position) =>
    at(pool.fill, position) +
    weights.starting * at(pool.starting, position) +
    weights.locality * at(pool.tasks, position);
}

interface ScoreContext {
  readonly pool: Pool;
  /** The workload's layout, which must include the cell. */
  readonly layout: Layout;
  /** Where the other instances of the LRP are. Undefined for a task. */
  readonly spread: ProcessSpread | undefined;
  readonly weights: ScoreWeights;
}

/** @param position an eligible cell */
export function scoredCell(context: ScoreContext, work: Work, position: number): ScoredCell {
  const { pool, layout, spread, weights } = context;
  const { cellId, zone } = pool.cells[position] as Pool['cells'][number];
  const leaf = layout.leaves[at(layout.leafOf, position)];
  const group = leaf?.group ?? -1;
  const inLabel = spread?.layouts?.get(layout)?.inGroup[group] ?? 0;
  const same = work.kind === 'task' ? at(pool.tasks, position) : (spread?.onCell.get(position) ?? 0);
  const terms = {
    fill: at(pool.fill, position) + added(pool, position, work.resources),
    starting: weights.starting * at(pool.starting, position),
    locality: weights.locality * same,
    // Bin packing does not apply to tasks.
    binPack: work.kind === 'task' ? 0 : weights.binPack * at(pool.placeInZone, position),
  };

  return {
    cellId,
    zone,
    ...(layout.spreadBy === undefined ? {} : { label: layout.groups[group] ?? '', inLabel }),
    inZone: spread?.inZone[at(pool.zoneOf, position)] ?? 0,
    terms,
    score: terms.fill + terms.starting + terms.locality + terms.binPack,
  };
}
