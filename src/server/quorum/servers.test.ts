import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildCell } from '../../../test/kit/builders.ts';
import { type FakeMembers, fakeMembers } from '../../../test/kit/store/fake-members.ts';
import { emptyQuorum, type Quorum } from '../../model/quorum.ts';
import { encode } from '../../store/core/codec.ts';
import { presenceKey, quorumKey, serverKey } from '../../store/core/keys.ts';
import type { PeerLinks } from '../context.ts';

let server: ApiServer;
let members: FakeMembers;
let brokenLinks: Record<string, string[] | undefined>;
const peerLinks: PeerLinks = {
  probe: async () => [],
  probeFrom: async (source) => (source.server in brokenLinks ? brokenLinks[source.server] : []),
};
const call = () => ({ signal: server.signal });

beforeEach(async () => {
  members = fakeMembers('h1', 'h2', 'h3');
  const memberStatuses = members.statuses;
  brokenLinks = {};
  server = await startApiServer({ members, memberStatuses, peerLinks });
  await host('h4', { can: true, is: false });
  await host('h5', { can: false, is: false, reason: 'no etcd' });
});
afterEach(() => server.close());

const host = (name: string, serving: { can: boolean; is: boolean; reason?: string }) =>
  server.seed({
    puts: [{ key: presenceKey(name as never), value: encode('presence', buildCell(name, { serving })) }],
  });
const keep = (quorum: Partial<Quorum>) =>
  server.seed({ puts: [{ key: quorumKey, value: encode('quorum', { ...emptyQuorum, ...quorum }) }] });
const remove = (name: string, force = false) =>
  server.client.call('removeServer', { params: { server: name }, body: { force } }, call());
const add = (name: string) => server.client.call('addServer', { params: { server: name } }, call());
const recorded = () => server.replica.state.quorum?.value;

test('lists members with their status, standby hosts and the next change', async () => {
  members.silent.add('h3');
  members.join('h6', true);
  await keep({ silentSince: { h3: 5 }, next: { text: 'h4 replaces h3', at: 9 } });
  const list = await server.client.call('listServers', {}, call());
  expect(list.rows).toEqual([
    {
      server: 'h1',
      role: 'voter',
      isReachable: true,
      isLeader: true,
      raftTerm: 7,
      dbSizeBytes: 2 ** 20,
      lag: 0,
    },
    expect.objectContaining({ server: 'h2', isLeader: false }),
    { server: 'h3', role: 'voter', isReachable: false, isLeader: false, silentSince: 5 },
    expect.objectContaining({ server: 'h6', role: 'learner', lag: 10 }),
  ]);
  expect(list).toMatchObject({
    survives: 0,
    auto: { isOn: true, wanted: 3, replaceAfterMs: 600_000 },
    quorum: { next: { text: 'h4 replaces h3', at: 9 } },
    standby: [
      { host: 'h4', canServe: true },
      { host: 'h5', canServe: false, reason: 'no etcd' },
    ],
  });
});

test('records a removal and its requester for the leader, one change at a time', async () => {
  await remove('h2', true);
  expect(recorded()?.change).toMatchObject({ kind: 'remove', server: 'h2', by: expect.stringMatching(/\w/) });
  await expect(add('h4')).rejects.toMatchObject({ code: 'ResourceConflict' });
  const { rows } = await server.client.call('listEvents', { query: {} }, call());
  expect(rows.at(-1)).toMatchObject({ type: 'server.removing', subject: 'h2', actor: expect.anything() });
});

test('transfers leadership before defragmenting the leader, but not a follower', async () => {
  const defrag = (name: string) => server.client.call('defragServer', { params: { server: name } }, call());
  expect(await defrag('h2')).toEqual({ server: 'h2', beforeBytes: 3 * 2 ** 30, afterBytes: 2 ** 20 });
  await defrag('h1');
  expect(members.calls).toEqual(['defragment h2', 'handOver h1 h2', 'defragment h1']);
  members.silent.add('h3');
  await expect(defrag('h3')).rejects.toMatchObject({ code: 'Unavailable' });
  await expect(defrag('h9')).rejects.toMatchObject({ code: 'ResourceNotFound' });
});

test('rejects a removal that would break quorum and writes nothing', async () => {
  members.silent.add('h3');
  await expect(remove('h2', true)).rejects.toMatchObject({ code: 'InsufficientResources' });
  await expect(remove('h9')).rejects.toMatchObject({ code: 'ResourceNotFound' });
  expect(recorded()).toBeUndefined();
  await remove('h3');
  expect(recorded()?.change).toMatchObject({
    server: 'h3',
    reason: 'requested manually; the server is not responding',
  });
});

test('does not count a reachable server that is partitioned from the others', async () => {
  members.behind.add('h3');
  const { rows, survives } = await server.client.call('listServers', {}, call());
  expect(rows.at(-1)).toMatchObject({ server: 'h3', isReachable: true, isBehind: true });
  expect(survives).toBe(0);
  await expect(remove('h2', true)).rejects.toMatchObject({ code: 'InsufficientResources' });
});

async function registerServers(): Promise<void> {
  const puts = ['h1', 'h2', 'h3'].map((name) => {
    const record = {
      v: 1,
      server: name,
      apiAddress: `${name}.test:7400`,
      memberId: `id-${name}`,
      version: '0',
      startedAt: 0,
    } as const;
    return { key: serverKey(name), value: encode('server', record) };
  });
  await server.seed({ puts });
}

test('a server with unchecked links does not count towards fault tolerance, but still votes', async () => {
  await registerServers();
  brokenLinks = { h2: undefined };

  const { rows, survives } = await server.client.call('listServers', {}, call());
  expect(rows.map((row) => row.arePeersUnchecked)).toEqual([undefined, true, undefined]);
  expect(survives).toBe(0);

  const { servers, problemList } = await server.client.call('status', {}, call());
  expect(servers[1]).toMatchObject({ arePeersUnchecked: true });
  expect(problemList.map(({ code }) => code)).not.toContain('server.peers');
  await remove('h3', true);
});

test('two followers that cannot reach each other tolerate no failure', async () => {
  await registerServers();
  expect(await server.client.call('listServers', {}, call())).toMatchObject({ survives: 1 });

  brokenLinks = { h2: ['h3'] };
  const { rows, survives } = await server.client.call('listServers', {}, call());
  expect(rows[1]).toMatchObject({ isReachable: true, unreachablePeers: ['h3'] });
  expect(survives).toBe(0);
  await expect(remove('h1', true)).rejects.toMatchObject({ code: 'InsufficientResources' });
});

test('a removal that lowers fault tolerance needs force if no host will replace the server', async () => {
  await server.client.call('setAutoServers', { body: { isOn: false } }, call());
  await expect(remove('h2')).rejects.toMatchObject({ code: 'InsufficientResources' });
  await remove('h2', true);
});

test('removes a surplus server without force', async () => {
  members.join('h6');
  members.join('h7');
  await remove('h7');
  expect(recorded()?.change).toMatchObject({ kind: 'remove', server: 'h7' });
});

test('re-adds a manually removed host and rejects an ineligible one', async () => {
  await keep({ passedOver: { h4: { why: 'removed by alice' } } });
  await expect(add('h5')).rejects.toMatchObject({ message: expect.stringContaining('no etcd') });
  await add('h4');
  expect(recorded()).toMatchObject({ change: { kind: 'add', server: 'h4' }, passedOver: {} });
});

test('setAutoServers logs an event and keeps the other settings', async () => {
  await server.client.call('updateSettings', { body: { maxStarting: 9 } }, call());
  const { auto } = await server.client.call(
    'setAutoServers',
    { body: { isOn: true, wanted: 5, replaceAfterMs: 60_000 } },
    call(),
  );
  expect(auto).toEqual({ isOn: true, wanted: 5, replaceAfterMs: 60_000 });
  expect(await server.client.call('getSettings', {}, call())).toMatchObject({
    maxStarting: 9,
    wantedServers: 5,
  });
  const { rows } = await server.client.call('listEvents', { query: {} }, call());
  expect(rows.at(-1)?.message).toBe(
    'automatically maintains 5 servers and replaces any that are unresponsive for 1 min',
  );
});
