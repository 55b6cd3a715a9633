/** Diego's scoring of a cell for a workload. The lowest score wins. */
import type { Resources } from '../../../model/resources.ts';

export interface ScoreWeights {
  /** Penalty per starting container. 0.25 is equivalent to the cell being 25 percentage points fuller. */
  readonly starting: number;
  /** Penalty per instance of the same LRP on the cell, or per task when placing a task. Outweighs everything else. */
  readonly locality: number;
  /** Multiplied by the cell's position in its zone, by name. If positive, the first cells fill up first. */
  readonly binPack: number;
}

/** Diego's own defaults. */
export const diegoWeights: ScoreWeights = { starting: 0.25, locality: 1_000, binPack: 0 };

/** Returns the utilisation that one unit of each resource adds to a cell. */
export function fillPerUnit(capacity: Resources): Resources {
  return {
    memoryMb: perUnit(capacity.memoryMb),
    diskMb: perUnit(capacity.diskMb),
    containers: perUnit(capacity.containers),
  };
}

/** One unit's share of the capacity, divided among the three resources. A capacity of 0 is treated as 1. */
function perUnit(capacity: number): number {
  return 1 / (3 * Math.max(capacity, 1));
}

/** The mean fraction of memory, disk and container slots that an amount uses. The results are additive. */
export function fill(amount: Resources, unit: Resources): number {
  return amount.memoryMb * unit.memoryMb + amount.diskMb * unit.diskMb + amount.containers * unit.containers;
}
