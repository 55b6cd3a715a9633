/**
 * The port to the store: a map from text keys to text values, with revisions. Callers read it, watch it from a revision
 * on, and write with comparisons. The adapters are `etcd/` and `memory/`.
 */
import type { Change, Fence, Mutation, Snapshot, StoredRecord } from './core/records.ts';

// Backups read the whole store at one revision, in pages.

export interface PagedRecord {
  readonly key: string;
  readonly value: string;
  readonly leased: boolean;
}

export interface RecordPage {
  /** The same for every page. */
  readonly revision: number;
  readonly records: readonly PagedRecord[];
}

/**
 * Returns at least one page, sorted by key. A page is read only when the caller asks for it, so a slow caller slows the
 * reading down. Throws `Unavailable` without a majority of the servers, and when the store has deleted the revision
 * meanwhile, which takes minutes.
 */
export type ReadPages = (options: { readonly signal: AbortSignal }) => AsyncIterable<RecordPage>;

export type { Change, Comparison, Fence, Mutation, Put, Snapshot, StoredRecord } from './core/records.ts';

/** Gets a snapshot, then every later change, in order and without a gap. */
export interface BbsObserver {
  /**
   * The whole content at one revision. It comes again, instead of changes, when the store no longer has the changes
   * since the last one.
   */
  onSnapshot(snapshot: Snapshot): void;
  /** All changes of one or more transactions. A transaction is never split over two calls. */
  onChanges(changes: readonly Change[], revision: number): void;
  /** The connection is lost (with the reason) or back (undefined). While it is lost, the observer's copy may be old. */
  onStale(reason: string | undefined): void;
}

export type MutationOutcome =
  | { readonly committed: true; readonly revision: number }
  /** A comparison failed, and nothing of this mutation was written. */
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
 * Every call throws SkepError `Unavailable` when no majority of the servers answers within the deadline. A commit that
 * throws may have been written or not. When the signal aborts, calls reject with its reason.
 */
export interface Bbs {
  /** Feeds the observer until the signal aborts, then resolves. It reconnects and resumes by itself. */
  follow(observer: BbsObserver, options: CallOptions): Promise<void>;
  /** Reads some keys. The result shows every write that was committed before the call. */
  read(keys: readonly string[], options: ReadOptions): Promise<ReadResult>;
  /** Reads all keys with a prefix, sorted by key. The result shows every write that was committed before the call. */
  list(prefix: string, options: CallOptions): Promise<Snapshot>;
  /**
   * Commits each mutation by itself, many in one transaction. With a fence, it throws `Fenced` when the fence no longer
   * holds: some of the mutations may have been committed before that moment, none after it. A put under a lease that
   * has ended throws `ResourceNotFound`. A put that is too large for the store throws `TooLarge`.
   */
  commit(
    mutations: readonly Mutation[],
    options: CallOptions & { readonly fence?: Fence },
  ): Promise<readonly MutationOutcome[]>;
  /** Deletes every key in [from, to) without reading them. */
  deleteRange(from: string, to: string, options: CallOptions & { readonly fence?: Fence }): Promise<void>;
  /** Creates a lease of `ttlMs`. When it ends, the store deletes the keys that were put under it. */
  grantLease(ttlMs: number, options: CallOptions): Promise<string>;
  /** Extends a lease by its full length. False when it has ended. */
  keepAlive(leaseId: string, options: CallOptions): Promise<boolean>;
  /** The time since a lease was last extended, rounded down to whole seconds. 0 when the lease has ended. */
  leaseAgeMs(leaseId: string, options: CallOptions): Promise<number>;
  /** Ends a lease now. This is no error when it has already ended. */
  revokeLease(leaseId: string, options: CallOptions): Promise<void>;
}

export interface ReadOptions extends CallOptions {
  /** Throws at once when the store has no leader or cannot be reached, instead of trying for some seconds. */
  readonly isImpatient?: boolean;
}
