/** Translates errors of gRPC and etcd. Some causes differ only in the text, so only this file looks at texts. */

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

/** The first match counts. Sources: etcd's api/v3rpc/rpctypes/error.go, grpc-js. */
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
  // An etcd that stops ends its calls so.
  { says: /^Received RST_STREAM with code 0/, kind: 'lost', code: 'Unavailable', hint: noQuorum },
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

/** For texts that the table does not know: the meaning of the gRPC status. */
const byStatus: ReadonlyMap<number, Omit<Row, 'says'>> = new Map([
  [1, { kind: 'lost', code: 'Unavailable', hint: noQuorum }],
  [4, { kind: 'lost', code: 'Unavailable', hint: noQuorum }],
  [7, { kind: 'final', code: 'Unauthorized', hint: 'etcd rejected the credentials' }],
  [14, { kind: 'lost', code: 'Unavailable', hint: noQuorum }],
  [16, { kind: 'final', code: 'Unauthorized', hint: 'etcd requires credentials' }],
]);

/** grpc-js wraps the cause of a failed connection in words about its own state. */
export const plainly = (text: string): string =>
  text
    .replace(/^No connection established\. Last error: (Error: )?/, 'no connection: ')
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

/** The error for a call without an answer in time. */
export function lateFailure(what: string, ms: number, kind: 'refused' | 'lost'): StoreFailure {
  // Earlier tries may have used all the time.
  const when = ms > 0 ? `within ${ms} ms` : 'in time';
  return new StoreFailure(kind, 'Unavailable', `etcd: ${what}: no response ${when}`, { hint: noQuorum });
}
