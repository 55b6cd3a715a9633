/** The data types of the store's port (store/bbs.ts). */

/** A raw record from the store. */
export interface StoredRecord {
  readonly key: string;
  readonly value: string;
  /** The revision of the store at the last write to this key. */
  readonly revision: number;
}

/** A change of one key: its new record, or none when it was deleted or its lease ended. */
export interface Change {
  readonly key: string;
  readonly record: StoredRecord | undefined;
}

export interface Snapshot {
  readonly revision: number;
  readonly records: readonly StoredRecord[];
}

/** `key` must have this revision. 0 means that it must not exist. */
export interface Comparison {
  readonly key: string;
  readonly revision: number;
}

export interface Put {
  readonly key: string;
  readonly value: string;
  readonly leaseId?: string | undefined;
  /** The parsed content of `value`, so that the writer recognises it when it comes back. It is never stored. */
  readonly decoded?: unknown;
}

/** Changes that are written together or not at all. Each key appears at most once in puts and deletes. */
export interface Mutation {
  readonly compare: readonly Comparison[];
  readonly puts: readonly Put[];
  readonly deletes?: readonly string[] | undefined;
}

/** Proves leadership: the leader's key must still have the revision at which this leader wrote it. */
export type Fence = Comparison;
