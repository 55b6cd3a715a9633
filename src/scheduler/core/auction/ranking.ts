/**
 * Cells sorted by their base score, which is the score without the part that depends on the work. So the best cell is
 * found near the beginning.
 *
 * The search may stop early: the work adds at least `least` to every score. Once base plus `least` reaches the best
 * score, no later cell can win.
 */
import type { Resources } from '../../../model/resources.ts';
import { added, at, fits, type Pool } from './pool.ts';
import { fill } from './scoring.ts';
import { sortedPositions } from './sorted-positions.ts';

/** The best cell so far. */
export interface Best {
  position: number;
  score: number;
}

/** How many instances of one LRP each cell has, and how much one of them adds to the score. */
export interface Locality {
  readonly weight: number;
  /** Instance counts by cell position, if there are any. */
  readonly counts: ReadonlyMap<number, number> | undefined;
  /** A lower bound on the count of any cell in this ranking. */
  readonly leastCount: number;
}

/** Whether the workload may use a cell. Undefined allows all cells. */
export type Allows = ((position: number) => boolean) | undefined;

export interface Ranking {
  /** Updates `best` if this ranking has a better cell with enough capacity. */
  improve(best: Best, need: Resources, locality: Locality, allows?: Allows): void;
  /** Re-sorts a cell after its base score has changed. */
  move(position: number, newBase: number): void;
}

/**
 * @param positions the cells of the ranking
 *
 * @param base the base score by position. Rankings without a common cell may share it
 */
export function createRanking(pool: Pool, positions: readonly number[], base: Float64Array): Ranking {
  // Exclude cells without a free slot. A cell full of small containers keeps a low score, so every search would visit
  // it.
  const hasSlot = (position: number): boolean => at(pool.freeContainers, position) > 0;
  const full = new Set(positions.filter((position) => !hasSlot(position)));
  const order = sortedPositions(base, positions.filter(hasSlot));
  const leastUnit = smallestUnits(pool, positions);
  /** Requests that fit no cell here. Capacity only shrinks, so they need not be retried. */
  const noRoomFor = new Set<string>();

  return {
    improve(best, need, locality, allows) {
      if (noRoomFor.size > 0 && noRoomFor.has(needKey(need))) return;
      const least = fill(need, leastUnit) + locality.weight * locality.leastCount;
      let anyRoom = false;
      for (const chunk of order.chunks) {
        for (const position of chunk) {
          const lower = at(base, position) + least;
          // Cells with an equal base are sorted by position, so a later one cannot win a tie.
          if (lower > best.score || (lower === best.score && position > best.position)) return;
          if (!fits(pool, position, need)) continue;

          anyRoom = true;
          if (allows !== undefined && !allows(position)) continue;
          const same = locality.counts?.get(position) ?? 0;
          const score = at(base, position) + (added(pool, position, need) + locality.weight * same);
          if (score < best.score || (score === best.score && position < best.position)) {
            best.score = score;
            best.position = position;
          }
        }
      }
      if (!anyRoom) noRoomFor.add(needKey(need));
    },

    move(position, newBase) {
      if (full.has(position) || (at(base, position) === newBase && hasSlot(position))) return;
      order.remove(position);
      base[position] = newBase;
      if (hasSlot(position)) order.insert(position);
      else full.add(position);
    },
  };
}

export const needKey = (need: Resources): string => `${need.memoryMb}/${need.diskMb}/${need.containers}`;

function smallestUnits(pool: Pool, positions: readonly number[]): Resources {
  const least = { memoryMb: Infinity, diskMb: Infinity, containers: Infinity };
  for (const position of positions) {
    const unit = pool.units[position] as Resources;
    least.memoryMb = Math.min(least.memoryMb, unit.memoryMb);
    least.diskMb = Math.min(least.diskMb, unit.diskMb);
    least.containers = Math.min(least.containers, unit.containers);
  }
  return least;
}
