import { expect, test } from 'vitest';
import type { Check } from '../../api/status/doctor-shapes.ts';
import {
  engineProblems,
  recordProblems,
  type ServerFacts,
  serverProblems,
} from '../../wording/status/cluster-problems.ts';
import { type ClusterFacts, clusterChecks } from './doctor-cluster.ts';
import { backupChecks, etcdChecks, reachChecks, type StoreMetrics } from './doctor-store.ts';

const findings = (checks: readonly Check[]): Record<string, string> =>
  Object.fromEntries(
    checks.filter(({ verdict }) => verdict !== 'ok').map(({ id, verdict }) => [id, verdict]),
  );

const server = (name: string, health: string, version = '1.0.0') => ({ server: name, health, version });

type Cluster = Omit<ServerFacts, 'servers'> &
  Omit<ClusterFacts, 'problems'> & { readonly corruptKeys: readonly string[] };

/** Adds the problems that a server would report. */
const withProblems = (cluster: Cluster): ClusterFacts => ({
  ...cluster,
  problems: [
    ...serverProblems(cluster),
    ...engineProblems(cluster.cells),
    ...recordProblems(cluster.corruptKeys),
  ],
});

const well: Cluster = {
  server: 'a',
  servers: [server('a', 'leader'), server('b', 'follower'), server('c', 'follower')],
  cells: [{ cellId: 'a', version: '1.0.0', engine: { ok: true } }],
  hasLeader: true,
  stale: '',
  corruptKeys: [],
  offsetsMs: [{ server: 'a', offsetMs: -300, errorMs: 5 }],
};

test.each<[string, Partial<Cluster>, Record<string, string>]>([
  ['well', {}, {}],
  [
    'one of three servers is unresponsive',
    { servers: [server('a', 'leader'), server('b', 'unknown'), server('c', 'follower')] },
    { quorum: 'warn' },
  ],
  [
    'no quorum',
    { servers: [server('a', 'leader'), server('b', 'unknown'), server('c', 'unknown')] },
    { quorum: 'bad' },
  ],
  [
    'a server responds but is isolated',
    {
      servers: [
        server('a', 'leader'),
        server('b', 'follower'),
        { ...server('c', 'unknown'), isBehind: true },
      ],
    },
    { quorum: 'warn' },
  ],
  ['no leader', { hasLeader: false }, { quorum: 'bad' }],
  [
    'two servers are less available than one',
    { servers: [server('a', 'leader'), server('b', 'follower')] },
    { quorum: 'warn' },
  ],
  ['a single server', { servers: [server('a', 'leader')] }, {}],
  ['a learner has no vote', { servers: [server('a', 'leader'), server('b', 'learner')] }, {}],
  ['a joining host has no version yet', { servers: [server('a', 'leader'), server('b', 'learner', '')] }, {}],
  [
    'mixed versions',
    { cells: [{ cellId: 'x', version: '1.1.0', engine: { ok: true } }] },
    { versions: 'warn' },
  ],
  ['clock skew', { offsetsMs: [{ server: 'a', offsetMs: 900, errorMs: 5 }] }, { 'clock.offset': 'warn' }],
  [
    'severe clock skew',
    { offsetsMs: [{ server: 'a', offsetMs: -90_000, errorMs: 5 }] },
    { 'clock.offset': 'bad' },
  ],
  [
    'a slow response is not evidence of clock skew',
    { offsetsMs: [{ server: 'a', offsetMs: 900, errorMs: 800 }] },
    {},
  ],
  [
    'an unavailable engine',
    { cells: [{ cellId: 'x', version: '1.0.0', engine: { ok: false, reason: 'gone' } }] },
    { engines: 'bad' },
  ],
  ['no cells', { cells: [] }, { engines: 'bad' }],
  ['an unreadable record', { corruptKeys: ['/skep/v1/desired/x'] }, { records: 'bad' }],
])('derives cluster checks from the state of the servers and hosts: %s', (_what, change, wanted) => {
  expect(findings(clusterChecks(withProblems({ ...well, ...change })))).toEqual(wanted);
});

test("derives cluster checks from the server's problem list", () => {
  const problems = [
    {
      code: 'lrp.unhealthy',
      subject: 'web',
      severity: 'error',
      short: '',
      text: 'web is down',
      hint: 'skep why web',
    },
    {
      code: 'server.silent',
      subject: 'b',
      severity: 'warning',
      short: '',
      text: 'b is silent',
      hint: 'start b',
    },
    { code: 'engine.down', subject: 'a', severity: 'error', short: '', text: 'no engine', hint: 'start it' },
  ] as const;
  expect(clusterChecks({ ...well, problems }).filter(({ verdict }) => verdict !== 'ok')).toEqual([
    { id: 'quorum', verdict: 'warn', value: 'b is silent', remedy: 'start b' },
    { id: 'engines', verdict: 'bad', value: 'no engine', remedy: 'start it' },
    { id: 'lrp.unhealthy', verdict: 'warn', value: 'web is down', remedy: 'skep why web' },
  ]);
});

test('does not treat unknown server health with an external etcd as lost quorum', () => {
  const servers = [server('a', 'leader'), server('b', 'unknown'), server('c', 'unknown')];
  expect(findings(clusterChecks({ ...well, servers, problems: [] }))).toEqual({});
});

const metrics: StoreMetrics = {
  unhealthy: '',
  version: '3.5.16',
  hasLeader: true,
  dbBytes: 2 ** 20,
  dbBytesInUse: 2 ** 19,
  quotaBytes: 2 ** 33,
  fsyncP99Ms: 8,
  alarms: [],
};

test.each<[string, Partial<StoreMetrics>, Record<string, string>]>([
  ['well', {}, {}],
  ['no leader', { hasLeader: false }, { etcd: 'bad', 'etcd.alarms': 'unknown' }],
  ['unhealthy', { unhealthy: 'RAFT NO LEADER' }, { etcd: 'bad', 'etcd.alarms': 'unknown' }],
  ['filling', { dbBytes: 0.7 * 2 ** 33 }, { 'etcd.size': 'warn' }],
  ['full', { dbBytes: 0.9 * 2 ** 33, alarms: ['NOSPACE'] }, { 'etcd.size': 'bad', 'etcd.alarms': 'bad' }],
  ['slow fsync', { fsyncP99Ms: 64 }, { 'etcd.fsync': 'warn' }],
  ['end of life', { version: '3.4.23' }, { 'etcd.version': 'warn' }],
  ['a corruption bug', { version: '3.5.2' }, { 'etcd.version': 'warn' }],
  ['no fsync samples yet', { fsyncP99Ms: undefined }, {}],
])('etcd: %s', (_what, change, wanted) => {
  expect(findings(etcdChecks({ ...metrics, ...change }))).toEqual(wanted);
});

test.each([
  ['3.5.16', '3.5.16; 3.5.28 fixes stale reads after a process pause'],
  ['3.5.28', '3.5.28'],
])('etcd %s is described with the fixes that it lacks', (version, value) => {
  expect(etcdChecks({ ...metrics, version })).toContainEqual(
    expect.objectContaining({ id: 'etcd.version', value }),
  );
});

test('warns about late, missing, disabled and corrupt backups', () => {
  const hourMs = 3_600_000;
  const facts = { folder: '/b', everyMs: hourMs, newestAt: 10 * hourMs, count: 3, broken: [] };
  expect(findings(backupChecks(facts, 11 * hourMs))).toEqual({});
  expect(findings(backupChecks(facts, 13 * hourMs))).toEqual({ backups: 'warn' });
  expect(findings(backupChecks({ ...facts, newestAt: undefined, count: 0 }, 0))).toEqual({ backups: 'warn' });
  expect(findings(backupChecks({ ...facts, everyMs: 0 }, 11 * hourMs))).toEqual({ backups: 'warn' });
  expect(findings(backupChecks({ ...facts, broken: ['x'] }, 11 * hourMs))).toEqual({
    'backups.broken': 'warn',
  });
});

test('summarizes reachable ports in one check, and reports each unreachable one', () => {
  expect(reachChecks([{ what: 'b api', address: '10.0.0.2:7400', problem: '' }])).toEqual([
    { id: 'ports', verdict: 'ok', value: '1 of 1 reachable' },
  ]);
  const [bad] = reachChecks([{ what: 'b api', address: '10.0.0.2:7400', problem: 'nobody listens there' }]);
  expect(bad).toMatchObject({ verdict: 'bad', value: 'b api at 10.0.0.2:7400: nobody listens there' });
  expect(bad?.remedy).toContain('nc -vz 10.0.0.2 7400');
});

test('counts a server that is also a cell as one host', () => {
  expect(clusterChecks(withProblems(well)).find(({ id }) => id === 'versions')?.value).toBe(
    '1.0.0 on 3 hosts',
  );
});

test.each([
  [1, 'cannot tolerate a server failure'],
  [3, 'can tolerate 1 server failure'],
])('a cluster of %i %s', (count, text) => {
  const [quorum] = clusterChecks(withProblems({ ...well, servers: well.servers.slice(0, count) }));
  expect(quorum?.value).toContain(text);
});

test('unchecked connections leave the fault tolerance unknown', () => {
  const servers = well.servers.map((one, index) => ({ ...one, arePeersUnchecked: index === 1 }));
  const [quorum] = clusterChecks(withProblems({ ...well, servers }));
  expect(quorum).toMatchObject({ verdict: 'warn', value: expect.stringContaining('tolerance is unknown') });
});
