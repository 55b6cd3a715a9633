/** Encodes mutations as an etcd transaction and decodes the response. */
import type { Comparison, Fence, Mutation, StoredRecord } from '../core/records.ts';
import { etcd } from './definitions.ts';
import { endOfNested, Reader, readNumber, Writer } from './message.ts';
import { readKeyValue } from './watch-wire.ts';

const { Compare, CompareTarget, PutRequest, RangeRequest, RangeResponse } = etcd;
const { RequestOp, ResponseHeader, ResponseOp, TxnRequest, TxnResponse } = etcd;

export interface TxnQuestion {
  /**
   * Each mutation is an inner transaction. The outer one compares the fence. A single mutation without a fence needs no
   * outer one.
   */
  readonly mutations: readonly Mutation[];
  readonly alone: boolean;
  readonly fence: Fence | undefined;
  /** Whether a mutation that fails its comparison returns the current records. */
  readonly asks: boolean;
  /** Keys to delete without reading them, from `from` up to but not including `to`. */
  readonly gone?: { readonly from: string; readonly to: string };
}

export interface TxnAnswer {
  readonly succeeded: boolean;
  /** The revision of the outermost transaction. The inner ones have 0. */
  readonly revision: number;
  /** One result per mutation, unless a single mutation was sent without an outer transaction. */
  readonly inner: readonly TxnAnswer[];
  /** The current records, in the order of the puts, if they were requested. */
  readonly found: readonly (StoredRecord | undefined)[];
}

export function encodeTxn({ mutations, alone, fence, asks, gone }: TxnQuestion): Buffer {
  const writer = Writer.create();
  if (alone) {
    for (const mutation of mutations) writeMutation(writer, mutation, asks);
    return writer.finish(true) as Buffer;
  }

  if (fence !== undefined) writeComparison(writer, fence);
  for (const mutation of mutations) {
    writer.uint32(TxnRequest.success).fork().uint32(RequestOp.request_txn).fork();
    writeMutation(writer, mutation, asks);
    writer.ldelim().ldelim();
  }

  if (gone !== undefined)
    writeOperation(writer, TxnRequest.success, RequestOp.request_delete_range, gone.from, gone.to);
  return writer.finish(true) as Buffer;
}

/** Decodes a transaction response. Throws RangeError if the bytes are malformed. */
export function decodeTxn(bytes: Buffer): TxnAnswer {
  const reader = Reader.create(bytes);
  return readTxn(reader, reader.len);
}

function writeMutation(writer: Writer, { compare: all, puts, deletes }: Mutation, asks: boolean): void {
  for (const comparison of all) writeComparison(writer, comparison);
  for (const { key, value, leaseId } of puts) {
    writer.uint32(TxnRequest.success).fork().uint32(RequestOp.request_put).fork();
    writer.uint32(PutRequest.key).string(key).uint32(PutRequest.value).string(value);
    if (leaseId !== undefined) writer.uint32(PutRequest.lease).int64(leaseId);
    writer.ldelim().ldelim();
  }

  for (const key of deletes ?? [])
    writeOperation(writer, TxnRequest.success, RequestOp.request_delete_range, key);
  if (!asks) return;
  for (const { key } of puts) writeOperation(writer, TxnRequest.failure, RequestOp.request_range, key);
}

/** Writes a read or a deletion of one key, or of a range of keys: both have the same first fields. */
function writeOperation(writer: Writer, branch: number, kind: number, key: string, end?: string): void {
  writer.uint32(branch).fork().uint32(kind).fork();
  writer.uint32(RangeRequest.key).string(key);
  if (end !== undefined) writer.uint32(RangeRequest.range_end).string(end);
  writer.ldelim().ldelim();
}

/** The key must have this revision (Compare's result 0). A key that does not exist has revision 0. */
function writeComparison(writer: Writer, { key, revision }: Comparison): void {
  writer.uint32(TxnRequest.compare).fork();
  writer.uint32(Compare.target).uint32(CompareTarget.MOD);
  writer.uint32(Compare.key).string(key);
  writer.uint32(Compare.mod_revision).int64(revision);
  writer.ldelim();
}

function readTxn(reader: Reader, end: number): TxnAnswer {
  let succeeded = false;
  let revision = 0;
  const inner: TxnAnswer[] = [];
  const found: Found = [];
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === TxnResponse.header) revision = readRevision(reader, endOfNested(reader));
    else if (tag === TxnResponse.succeeded) succeeded = reader.bool();
    else if (tag === TxnResponse.responses) readAnswer(reader, endOfNested(reader), inner, found);
    else reader.skipType(tag & 7);
  }
  return { succeeded, revision, inner, found };
}

/** Reads the revision of a ResponseHeader. */
export function readRevision(reader: Reader, end: number): number {
  let revision = 0;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === ResponseHeader.revision) revision = readNumber(reader);
    else reader.skipType(tag & 7);
  }
  return revision;
}

type Found = (StoredRecord | undefined)[];

function readAnswer(reader: Reader, end: number, inner: TxnAnswer[], found: Found): void {
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === ResponseOp.response_range) found.push(readFound(reader, endOfNested(reader)));
    else if (tag === ResponseOp.response_txn) inner.push(readTxn(reader, endOfNested(reader)));
    else reader.skipType(tag & 7);
  }
}

/** Reads the record from a single-key range response. */
function readFound(reader: Reader, end: number): StoredRecord | undefined {
  let record: StoredRecord | undefined;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === RangeResponse.kvs && record === undefined) record = readKeyValue(reader, endOfNested(reader));
    else reader.skipType(tag & 7);
  }
  return record;
}
