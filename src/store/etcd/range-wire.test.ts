import { expect, it } from 'vitest';
import { readAs, writeAs } from '../../../test/kit/store/etcd-schema.ts';
import { decodeRange, encodeKeys, encodeRange, prefixEnd } from './range-wire.ts';

const bytes = (text: string): Buffer => Buffer.from(text);

it('encodes a range request and a multi-key read at one revision', () => {
  const range = encodeRange({ from: '/skep/', to: prefixEnd('/skep/'), limit: 500, revision: 2 ** 40 + 7 });
  expect(readAs('RangeRequest', range)).toMatchObject({
    key: bytes('/skep/'),
    range_end: bytes('/skep0'),
    limit: '500',
    revision: '1099511627783',
  });
  const keys = encodeKeys({ keys: ['a', 'ü'], revision: 12 });
  expect(readAs('TxnRequest', keys)).toMatchObject({
    compare: [],
    success: ['a', 'ü'].map((key) => ({ request_range: { key: bytes(key), revision: '12' } })),
    failure: [],
  });
});

it('decodes a page and identifies its leased records', () => {
  const kvs = [
    {
      key: bytes('a'),
      value: bytes('“1”'),
      mod_revision: '9',
      create_revision: '2',
      version: '4',
      lease: '0',
    },
    { key: bytes('b'), value: bytes(''), mod_revision: '10', lease: '7587862094404612345' },
  ];
  const page = { header: { revision: '70000', raft_term: '4' }, kvs, more: true, count: '3' };
  expect(decodeRange(writeAs('RangeResponse', page))).toEqual({
    revision: 70_000,
    records: [
      { key: 'a', value: '“1”', revision: 9 },
      { key: 'b', value: '', revision: 10 },
    ],
    leased: new Set(['b']),
    more: true,
  });
});
