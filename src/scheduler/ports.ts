/** The brain's external interfaces: cell reachability, routing progress and decision observers. */
import type { Placement, Unplaced } from '../model/auction.ts';
import type { CellId, Millis } from '../model/ids.ts';
import type { Decision } from './core/decision.ts';

export interface CellContactSource {
  /**
   * Returns the cells in `present` that are not responding, which does not mean that they are lost. A dead host stays
   * registered for a few seconds and should get no new work. Takes up to half a second, and throws the signal's reason
   * if aborted.
   */
  unheard(present: Iterable<CellId>, options: { readonly signal: AbortSignal }): Promise<ReadonlySet<CellId>>;
}

/** Tracks which service changes the hosts have applied. */
export interface RouteWatch {
  /**
   * The latest store revision that all hosts' routing rules reflect, or Infinity if no host has service addresses. It
   * can decrease when a cell joins or a server starts. Cells that confirm nothing for 10 s are ignored.
   */
  inForce(): number;
  /** Calls the listener when `inForce` may have changed. Returns an unsubscribe function. */
  onChange(listener: () => void): () => void;
}

/** The scope and results of one pass. */
export interface PassSummary {
  readonly at: Millis;
  readonly raftTerm: number;
  /** The number of the pass in this term, from 1. */
  readonly number: number;
  /** `failed`: the store did not respond, so the next pass is a full one. `fenced`: another server is the leader. */
  readonly outcome: 'done' | 'failed' | 'fenced';
  readonly sweep: boolean;
  /** Whether it checked everything instead of only changes. */
  readonly full: boolean;
  /** Number of LRPs and tasks checked. */
  readonly looked: number;
  readonly durationMs: Millis;
  /** How many decisions were written. `conflicts`: how many were not, because a record had changed. */
  readonly decisions: number;
  readonly conflicts: number;
  readonly placed: number;
  /** Instances and tasks still unplaced after the pass. */
  readonly waiting: number;
  readonly cells: number;
}

export interface BrainObserver {
  /** How many placements the next auction must explain. 0 has no overhead. */
  readonly explainMax: number;
  /** `committed` is the subset that was written. The brain retries the rest. */
  decided(decided: readonly Decision[], committed: readonly Decision[]): void;
  /** Claims that were written. `conflicts`: how many were not, because a record had changed. */
  placed(placements: readonly Placement[], conflicts: number): void;
  /** Called with all unplaced workloads, including those reported before. */
  refused(unplaced: readonly Unplaced[]): void;
  /** Called at the end of a pass. All calls since the previous one belong to that pass. */
  passed(summary: PassSummary): void;
}
