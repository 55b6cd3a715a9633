/** Encodes etcd's read requests and decodes the responses. */
import type { StoredRecord } from '../core/records.ts';
import { etcd } from './definitions.ts';
import { endOfNested, Reader, Writer } from './message.ts';
import { readRevision } from './txn-wire.ts';
import { readKeyValue } from './watch-wire.ts';

const { RangeRequest, RangeResponse, RequestOp, TxnRequest } = etcd;

export interface RangeQuestion {
  readonly from: string;
  /** The first key after the range. */
  readonly to: string;
  readonly limit: number;
  /** Use 0 for the latest revision. */
  readonly revision: number;
}

export interface RangeAnswer {
  /** The store's current revision, even if an older one was requested. */
  readonly revision: number;
  readonly records: readonly StoredRecord[];
  /** The keys that have a lease. */
  readonly leased: ReadonlySet<string>;
  /** There are more records than the limit. */
  readonly more: boolean;
}

export function encodeRange({ from, to, limit, revision }: RangeQuestion): Buffer {
  const writer = Writer.create();
  writer.uint32(RangeRequest.key).string(from).uint32(RangeRequest.range_end).string(to);
  writer.uint32(RangeRequest.limit).int64(limit).uint32(RangeRequest.revision).int64(revision);
  return writer.finish() as Buffer;
}

/** Decodes a range response. Throws RangeError if the bytes are malformed. */
export function decodeRange(bytes: Buffer): RangeAnswer {
  const reader = Reader.create(bytes);
  const records: StoredRecord[] = [];
  const leased = new Set<string>();
  let revision = 0;
  let more = false;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === RangeResponse.header) revision = readRevision(reader, endOfNested(reader));
    else if (tag === RangeResponse.kvs) records.push(readKeyValue(reader, endOfNested(reader), leased));
    else if (tag === RangeResponse.more) more = reader.bool();
    else reader.skipType(tag & 7);
  }
  return { revision, records, leased, more };
}

export interface KeysQuestion {
  readonly keys: readonly string[];
  /** Use 0 for the latest revision. */
  readonly revision: number;
}

/** A TxnRequest that compares nothing and reads each key. */
export function encodeKeys({ keys, revision }: KeysQuestion): Buffer {
  const writer = Writer.create();
  for (const key of keys) {
    writer.uint32(TxnRequest.success).fork().uint32(RequestOp.request_range).fork();
    writer.uint32(RangeRequest.key).string(key).uint32(RangeRequest.revision).int64(revision);
    writer.ldelim().ldelim();
  }
  return writer.finish() as Buffer;
}

/** The first key after all keys with this prefix. The prefix ends in ASCII, so adding one cannot overflow. */
export const prefixEnd = (prefix: string): string =>
  prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
