import { expect, test } from 'vitest';
import { lateFailure, toFailure } from './etcd-errors.ts';

const grpc = (code: number, details: string): Error =>
  Object.assign(new Error(`${code} ${details}`), { code, details });

test.each([
  [grpc(14, 'etcdserver: no leader'), 'refused', 'Unavailable'],
  [
    grpc(14, 'No connection established. Last error: connect ECONNREFUSED 127.0.0.1:1'),
    'refused',
    'Unavailable',
  ],
  [grpc(14, 'etcdserver: rpc not supported for learner'), 'refused', 'Unavailable'],
  [grpc(14, 'etcdserver: request timed out'), 'lost', 'Unavailable'],
  [grpc(14, 'etcdserver: leader changed'), 'lost', 'Unavailable'],
  [grpc(14, 'Connection dropped'), 'lost', 'Unavailable'],
  [grpc(13, 'Received RST_STREAM with code 0 (Call ended without gRPC status)'), 'lost', 'Unavailable'],
  [grpc(13, 'Received RST_STREAM with code 2 (Internal server error)'), 'lost', 'Unavailable'],
  [grpc(13, 'Write error: write after end'), 'lost', 'Unavailable'],
  [grpc(2, 'Received HTTP status code 200'), 'lost', 'Unavailable'],
  [grpc(12, 'Received HTTP status code 404'), 'final', 'Internal'],
  [grpc(2, 'raft: stopped'), 'lost', 'Unavailable'],
  [grpc(2, 'context canceled'), 'lost', 'Unavailable'],
  [grpc(2, 'context deadline exceeded'), 'lost', 'Unavailable'],
  [grpc(2, 'raft proposal dropped'), 'refused', 'Unavailable'],
  [grpc(4, 'Deadline exceeded'), 'lost', 'Unavailable'],
  [grpc(11, 'etcdserver: mvcc: required revision has been compacted'), 'compacted', 'Unavailable'],
  [grpc(8, 'Received message larger than max (5000000 vs 4194304)'), 'pageTooLarge', 'TooLarge'],
  [grpc(3, 'etcdserver: request is too large'), 'batchTooLarge', 'TooLarge'],
  [grpc(8, 'grpc: received message larger than max (2400000 vs. 2097152)'), 'batchTooLarge', 'TooLarge'],
  [grpc(3, 'etcdserver: too many operations in txn request'), 'batchTooLarge', 'TooLarge'],
  [grpc(8, 'etcdserver: mvcc: database space exceeded'), 'final', 'Unavailable'],
  [grpc(5, 'etcdserver: requested lease not found'), 'final', 'ResourceNotFound'],
  [grpc(16, 'etcdserver: invalid auth token'), 'final', 'Unauthorized'],
  [grpc(3, 'etcdserver: duplicate key given in txn request'), 'final', 'Internal'],
  [new Error('something else'), 'final', 'Internal'],
])('%s', (error, kind, code) => {
  const failure = toFailure(error, 'txn on 127.0.0.1:7401');
  expect(failure).toMatchObject({ kind, code });
  expect(failure.message).toContain('txn on 127.0.0.1:7401');
  expect(failure.cause).toBe(error);
});

test('reports only the cause of a connection failure', () => {
  const text =
    'No connection established. Last error: Error: connect ECONNREFUSED 127.0.0.1:1. Resolution note: ';
  expect(toFailure(grpc(14, text), 'get').message).toBe(
    'etcd: get: no connection: connect ECONNREFUSED 127.0.0.1:1',
  );
});

test('does not describe an interrupted call as HTTP 200', () => {
  expect(toFailure(grpc(2, 'Received HTTP status code 200'), 'get').message).toBe(
    'etcd: get: the connection closed before etcd responded',
  );
});

test('returns an existing StoreFailure unchanged', () => {
  const failure = toFailure(grpc(14, 'etcdserver: no leader'), 'range');
  expect(toFailure(failure, 'something else')).toBe(failure);
});

test('never reports a negative timeout', () => {
  expect(lateFailure('get', -222, 'lost').message).toBe('etcd: get: no response in time');
  expect(lateFailure('get', 500, 'lost').message).toBe('etcd: get: no response within 500 ms');
});
