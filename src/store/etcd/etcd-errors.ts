/**
 * Translates gRPC and etcd errors. Some can only be distinguished by their message, so all message matching is confined
 * to this file.
 */

import type { ErrorCode } from '../../base/core/errors.ts';
import { type FailureKind, StoreFailure } from '../core/failure.ts';

interface Row {
  readonly says: RegExp;
  readonly kind: FailureKind;
  readonly code: ErrorCode;
  readonly hint?: string;
}

const noQuorum = "wait for quorum to be restored; run 'skep status' to see which servers are down";
const tooBig = "reduce the size of the workload's routes, annotation, environment or task result";

/** The first match wins. Sources: etcd's api/v3rpc/rpctypes/error.go, grpc-js. */
const byText: readonly Row[] = [
  { says: /etcdserver: no leader/, kind: 'refused', code: 'Unavailable', hint: noQuorum },
  { says: /rpc not supported for learner/, kind: 'refused', code: 'Unavailable' },
  {
    says: /too many requests/,
    kind: 'refused',
    code: 'Unavailable',
    hint: 'etcd is overloaded: check its disk',
  },
  {
    says: /No connection established|name resolution failed/i,
    kind: 'refused',
    code: 'Unavailable',
    hint: noQuorum,
  },
  // The leader is transferring leadership, and did not add the write to its log.
  { says: /^raft proposal dropped/, kind: 'refused', code: 'Unavailable', hint: noQuorum },
  // etcd shut down during the call. With TLS, the response is a bare HTTP 200 without a gRPC status.
  {
    says: /^(Received RST_STREAM|Received HTTP status code 200|Write error:|raft: stopped|context (canceled|deadline exceeded))/,
    kind: 'lost',
    code: 'Unavailable',
    hint: noQuorum,
  },
  { says: /required revision has been compacted/, kind: 'compacted', code: 'Unavailable' },
  { says: /^Received message larger than max/, kind: 'pageTooLarge', code: 'TooLarge', hint: tooBig },
  { says: /too many operations in txn/, kind: 'batchTooLarge', code: 'TooLarge' },
  {
    says: /request is too large|message larger than max/i,
    kind: 'batchTooLarge',
    code: 'TooLarge',
    hint: tooBig,
  },
  {
    says: /database space exceeded/,
    kind: 'final',
    code: 'Unavailable',
    hint: "etcd has exceeded its storage quota and is rejecting writes: remove what you no longer need, wait five minutes, then run 'skep server defrag'",
  },
  { says: /requested lease not found/, kind: 'final', code: 'ResourceNotFound', hint: 'register again' },
];

/** Fallback by gRPC status code, for unrecognized messages. */
const byStatus: ReadonlyMap<number, Omit<Row, 'says'>> = new Map([
  [1, { kind: 'lost', code: 'Unavailable', hint: noQuorum }],
  [4, { kind: 'lost', code: 'Unavailable', hint: noQuorum }],
  [7, { kind: 'final', code: 'Unauthorized', hint: 'etcd rejected the credentials' }],
  [14, { kind: 'lost', code: 'Unavailable', hint: noQuorum }],
  [16, { kind: 'final', code: 'Unauthorized', hint: 'etcd requires credentials' }],
]);

/** Rewrites a connection error from grpc-js for operators. */
export const plainly = (text: string): string =>
  text
    .replace(/^No connection established\. Last error: (Error: )?/, 'no connection: ')
    .replace(/^Received HTTP status code 200$/, 'the connection closed before etcd responded')
    .replace(/\. Resolution note: *$/, '');

/** @param what the call and the member: `range on 127.0.0.1:7401` */
export function toFailure(error: unknown, what: string): StoreFailure {
  if (error instanceof StoreFailure) return error;
  const { code, details, message } = (error ?? {}) as {
    code?: unknown;
    details?: unknown;
    message?: unknown;
  };
  const text = String(details || message || error);
  const row = byText.find(({ says }) => says.test(text)) ?? byStatus.get(Number(code));
  const hint = row?.hint === undefined ? {} : { hint: row.hint };
  const detail = `etcd: ${what}: ${plainly(text)}`;
  return new StoreFailure(row?.kind ?? 'final', row?.code ?? 'Internal', detail, { ...hint, cause: error });
}

/** Builds a timeout error. */
export function lateFailure(what: string, ms: number, kind: 'refused' | 'lost'): StoreFailure {
  // Earlier attempts may have used up the deadline.
  const when = ms > 0 ? `within ${ms} ms` : 'in time';
  return new StoreFailure(kind, 'Unavailable', `etcd: ${what}: no response ${when}`, { hint: noQuorum });
}
