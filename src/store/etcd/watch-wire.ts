/** Encodes and decodes etcd watch messages. */
import type { Change, StoredRecord } from '../core/records.ts';
import { etcd } from './definitions.ts';
import { endOfNested, Reader, readNumber, Writer } from './message.ts';

const { Event, EventType, KeyValue, WatchCreateRequest, WatchRequest, WatchResponse } = etcd;

export type WatchQuestion =
  | { readonly what: 'create'; readonly from: string; readonly to: string; readonly fromRevision: number }
  | { readonly what: 'progress' };

export interface WatchAnswer {
  readonly created: boolean;
  readonly canceled: boolean;
  /** If nonzero, etcd has compacted its history up to this revision. */
  readonly compactRevision: number;
  readonly cancelReason: string;
  /** More changes of the same revision follow. */
  readonly fragment: boolean;
  readonly changes: Change[];
  /** The revision of the last change. */
  readonly revision: number;
}

export function encodeWatch(question: WatchQuestion): Buffer {
  const writer = Writer.create();
  const { create_request, progress_request } = WatchRequest;
  writer.uint32(question.what === 'create' ? create_request : progress_request).fork();
  if (question.what === 'create') {
    writer.uint32(WatchCreateRequest.key).string(question.from);
    writer.uint32(WatchCreateRequest.range_end).string(question.to);
    writer.uint32(WatchCreateRequest.start_revision).int64(question.fromRevision);
    writer.uint32(WatchCreateRequest.fragment).bool(true);
  }
  return writer.ldelim().finish() as Buffer;
}

/** Decodes a watch response. Throws RangeError if the bytes are malformed. */
export function decodeWatch(bytes: Buffer): WatchAnswer {
  const reader = Reader.create(bytes);
  const answer = {
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: '',
    fragment: false,
    changes: [] as Change[],
    revision: 0,
  };
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === WatchResponse.created) answer.created = reader.bool();
    else if (tag === WatchResponse.canceled) answer.canceled = reader.bool();
    else if (tag === WatchResponse.compact_revision) answer.compactRevision = readNumber(reader);
    else if (tag === WatchResponse.cancel_reason) answer.cancelReason = reader.string();
    else if (tag === WatchResponse.fragment) answer.fragment = reader.bool();
    else if (tag === WatchResponse.events)
      answer.revision = readEvent(reader, endOfNested(reader), answer.changes);
    else reader.skipType(tag & 7);
  }
  return answer;
}

/** Reads one change and returns its revision. */
function readEvent(reader: Reader, end: number, into: Change[]): number {
  let isDeleted = false;
  let record = nothing;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === Event.type) isDeleted = reader.uint32() === EventType.DELETE;
    else if (tag === Event.kv) record = readKeyValue(reader, endOfNested(reader));
    else reader.skipType(tag & 7);
  }
  into.push({ key: record.key, record: isDeleted ? undefined : record });
  return record.revision;
}

/**
 * A class, to reduce GC work. Snapshot records are long-lived, so with an object literal V8 would also allocate every
 * later change in the old generation.
 */
class Read implements StoredRecord {
  readonly key: string;
  readonly value: string;
  readonly revision: number;

  constructor(key: string, value: string, revision: number) {
    this.key = key;
    this.value = value;
    this.revision = revision;
  }
}

const nothing = new Read('', '', 0);

/**
 * Reads a KeyValue: its key, its value and the revision of the last write.
 * @param leased gets the key if it has a lease
 */
export function readKeyValue(reader: Reader, end: number, leased?: Set<string>): StoredRecord {
  let key = '';
  let value = '';
  let revision = 0;
  let isLeased = false;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === KeyValue.key) key = reader.string();
    else if (tag === KeyValue.mod_revision) revision = readNumber(reader);
    else if (tag === KeyValue.value) value = reader.string();
    else if (tag === KeyValue.lease) isLeased = readNumber(reader) !== 0;
    else reader.skipType(tag & 7);
  }
  if (isLeased) leased?.add(key);
  return new Read(key, value, revision);
}
