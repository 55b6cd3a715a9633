/**
 * Turns a cell's report into a conditional write. If a record has changed in the meantime, rereads it and decides
 * again.
 */

import type { Clock } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import type { CellPresence } from '../model/cell.ts';
import type { CellId } from '../model/ids.ts';
import type { Bbs, Mutation, Put, StoredRecord } from '../store/bbs.ts';
import { type Decoded, decode, type RecordValue } from '../store/core/codec.ts';
import type { Key } from '../store/core/keys.ts';
import type { Versioned } from '../store/core/versioned.ts';
import type { Replica } from '../store/replica.ts';
import type { Asking } from './ask-cell.ts';
import type { CommitQueue } from './cell-commits.ts';
import type { CellEvents, CellLine } from './cell-events.ts';
import type { Vault } from './vault.ts';

/** The context for handling one cell's requests. */
export interface CellContext {
  /** The cell that is connected. It may report only about itself. */
  readonly cellId: CellId;
  readonly replica: Replica;
  readonly bbs: Bbs;
  readonly vault: Vault;
  readonly commits: CommitQueue;
  readonly events: CellEvents;
  /** For querying other cells. */
  readonly dispatcher: Asking['dispatcher'];
  /** Receives the presence of the cell before it is written. */
  readonly onPresence?: ((presence: CellPresence) => void) | undefined;
  /** In-flight instance reports, keyed by their text. */
  readonly reports: Map<string, Promise<void>>;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** A record as read from the store, or 'corrupt' if it exists but cannot be decoded. */
export type Slot<T> = Versioned<T> | 'corrupt' | undefined;

export type Decision =
  | { readonly kind: 'write'; readonly mutation: Mutation }
  /** The store already has what was reported. */
  | { readonly kind: 'nothing' }
  | { readonly kind: 'refuse'; readonly error: SkepError };

export interface Report<R> {
  /** The report's subject, for error messages. */
  readonly subject: string;
  /** The records from this server's replica, which may be stale. */
  cached(): R;
  /** The same records from a quorum read. */
  fresh(): Promise<R>;
  decide(records: R): Decision;
  /** Whether the replica is enough to decide on 'nothing'. */
  readonly trustsCache: boolean;
}

const maxFreshTries = 5;

/**
 * Handles one report. The first attempt uses the replica, because the write is conditional anyway. A report is only
 * rejected after a fresh read. Throws the rejection, or `ResourceConflict` if the record keeps changing.
 */
export async function settleReport<R>(context: CellContext, report: Report<R>): Promise<void> {
  for (let tries = 0; tries <= maxFreshTries; tries++) {
    const isCached = tries === 0;
    const decision = report.decide(isCached ? report.cached() : await report.fresh());
    if (decision.kind === 'write') {
      const outcome = await context.commits.commit(decision.mutation);
      if (outcome.committed) return;
    } else if (decision.kind === 'refuse') {
      if (!isCached) throw decision.error;
    } else if (!isCached || report.trustsCache) {
      return;
    }
  }
  const message = `${report.subject} changed ${maxFreshTries} times while applying the report from host ${context.cellId}`;
  throw new SkepError('ResourceConflict', message, { hint: 'retry the status report' });
}

/** A stored record, or 'corrupt' when it cannot be read. */
export function slotOf<K extends Key['kind']>(
  kind: K,
  record: StoredRecord | undefined,
): Slot<RecordValue<K>> {
  if (record === undefined) return undefined;
  const decoded: Decoded<K> = decode(kind, record.value);
  return decoded.ok ? { key: record.key, revision: record.revision, value: decoded.value } : 'corrupt';
}

/** Rejects a report about an unreadable record. The cell retries later and leaves its container alone. */
export function corruptRefusal(subject: string): Decision {
  const message = `the stored record for ${subject} cannot be read`;
  const hint =
    "run 'skep status' to find the record's etcd key. The container is left unchanged until the record is repaired";
  return { kind: 'refuse', error: new SkepError('Unavailable', message, { hint }) };
}

/** An event to commit with the write that it describes. Empty if that kind of event is being rate-limited. */
export function eventPuts(context: CellContext, line: CellLine): Put[] {
  const requestId = context.replica.state.requests.behind(line, context.clock.now());
  return context.events.puts(context.cellId, requestId === undefined ? line : { ...line, requestId });
}
