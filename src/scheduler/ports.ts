/**
 * What the brain needs from outside: which cells the leader hears, how far their rules are, and observers for what it
 * decides.
 */
import type { Placement, Unplaced } from '../model/auction.ts';
import type { CellId, Millis } from '../model/ids.ts';
import type { Decision } from './core/decision.ts';

export interface CellContactSource {
  /**
   * The cells among `present` that this server does not hear. A host that has just died is still present for some
   * seconds, and should get no new work. The answer takes up to half a second. It does not say that a cell is lost.
   * Throws the reason of the signal.
   */
  unheard(present: Iterable<CellId>, options: { readonly signal: AbortSignal }): Promise<ReadonlySet<CellId>>;
}

/** How far the hosts follow the list of services. */
export interface RouteWatch {
  /**
   * The newest revision of the store that the rules of all hosts follow. Infinity: no host has service addresses. It
   * may fall, because a cell joins or a server starts. A cell that confirms nothing for 10 s holds up nobody.
   */
  inForce(): number;
  /** Calls the listener when `inForce` may have changed. Returns a function that ends this. */
  onChange(listener: () => void): () => void;
}

/** What one pass did, and how much it looked at. */
export interface PassSummary {
  readonly at: Millis;
  readonly raftTerm: number;
  /** The number of the pass in this term, from 1. */
  readonly number: number;
  /** `failed`: the store did not answer, so the next pass looks at everything. `fenced`: another server leads. */
  readonly outcome: 'done' | 'failed' | 'fenced';
  readonly sweep: boolean;
  /** It looked at everything, not only at changes. */
  readonly full: boolean;
  /** How many LRPs and tasks it looked at. */
  readonly looked: number;
  readonly durationMs: Millis;
  /** How many decisions were written. `conflicts`: how many were not, because a record had changed. */
  readonly decisions: number;
  readonly conflicts: number;
  readonly placed: number;
  /** Instances and tasks without a place after the pass. */
  readonly waiting: number;
  readonly cells: number;
}

export interface BrainObserver {
  /** For how many placements the next auction must give reasons. 0 costs nothing. */
  readonly explainMax: number;
  /** `committed` were written. The brain decides the others again. */
  decided(decided: readonly Decision[], committed: readonly Decision[]): void;
  /** Claims that were written. `conflicts`: how many were not, because a record had changed. */
  placed(placements: readonly Placement[], conflicts: number): void;
  /** All work without a place, whether it was reported before or not. */
  refused(unplaced: readonly Unplaced[]): void;
  /** A pass has ended. All calls since the last one belong to it. */
  passed(summary: PassSummary): void;
}
