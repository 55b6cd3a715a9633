import { expect, it } from 'vitest';
import { readAs, writeAs } from '../../../test/kit/store/etcd-schema.ts';
import type { Mutation } from '../core/records.ts';
import { decodeTxn, encodeTxn } from './txn-wire.ts';
import { decodeWatch, encodeWatch } from './watch-wire.ts';

const bytes = (text: string): Buffer => Buffer.from(text);
const claim: Mutation = {
  compare: [
    { key: 'actual/a/0', revision: 2 ** 40 + 7 },
    { key: 'gone', revision: 0 },
  ],
  puts: [
    { key: 'actual/a/0', value: `{"text":"${'ü🐝'.repeat(400)}"}` },
    { key: 'cell/b', value: '', leaseId: '7587862094404612345' },
  ],
  deletes: ['x', 'y'],
};

it('encodes a fenced transaction', () => {
  const question = { mutations: [claim, { compare: [], puts: [] }], alone: false, asks: true };
  const encoded = encodeTxn({ ...question, fence: { key: 'leader', revision: 300 } });
  const read = readAs('TxnRequest', encoded);
  expect(read).toMatchObject({
    compare: [{ result: 'EQUAL', target: 'MOD', key: bytes('leader'), mod_revision: '300' }],
    success: [
      {
        request_txn: {
          compare: [
            { key: bytes('actual/a/0'), mod_revision: String(2 ** 40 + 7), target: 'MOD' },
            { key: bytes('gone'), mod_revision: '0', target: 'MOD' },
          ],
          success: [
            { request_put: { key: bytes('actual/a/0'), value: bytes(claim.puts[0]?.value ?? '') } },
            { request_put: { key: bytes('cell/b'), lease: '7587862094404612345' } },
            { request_delete_range: { key: bytes('x') } },
            { request_delete_range: { key: bytes('y') } },
          ],
          failure: [
            { request_range: { key: bytes('actual/a/0') } },
            { request_range: { key: bytes('cell/b') } },
          ],
        },
      },
      { request_txn: { compare: [], success: [], failure: [] } },
    ],
  });
});

it('encodes a single mutation and a range deletion', () => {
  const alone = encodeTxn({ mutations: [claim], alone: true, fence: undefined, asks: false });
  expect(readAs('TxnRequest', alone)).toMatchObject({
    compare: [{ key: bytes('actual/a/0') }, { key: bytes('gone') }],
    failure: [],
  });
  const gone = { from: 'event/', to: 'event/5' };
  const range = encodeTxn({ mutations: [], alone: false, fence: undefined, asks: false, gone });
  expect(readAs('TxnRequest', range)).toMatchObject({
    success: [{ request_delete_range: { key: bytes('event/'), range_end: bytes('event/5') } }],
  });
});

it('decodes a transaction response', () => {
  const found = {
    key: bytes('a'),
    value: bytes('“b”'),
    mod_revision: '70000',
    create_revision: '3',
    lease: '-1',
  };
  const inner = {
    header: null,
    succeeded: false,
    responses: [{ response_range: { kvs: [found], more: true } }],
  };
  const nothing = { succeeded: false, responses: [{ response_range: { kvs: [] } }] };
  const put = { succeeded: true, responses: [{ response_put: { header: { revision: '5' } } }] };
  const responses = [inner, nothing, put].map((one) => ({ response_txn: one }));
  const header = { cluster_id: '18446744073709551615', member_id: '9', revision: '81234', raft_term: '4' };
  const answer = decodeTxn(writeAs('TxnResponse', { header, succeeded: true, responses }));
  expect(answer).toEqual({
    succeeded: true,
    revision: 81_234,
    found: [],
    inner: [
      { succeeded: false, revision: 0, inner: [], found: [{ key: 'a', value: '“b”', revision: 70_000 }] },
      { succeeded: false, revision: 0, inner: [], found: [undefined] },
      { succeeded: true, revision: 0, inner: [], found: [] },
    ],
  });
});

it('encodes watch requests and decodes watch responses', () => {
  const create = encodeWatch({ what: 'create', from: '/skep/', to: '/skep0', fromRevision: 99_999 });
  expect(readAs('WatchRequest', create)).toMatchObject({
    create_request: { key: bytes('/skep/'), range_end: bytes('/skep0'), start_revision: '99999' },
  });
  expect(readAs('WatchRequest', encodeWatch({ what: 'progress' }))).toMatchObject({
    progress_request: {},
  });
  const answer = writeAs('WatchResponse', {
    header: { revision: '12' },
    watch_id: '-1',
    created: true,
    canceled: true,
    compact_revision: '44',
    cancel_reason: 'because',
    events: [
      { type: 'PUT', kv: { key: bytes('a'), value: bytes('{"ü":1}'), mod_revision: '11', version: '3' } },
      { type: 'DELETE', kv: { key: bytes('b'), mod_revision: '12' }, prev_kv: { key: bytes('b') } },
    ],
  });
  expect(decodeWatch(answer)).toEqual({
    created: true,
    canceled: true,
    compactRevision: 44,
    cancelReason: 'because',
    fragment: false,
    changes: [
      { key: 'a', record: { key: 'a', value: '{"ü":1}', revision: 11 } },
      { key: 'b', record: undefined },
    ],
    revision: 12,
  });
  expect(decodeWatch(writeAs('WatchResponse', { fragment: true })).fragment).toBe(true);
});

it('rejects bytes that are not a valid message', () => {
  expect(() => decodeTxn(bytes('what a proxy says'))).toThrow(/invalid wire type|out of range/);
});
