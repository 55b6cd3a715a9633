import { expect, test } from 'vitest';
import { storeFacts } from './brain-page.ts';

const MiB = 1024 * 1024;
const own = {
  version: '3.4.23',
  dbBytes: 40 * MiB,
  dbBytesInUse: 12 * MiB,
  quotaBytes: 2048 * MiB,
  alarms: [],
};
const members = [
  { server: 'a', dbBytes: 40 * MiB },
  { server: 'b', dbBytes: 41 * MiB },
];
const said = (facts: ReturnType<typeof storeFacts>): string[] =>
  facts.map(({ key, text }) => `${key}: ${text}`);

test('shows etcd size, write latencies and the size on other servers', () => {
  expect(
    said(
      storeFacts({ server: 'a', own: { ...own, fsyncP99Ms: 4, commitP99Ms: 12.6 }, problem: '', members }),
    ),
  ).toEqual([
    'etcd size: 40M of 2G on a, 12M in use',
    'etcd writes: p99: fsync 4 ms, commit 13 ms',
    'other servers: b 41M',
  ]);
});

test('highlights a nearly full database, slow writes and alarms', () => {
  const full = { ...own, dbBytes: 1_900 * MiB, fsyncP99Ms: 64, alarms: ['NOSPACE'] };
  const facts = storeFacts({ server: 'a', own: full, problem: '', members: [] });
  expect(facts.map(({ role }) => role)).toEqual(['bad', 'warn', 'bad']);
  expect(said(facts)).toContain('etcd alarms: NOSPACE');
});

test('reports a member that is down and a server that lacks the endpoint', () => {
  expect(said(storeFacts({ server: 'a', problem: 'it is down', members }))).toEqual([
    'etcd: a: it is down',
    'etcd size: a 40M, b 41M',
  ]);
  expect(said(storeFacts({ server: '', problem: 'no such route', members: [] }))).toEqual([
    'etcd: no such route',
  ]);
});
