/** A scenario for each host, server, mesh and store problem. */
import { vi } from 'vitest';
import type { FoundProblem } from '../../../src/api/status/problem.ts';
import { serverWords } from '../../../src/model/host-features.ts';
import type { HostProblem } from '../../../src/model/host-problem.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import {
  absenceProblems,
  caProblems,
  unrenewedProblems,
  userProblems,
} from '../../../src/server/auth/problems.ts';
import { DiskTrends } from '../../../src/server/hosts/disk-trends.ts';
import { keyOf, leaderKey } from '../../../src/store/core/keys.ts';
import { event, lostHosts, lrp, raw, route, running } from '../alerts/unhealthy-cluster.ts';
import { buildCell, buildDrained } from '../builders.ts';
import { fixtureHosts, type MeshFixture, meshReports, noAnswer } from '../mesh-paths.ts';
import { fakeMembers } from '../store/fake-members.ts';
import { cell, now, type Scenario, type Scenarios } from './scenario.ts';

const web = lrp('web', [running]);

const reports = (trouble: HostProblem, ...advises: string[]): Scenario => ({
  records: [web, { cells: [cell('a'), cell('b')] }],
  context: () => ({
    troubledHosts: () => [{ host: 'a', troubles: [{ path: '/var', figure: 80, ...trouble }] }],
  }),
  advises,
});

function withPool(
  { state = 'mounted', freeMb = 5_000, diskFreeMb = 60_000, isPreallocated = true },
  ...advises: string[]
): Scenario {
  const file = { sizeMb: 10_240, isPreallocated, disk: { freeMb: diskFreeMb, totalMb: 100_000 } };
  const pool = { state, source: '/pool.img', file, hasOriginals: true };
  return { records: [{ cells: [cell('b', { freeMb, totalMb: 10_000, pool })] }], advises };
}

const names = ['a', 'h1', 'h2', 'h3', 'h4'];
export const servers = names.map((server) =>
  raw(keyOf('server', { server }), {
    server,
    apiAddress: `${server}.test:7400`,
    memberId: `id-${server}`,
    version: '0',
    startedAt: 0,
    knows: serverWords,
  }),
);

/**
 * Five servers.
 * @param change overrides each server's etcd status, or returns undefined to make it unresponsive
 */
function ofServers(change: (server: string) => object | undefined = () => ({}), more: object = {}): Scenario {
  const context = () => {
    const members = fakeMembers(...names);
    const memberStatuses = async () =>
      new Map(
        [...(await members.statuses())].flatMap(([id, status], at) => {
          const own = change(names[at] ?? '');
          return own === undefined ? [] : [[id, { ...status, ...own }] as const];
        }),
      );
    return { members, memberStatuses, ...more };
  };
  return { records: servers, context };
}

/** The members of the store miss the short deadline of `skep status`. */
function lateOnce() {
  const members = fakeMembers(...names);
  return { members, memberStatuses: vi.fn(members.statuses).mockRejectedValueOnce(new Error('too late')) };
}

const meshHosts = fixtureHosts.map((host) =>
  raw(keyOf('meshHost', host), { ...host, publicKey: `${'A'.repeat(43)}=`, range: '198.18.0.0/16' }),
);
const inMesh = (fixture: MeshFixture): Scenario => ({
  ...ofServers(undefined, { mesh: { reports: () => meshReports(fixture) } }),
  records: [...servers, ...meshHosts],
});

function fillingDisk(): Scenario {
  const trends = new DiskTrends();
  return {
    context: () => ({ monitor: trends }),
    prepare({ replica }) {
      for (let diskPercent = 70; diskPercent < 85; diskPercent++)
        trends.sample(replica.state, { ofHost: () => ({ diskPercent }) as never }, now);
    },
  };
}

const monitored = (found: FoundProblem[]): Scenario => ({
  context: () => ({ monitor: { problems: () => found } }),
});

const common = { v: 1 as const, createdAt: 0, createdBy: '', issuedAt: now, issuedBy: '' };
const certificate = {
  ...common,
  name: 'b' as CellId,
  serial: '1',
  roles: [],
  keyHash: '',
  authority: 'ca',
  notAfter: now,
};
const user = {
  ...common,
  name: 'ann' as CellId,
  role: 'viewer' as const,
  console: false,
  expiresAt: now + 1,
};

/**
 * A lost host whose certificate has expired.
 * @param authority the CA that the cluster currently trusts
 */
const awayFrom = (authority: string): Scenario => ({
  ...monitored(
    absenceProblems(
      { record: certificate, isMember: true },
      { authorities: [authority], restoredAt: undefined },
      now,
    ),
  ),
  records: [lostHosts(['b'])],
  advises: ['host add root@b', 'host rm b --no-uninstall'],
});

const unreached: Scenario['prepare'] = ({ context }) =>
  Object.assign(context.dispatcher, { unreached: () => new Map([['a', undefined]]) });

const failedDrain = {
  by: 'ann',
  at: 0,
  reason: '',
  anyway: false,
  alongside: [],
  moves: [],
  failure: 'b is down',
};

export const hostScenarios = {
  'quorum.lost': {
    ...ofServers((server) => (server === 'a' ? { leaderId: '0' } : undefined)),
    advises: ['server recover'],
  },
  'leader.slow': ofServers(() => ({ keepsUp: false })),
  'leader.none': { prepare: (api) => api.seed({ deletes: [leaderKey] }) },
  'state.stale': { prepare: (api) => api.loseQuorum() },
  'server.silent': {
    ...ofServers((server) => (server === 'h4' ? undefined : {})),
    advises: ['server rm h4'],
  },
  'server.peers': ofServers(undefined, {
    peerLinks: { probeFrom: async ({ server }: { server: string }) => (server === 'h1' ? ['h2'] : []) },
  }),
  'server.agent': ofServers(undefined, { reach: async () => 'refused' }),
  'server.keys': {
    records: [raw(keyOf('quorum', {}), { formerServers: { gone: 0 } })],
    advises: ['cert rotate-ca start'],
  },
  'server.old-state': {
    records: [
      { cells: [buildCell('a', { serving: { can: true, is: false, oldState: '/var/lib/skep/etcd/old' } })] },
    ],
  },
  'servers.unknown': {
    records: servers,
    context: lateOnce,
    advises: ['server ls'],
  },
  'store.full': { ...ofServers(() => ({ isFull: true })), advises: ['server defrag'] },
  'store.backup': {
    records: [...servers, event({ type: 'backup.failed', at: now, subject: 'a' })],
    advises: ['backup save'],
  },
  'record.corrupt': {
    prepare: (api) =>
      api.seed({ puts: [{ key: keyOf('desired', { guid: 'web' as ProcessGuid }), value: '{' }] }),
    advises: ['debug state FILE'],
  },
  'certificate.authority': { ...monitored(caProblems(now + 1, now)), advises: ['cert rotate-ca start'] },
  'certificate.host': monitored(unrenewedProblems(certificate, now)),
  'certificate.away': awayFrom('ca'),
  'certificate.lockout': awayFrom('another ca'),
  'certificate.user': {
    ...monitored(userProblems(user, now)),
    advises: ['user revoke ann', 'user add ann --role viewer --file FILE'],
  },
  'cells.none': { records: [{ cells: [] }] },
  'cell.lost': { records: [lostHosts(['b'])], advises: ['host forget b'] },
  'zone.lost': { records: [lostHosts(['b', 'c', 'd'], ['a'])], advises: ['brain confirm-loss'] },
  'cell.draining': { records: [web, { specs: [buildDrained('a')] }], advises: ['host show a'] },
  'host.drain-failed': {
    records: [{ specs: [{ v: 1, cellId: 'a' as CellId, pendingDrain: failedDrain }] }],
    advises: ['host drain a --move-volumes', 'host undrain a'],
  },
  'host.upkeep': {
    records: [{ specs: [buildDrained('a', { upkeep: { kind: 'reboot' } })] }],
    advises: ['host reboot a', 'host undrain a'],
  },
  'cell.unsupported': {
    prepare: ({ context }) =>
      Object.assign(context.dispatcher, { refusedHosts: () => new Map([['b', '0.4.0']]) }),
  },
  'host.unreachable': { prepare: unreached, advises: ['doctor'] },
  'engine.down': { records: [{ cells: [buildCell('a', { engine: { ok: false, name: 'docker' } })] }] },
  'disk.usage': {
    prepare: ({ figures }) => Object.assign(figures, { ofHost: () => ({ diskPercent: 99 }) }),
    advises: ['host show a', 'image prune --host a'],
  },
  'pool.unmounted': withPool({ state: 'unmounted' }),
  'pool.low': [
    withPool({ freeMb: 1_999 }, 'host storage b --size 20G', 'host show b'),
    withPool({ freeMb: 1_999, diskFreeMb: 21_000 }, 'host show b'),
  ],
  'pool.disk-low': withPool({ diskFreeMb: 19_999 }, 'host show b', 'host storage b --delete-originals'),
  'pool.sparse': withPool({ isPreallocated: false }, 'host storage b --size 10G'),
  'disk.filling': { ...fillingDisk(), advises: ['host show a'] },
  'network.loopback': { records: [web, route('a.test', 'web'), { cells: [buildCell('a')] }] },
  'mesh.host': inMesh({ hosts: { h3: { trouble: 'h4 has this key' } } }),
  'mesh.port': inMesh({ paths: { 'h1 h2': noAnswer, 'h2 h3': noAnswer, 'h2 h4': noAnswer } }),
  'mesh.path': inMesh({ paths: { 'h3 h4': noAnswer } }),
  'mesh.mtu': inMesh({ paths: { 'h3>h1': { largestPacket: 1232 } } }),
  'mesh.servers': { ...inMesh({}), advises: ['server rm h4'] },
  'disk.full': { ...reports({ code: 'disk.full' }), advises: ['host show a'] },
  'disk.files': reports({ code: 'disk.files' }),
  'disk.readonly': reports({ code: 'disk.readonly' }),
  'disk.failing': reports({ code: 'disk.failing' }),
  'disk.slow': reports({ code: 'disk.slow' }),
  'log.lost': reports({ code: 'log.lost' }),
  'logs.unsaved': reports({ code: 'logs.unsaved' }),
  'backup.after': reports({ code: 'backup.after', reason: 'web' }, 'restart web'),
  'files.open': reports({ code: 'files.open' }),
  'memory.low': reports({ code: 'memory.low' }, 'top'),
  'network.off': reports({ code: 'network.off' }, 'doctor'),
  'network.names': reports({ code: 'network.names' }),
  'network.port': reports({ code: 'network.port' }),
  'network.route-port': reports({ code: 'network.route-port' }, 'route edge HOST…'),
  'network.proxy': reports({ code: 'network.proxy' }),
  'network.restart': reports({ code: 'network.restart', reason: 'web' }, 'restart web'),
  'network.docker': reports({ code: 'network.docker' }),
  'network.address': reports({ code: 'network.address' }),
  'network.old-address': reports({ code: 'network.old-address', reason: 'web' }, 'restart web'),
  'network.firewall-rules': reports({ code: 'network.firewall-rules' }),
  'host.other': reports({ code: 'fan.off' }),
} satisfies Scenarios;
