/**
 * Reads records from etcd. Large reads are paginated at the first page's revision. The request size is halved if a
 * response exceeds the 16 MiB message limit, or etcd allows fewer keys per transaction.
 */
import { defaults } from '../../model/defaults.ts';
import type { ReadResult } from '../bbs.ts';
import { StoreFailure } from '../core/failure.ts';
import type { Snapshot, StoredRecord } from '../core/records.ts';
import type { CallPolicy, EtcdConnections } from './etcd-connections.ts';
import {
  decodeRange,
  encodeKeys,
  encodeRange,
  type KeysQuestion,
  prefixEnd,
  type RangeAnswer,
  type RangeQuestion,
} from './range-wire.ts';
import { decodeTxn, type TxnAnswer } from './txn-wire.ts';

/** How many times a listing restarts after its revision is compacted. */
const maxRestarts = 5;

const rangeMethod = { path: '/etcdserverpb.KV/Range', encode: encodeRange, decode: decodeRange };
const keysMethod = { path: '/etcdserverpb.KV/Txn', encode: encodeKeys, decode: decodeTxn };

export class EtcdReader {
  readonly #connections: EtcdConnections;
  /** Reduced if etcd allows fewer operations per transaction, as an external etcd may. */
  #maxKeys: number = defaults.pageSize;

  constructor(connections: EtcdConnections) {
    this.#connections = connections;
  }

  /** Reads some keys, all at one revision. */
  async read(keys: readonly string[], signal: AbortSignal, isImpatient = false): Promise<ReadResult> {
    const records: (StoredRecord | undefined)[] = [];
    let revision = 0;
    let limit = this.#maxKeys;
    do {
      const part = keys.slice(records.length, records.length + limit);
      const answer = await this.#unlessTooLarge(part.length, () =>
        this.#readKeys({ keys: part, revision }, signal, isImpatient),
      );
      if (answer instanceof StoreFailure) {
        limit = Math.ceil(part.length / 2);
        if (answer.kind === 'batchTooLarge') this.#maxKeys = Math.min(this.#maxKeys, limit);
        continue;
      }
      if (revision === 0) revision = answer.revision;
      records.push(...answer.found);
    } while (records.length < keys.length);
    return { revision, records };
  }

  /** Reads all keys with a prefix at one revision, sorted. */
  async list(prefix: string, signal: AbortSignal): Promise<Snapshot> {
    for (let restarts = 0; ; restarts++) {
      try {
        return await this.#listOnce(prefix, signal);
      } catch (error) {
        const compacted = error instanceof StoreFailure && error.kind === 'compacted';
        if (!compacted || restarts === maxRestarts) throw error;
      }
    }
  }

  async #listOnce(prefix: string, signal: AbortSignal): Promise<Snapshot> {
    const records: StoredRecord[] = [];
    let revision = 0;
    for await (const page of this.pages(prefix, signal)) {
      revision = page.revision;
      for (const record of page.records) records.push(record);
    }
    return { revision, records };
  }

  /** Like `list`, but fetches pages on demand. Fails if the revision is compacted. */
  async *pages(prefix: string, signal: AbortSignal): AsyncGenerator<RangeAnswer> {
    const to = prefixEnd(prefix);
    let from = prefix;
    let revision = 0;
    let limit: number = defaults.listPageSize;
    for (;;) {
      const question = { from, to, limit, revision };
      const page = await this.#unlessTooLarge(limit, () => this.#range(question, signal));
      if (page instanceof StoreFailure) {
        limit = Math.ceil(limit / 2);
        continue;
      }

      if (revision === 0) revision = page.revision;
      yield { ...page, revision };
      const last = page.records.at(-1);
      if (!page.more || last === undefined) return;
      from = `${last.key}\0`;
      limit = Math.min(defaults.listPageSize, limit * 2);
    }
  }

  /** Returns the failure instead of throwing if the request or response was too large and can be split. */
  async #unlessTooLarge<T>(size: number, ask: () => Promise<T>): Promise<T | StoreFailure> {
    try {
      return await ask();
    } catch (error) {
      const tooLarge =
        error instanceof StoreFailure && (error.kind === 'pageTooLarge' || error.kind === 'batchTooLarge');
      if (tooLarge && size > 1) return error;
      throw error;
    }
  }

  #range(question: RangeQuestion, signal: AbortSignal): Promise<RangeAnswer> {
    return this.#connections.unary(rangeMethod, () => question, reading('range', signal));
  }

  #readKeys(question: KeysQuestion, signal: AbortSignal, isImpatient: boolean): Promise<TxnAnswer> {
    return this.#connections.unary(keysMethod, () => question, { ...reading('read', signal), isImpatient });
  }
}

const reading = (what: string, signal: AbortSignal): CallPolicy => ({
  what,
  service: 'KV',
  repeatable: true,
  signal,
});
