/**
 * This server's copy of the cluster's state in memory, which a watch keeps current. The API, the brain and the
 * dispatcher read it. A caller that has written something waits for the revision of its write.
 */
import type { Mutation } from './core/records.ts';
import type { ClusterState, Touched } from './core/state.ts';

export type ReplicaListener = (touched: Touched, state: ClusterState) => void;

export interface Replica {
  readonly state: ClusterState;
  /**
   * Undefined until the first snapshot. Then empty if the replica is at most a second behind, or else why it may be
   * stale. Await `untilCurrent` before reading the state, and check this when responding.
   */
  readonly staleReason: string | undefined;
  /**
   * Resolves when the replica is current, after about a second if it stays stale, or immediately if it has been stale
   * for longer. Await it before responding, so that a brief process pause is not reported as a fault.
   */
  untilCurrent(): Promise<void>;
  /**
   * Calls the listener after every batch of changes, in order. The listener must not throw. Returns an unsubscribe
   * function.
   */
  subscribe(listener: ReplicaListener): () => void;
  /** Resolves when the copy has reached `revision` (0: the first snapshot). Throws `Unavailable` after `deadlineMs`. */
  waitFor(revision: number, deadlineMs: number, signal: AbortSignal): Promise<void>;
  /** Caches values that this process is about to write, to avoid parsing them when the watch delivers them. */
  expect(mutations: readonly Mutation[]): void;
  /** Follows the store until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}
