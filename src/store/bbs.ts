/**
 * The store's interface, named after Diego's bulletin board system: a versioned key-value store with watches, leases and
 * compare-and-swap writes. `etcd/` implements it, and test/kit/store/memory has a fake.
 */

import type { BackupRecord } from './core/backup-format.ts';
import type { Change, Fence, Mutation, Snapshot, StoredRecord } from './core/records.ts';

// Backups read the whole store at one revision, in pages.

export interface RecordPage {
  /** The store revision, which is the same for every page. */
  readonly revision: number;
  readonly records: readonly BackupRecord[];
}

/**
 * Yields at least one page, sorted by key and read on demand. Throws `Unavailable` without quorum, or if the revision is
 * compacted during a read that takes minutes.
 */
export type ReadPages = (options: { readonly signal: AbortSignal }) => AsyncIterable<RecordPage>;

export type { Change, Comparison, Fence, Mutation, Put, Snapshot, StoredRecord } from './core/records.ts';

/** Gets a snapshot, then every later change, in order and without a gap. */
export interface BbsObserver {
  /**
   * The full contents at one revision. Sent again if the changes that the observer missed have been compacted.
   */
  onSnapshot(snapshot: Snapshot): void;
  /** All changes of one or more transactions. A transaction is never split over two calls. */
  onChanges(changes: readonly Change[], revision: number): void;
  /** Called with a reason when the connection drops and the copy may be stale, and with undefined when it is back. */
  onStale(reason: string | undefined): void;
}

export type MutationOutcome =
  | { readonly committed: true; readonly revision: number }
  /** A comparison failed, so the mutation was not applied. */
  | { readonly committed: false };

export interface ReadResult {
  readonly revision: number;
  /** In the order of the requested keys. */
  readonly records: readonly (StoredRecord | undefined)[];
}

export interface CallOptions {
  readonly signal: AbortSignal;
}

/**
 * Every call throws SkepError `Unavailable` if it cannot reach a quorum before the deadline. A commit that
 * throws may still have been applied. When the signal aborts, calls reject with its reason.
 */
export interface Bbs {
  /** Feeds the observer until the signal aborts, then resolves. It reconnects and resumes automatically. */
  follow(observer: BbsObserver, options: CallOptions): Promise<void>;
  /** Reads some keys. The result includes every write that was committed before the call. */
  read(keys: readonly string[], options: ReadOptions): Promise<ReadResult>;
  /** Reads all keys with a prefix, sorted by key. The result includes every write that was committed before the call. */
  list(prefix: string, options: CallOptions): Promise<Snapshot>;
  /**
   * Commits independent mutations, batched into transactions. With a fence, it throws `Fenced` when the fence no longer
   * holds: some of the mutations may have been committed before that moment, none after it. A put under a lease that
   * has expired throws `ResourceNotFound`. A put that is too large for the store throws `TooLarge`.
   */
  commit(
    mutations: readonly Mutation[],
    options: CallOptions & { readonly fence?: Fence },
  ): Promise<readonly MutationOutcome[]>;
  /** Deletes every key in [from, to) without reading them. */
  deleteRange(from: string, to: string, options: CallOptions & { readonly fence?: Fence }): Promise<void>;
  /** Creates a lease of `ttlMs`. When it expires, the store deletes the keys that were put under it. */
  grantLease(ttlMs: number, options: CallOptions): Promise<string>;
  /** Extends a lease by its full length. False when it has expired. */
  keepAlive(leaseId: string, options: CallOptions): Promise<boolean>;
  /** The time since a lease was last extended, rounded down to whole seconds. 0 when the lease has expired. */
  leaseAgeMs(leaseId: string, options: CallOptions): Promise<number>;
  /** Revokes a lease. Does nothing if it has already expired. */
  revokeLease(leaseId: string, options: CallOptions): Promise<void>;
}

export interface ReadOptions extends CallOptions {
  /** Fails immediately when the store has no leader or cannot be reached, instead of retrying for a few seconds. */
  readonly isImpatient?: boolean;
}
