/**
 * Counts an LRP's instances by state and finds the worst one. Small LRPs are counted on demand. Large ones are cached
 * and updated incrementally.
 */

import { instanceListState } from '../../model/display-state.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import {
  type InstanceProblem,
  instanceProblemOf,
  instanceProblems,
  isPast,
  serves,
} from '../../model/instance-problem.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import type { ActualSlots } from '../../store/core/versioned.ts';
import type { LrpSituation } from '../../wording/workloads/row-health.ts';
import { valuesOf } from './source.ts';

/** Counts are cached for LRPs with more instances than this. */
const keptAbove = 100;

/** Instance counts by the states in view-columns.ts. */
export interface LrpCounts {
  ready: number;
  notReady: number;
  claimed: number;
  /** All unassigned instances. `unplaced` counts those that could not be scheduled. */
  unclaimed: number;
  unplaced: number;
  crashed: number;
  completed: number;
  suspect: number;
  evacuating: number;
  stopping: number;
}

export function noCounts(): LrpCounts {
  return {
    ready: 0,
    notReady: 0,
    claimed: 0,
    unclaimed: 0,
    unplaced: 0,
    crashed: 0,
    completed: 0,
    suspect: 0,
    evacuating: 0,
    stopping: 0,
  };
}

const fields: Readonly<Record<string, readonly (keyof LrpCounts)[]>> = {
  RUNNING: ['ready'],
  'NOT READY': ['notReady'],
  CLAIMED: ['claimed'],
  UNCLAIMED: ['unclaimed'],
  UNPLACED: ['unclaimed', 'unplaced'],
  CRASHED: ['crashed'],
  COMPLETED: ['completed'],
  SUSPECT: ['suspect'],
  EVACUATING: ['evacuating'],
  STOPPING: ['stopping'],
};

/** One index's contribution to the counts. */
interface Seen {
  readonly states: readonly string[];
  readonly crashes: number;
  readonly serves: boolean;
  readonly trouble: InstanceProblem | undefined;
}

/** Shared by all healthy indexes, which are the majority. */
const healthy: Seen = { states: ['RUNNING'], crashes: 0, serves: true, trouble: undefined };

function see(slots: ActualSlots): Seen {
  const records = valuesOf(slots);
  const states = recordsOf(slots).map(instanceListState);
  const trouble = instanceProblemOf(records);
  const { ordinary, suspect, evacuating } = records;
  const crashes = (ordinary ?? suspect ?? evacuating)?.crashCount ?? 0;
  if (trouble === undefined && states.length === 1 && states[0] === 'RUNNING') return healthy;
  return { states, crashes, serves: serves(records), trouble };
}

export class LrpTally {
  readonly counts = noCounts();
  /** The crash counts of all instances together. */
  crashes = 0;
  /** Number of indexes that are serving. */
  serving = 0;
  records = 0;
  /** Indexes by problem, oldest first. Allocated lazily, since most LRPs have none. */
  #troubled: Map<InstanceProblem, Set<number>> | undefined;

  /** Replaces an index's contribution to the counts. */
  recount(index: number, before: Seen | undefined, now: Seen | undefined): void {
    if (before !== undefined) this.#count(before, -1);
    if (now !== undefined) this.#count(now, 1);
    if (before?.trouble === now?.trouble) return;
    if (before?.trouble !== undefined) this.#troubled?.get(before.trouble)?.delete(index);
    if (now?.trouble === undefined) return;
    this.#troubled ??= new Map();
    const indexes = this.#troubled.get(now.trouble);
    if (indexes === undefined) this.#troubled.set(now.trouble, new Set([index]));
    else indexes.add(index);
  }

  /**
   * Returns the index with the most serious problem.
   * @param held all of the LRP's records
   */
  worst(held: ReadonlyMap<number, ActualSlots> | undefined, now: Millis): LrpSituation['worst'] {
    if (this.#troubled === undefined) return undefined;
    for (const trouble of instanceProblems) {
      const indexes = this.#troubled.get(trouble) ?? [];
      for (const index of indexes) {
        const records = valuesOf(held?.get(index));
        const isOver = isPast(trouble, records.ordinary?.since ?? now, now);
        if (!isOver) return { trouble, index, count: this.#troubled.get(trouble)?.size ?? 0, records };
        this.#troubled.get(trouble)?.delete(index);
      }
    }
    return undefined;
  }

  #count({ states, crashes, serves: isServing }: Seen, sign: 1 | -1): void {
    for (const state of states) for (const field of fields[state] ?? []) this.counts[field] += sign;
    this.crashes += sign * crashes;
    this.serving += isServing ? sign : 0;
    this.records += sign * states.length;
  }
}

interface Kept {
  readonly tally: LrpTally;
  readonly seen: Map<number, Seen>;
}

export class LrpCounter {
  readonly #kept = new Map<ProcessGuid, Kept>();

  /** Must be called for every change before the counts are read. */
  touch(touched: Touched, state: ClusterState): void {
    if (touched.all) return this.forget();
    if (this.#kept.size === 0) return;
    for (const [guid, indexes] of touched.lrps) {
      const kept = this.#kept.get(guid);
      if (kept === undefined) continue;
      const held = state.actual.get(guid);
      if (held === undefined) this.#kept.delete(guid);
      else for (const index of indexes) recount(kept, index, held.get(index));
    }
  }

  /** Drops the cached counts. Call it when changes are no longer tracked. */
  forget(): void {
    this.#kept.clear();
  }

  of(state: ClusterState, guid: ProcessGuid): LrpTally {
    const held = state.actual.get(guid);
    const known = held && this.#kept.get(guid);
    if (known !== undefined) return known.tally;
    const tally = new LrpTally();
    if (held === undefined) return tally;
    if (held.size > keptAbove) return this.#keep(guid, held);
    for (const [index, slots] of held) tally.recount(index, undefined, see(slots));
    return tally;
  }

  #keep(guid: ProcessGuid, held: ReadonlyMap<number, ActualSlots>): LrpTally {
    const kept: Kept = { tally: new LrpTally(), seen: new Map() };
    for (const [index, slots] of held) recount(kept, index, slots);
    this.#kept.set(guid, kept);
    return kept.tally;
  }
}

function recount({ tally, seen }: Kept, index: number, slots: ActualSlots | undefined): void {
  const now = slots && see(slots);
  tally.recount(index, seen.get(index), now);
  if (now === undefined) seen.delete(index);
  else seen.set(index, now);
}
