import { expect, onTestFinished, test } from 'vitest';
import { buildCell } from '../../test/kit/builders.ts';
import { type FakeMembers, fakeMembers } from '../../test/kit/store/fake-members.ts';
import { type MemoryBbs, memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { type VirtualClock, virtualClock } from '../../test/kit/virtual-clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { seededRng } from '../base/core/rng.ts';
import { silentLog } from '../base/log.ts';
import type { CellPresence } from '../model/cell.ts';
import { defaultBrainSettings } from '../model/cell-spec.ts';
import { emptyQuorum } from '../model/quorum.ts';
import { encode, encodeAt, type RecordValue } from '../store/core/codec.ts';
import {
  leaderKey,
  presenceKey,
  quorumKey,
  restoredKey,
  revokedKey,
  serverKey,
  settingsKey,
  trustKey,
} from '../store/core/keys.ts';
import { createReplica } from '../store/follow-replica.ts';
import type { Replica } from '../store/replica.ts';
import { keepQuorum, type ServerCertificates } from './quorum-keeper.ts';

const forever = new AbortController().signal;

interface Bench {
  readonly clock: VirtualClock;
  readonly bbs: MemoryBbs;
  readonly replica: Replica;
  readonly members: FakeMembers;
  /** Hosts that were told to become servers. */
  readonly ordered: string[];
  /** Hosts that were told to delete their old state. */
  readonly cleaned: string[];
  /** Revokes a removed server's certificates. Undefined without TLS. */
  certificates: ServerCertificates | undefined;
  /** The error that promotion requests fail with, if any. */
  refusal: SkepError | undefined;
  put(key: string, decoded: RecordValue): Promise<void>;
  host(name: string, serving?: CellPresence['serving']): Promise<void>;
  /** Makes another server the leader, which invalidates the current term's fence. */
  depose(): Promise<void>;
  lead(): Promise<void>;
  told(): string[];
}

async function bench(...servers: string[]): Promise<Bench> {
  const clock = virtualClock();
  const bbs = memoryBbs({ clock });
  const replica = createReplica({ bbs, clock, log: silentLog });
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  void replica.run(ending.signal);
  const members = fakeMembers(...servers);
  const ordered: string[] = [];
  const put = async (key: string, decoded: RecordValue): Promise<void> => {
    await bbs.commit([{ compare: [], puts: [{ key, value: encodeAt(key, decoded) }] }], { signal: forever });
    await clock.settle();
  };
  const rng = seededRng(3);
  const made: Bench = {
    clock,
    bbs,
    replica,
    members,
    ordered,
    cleaned: [],
    certificates: undefined,
    refusal: undefined,
    put,
    host: (name, serving = { can: true, is: false }) =>
      put(presenceKey(name as never), buildCell(name, { serving })),
    depose: () => put(leaderKey, { v: 1, server: 'other', raftTerm: 9, since: 0 }),
    async lead() {
      await put(leaderKey, { v: 1, server: 'h1', raftTerm: 7, since: 0 });
      const fence = { key: leaderKey, revision: bbs.store.revision };
      const orders = {
        serve: async (host: string) => {
          if (made.refusal !== undefined) throw made.refusal;
          ordered.push(host);
        },
        deleteOldState: async (host: string) => {
          if (made.refusal !== undefined) throw made.refusal;
          made.cleaned.push(host);
        },
      };
      const statuses = members.statuses;
      const { certificates } = made;
      const options = { bbs, replica, members, statuses, orders, certificates, clock, rng, log: silentLog };
      void keepQuorum(options, { fence, signal: ending.signal, raftTerm: 7 });
      await clock.settle();
    },
    told: () =>
      [...replica.state.events.values()].map(
        ({ type, subject, message }) => `${type} ${subject}: ${message}`,
      ),
  };
  await clock.settle();
  return made;
}

test('promotes two hosts one at a time and logs events', async () => {
  const { clock, members, ordered, host, lead, told } = await bench('h1');
  for (const name of ['h1', 'h2', 'h3']) await host(name, { can: true, is: name === 'h1' });
  await lead();
  await clock.advance(10_000);
  expect(ordered).toContain('h2');
  expect(ordered).not.toContain('h3');
  members.join('h2', true);
  await clock.advance(5_000);
  expect(ordered).not.toContain('h3');
  members.promoteNow('h2');
  await clock.advance(10_000);
  expect(ordered).toContain('h3');
  members.join('h3');
  await clock.advance(5_000);
  expect(told()).toEqual([
    'server.adding h2: is being promoted to a server: server 2 of 3',
    'server.added h2: is now a server: server 2 of 3',
    'server.adding h3: is being promoted to a server: server 3 of 3',
    'server.added h3: is now a server: server 3 of 3',
  ]);
});

test('the replacement timer for an unresponsive server survives a leader change', async () => {
  const first = await bench('h1', 'h2', 'h3');
  const { clock, members, host, lead, depose, replica } = first;
  await host('h4');
  members.silent.add('h3');
  await lead();
  await clock.advance(9 * 60_000);
  const said = replica.state.quorum?.value.next;
  expect(said?.text).toBe('h4 replaces h3');
  await depose();
  await clock.advance(10_000);
  await lead();
  await clock.advance(45_000);
  expect(members.calls).toEqual([]);
  expect(replica.state.quorum?.value.next?.at).toBe(said?.at);
  await clock.advance(30_000);
  expect(members.calls).toEqual(['remove unreachable h3']);
});

test("deletes a removed server's record and promotes its replacement", async () => {
  const { clock, members, host, lead, put, replica, ordered, told } = await bench('h1', 'h2', 'h3');
  await put(settingsKey, { ...defaultBrainSettings, serverReplaceAfterMs: 4_000 });
  const record = { v: 1, server: 'h3', apiAddress: 'h3:7400', memberId: 'id-h3', version: '1', startedAt: 0 };
  await put(serverKey('h3'), record as RecordValue);
  await host('h4');
  members.silent.add('h3');
  await lead();
  await clock.advance(20_000);
  expect(replica.state.servers.has('h3')).toBe(false);
  expect(ordered).toContain('h4');
  expect(told()).toContain('server.removed h3: is no longer a server: unresponsive for 4 s; h4 replaces it');
});

const removal = (server: string) =>
  ({ kind: 'remove', server, at: 0, by: 'alice', reason: 'asked for' }) as const;
const revokedAt = revokedKey('S3');

/** Revokes one certificate, provided that its host's record is unchanged. */
function revoking(it: Bench): ServerCertificates {
  return {
    leaving: async (server, { by }) => {
      const host = (await it.bbs.read([`/host/${server}`], { signal: forever })).records[0];
      const revocation = {
        v: 1,
        serial: 'S3',
        name: server,
        at: 0,
        by,
        cellUntil: 9,
        storeSerial: 'E3',
      } as const;
      return {
        compare: [{ key: `/host/${server}`, revision: host?.revision ?? 0 }],
        puts: [{ key: revokedAt, value: encode('revoked', revocation) }],
        serials: ['S3'],
      };
    },
  };
}

test("revokes a removed server's certificates atomically with the removal, and logs it", async () => {
  const it = await bench('h1', 'h2', 'h3');
  it.certificates = revoking(it);
  await it.put(quorumKey, { ...emptyQuorum, change: removal('h3') });
  const seen = new Set<string>();
  it.replica.subscribe(() => {
    const { quorum, revoked } = it.replica.state;
    seen.add(`${quorum?.value.change === undefined ? 'ended' : 'under way'}, ${revoked.size} revoked`);
  });
  await it.lead();
  await it.clock.advance(5_000);
  expect([...seen]).toEqual(['under way, 0 revoked', 'ended, 1 revoked']);
  expect(it.replica.state.revoked.get('S3')?.value.by).toBe('alice');
  expect(it.members.calls).toEqual(['remove h3']);
  expect(it.told()).toContainEqual(
    expect.stringMatching(/^auth\.certificate h3: certificate S3 of h3: revoked for server use/),
  );
});

test('the next leader completes the revocation if the leader dies after the removal', async () => {
  const it = await bench('h1', 'h2', 'h3');
  const dying = new Error('the leader dies here');
  it.certificates = { leaving: () => Promise.reject(dying) };
  await it.put(quorumKey, { ...emptyQuorum, change: removal('h3') });
  await it.lead();
  await it.clock.advance(5_000);
  expect(it.members.calls).toEqual(['remove h3']);
  expect(it.replica.state.quorum?.value.change?.server).toBe('h3');
  await it.depose();
  await it.clock.advance(5_000);
  it.certificates = revoking(it);
  await it.lead();
  await it.clock.advance(5_000);
  expect(it.replica.state.revoked.has('S3')).toBe(true);
  expect(it.replica.state.quorum?.value.change).toBeUndefined();
  expect(it.members.calls).toEqual(['remove h3']);
});

test('retries the revocation if a certificate was issued concurrently', async () => {
  const it = await bench('h1', 'h2', 'h3');
  const honest = revoking(it);
  let asked = 0;
  it.certificates = {
    async leaving(server, options) {
      asked += 1;
      const plan = await honest.leaving(server, options);
      if (asked === 1)
        await it.bbs.commit([{ compare: [], puts: [{ key: `/host/${server}`, value: 'newer' }] }], options);
      return plan;
    },
  };
  await it.put(quorumKey, { ...emptyQuorum, change: removal('h3') });
  await it.lead();
  await it.clock.advance(10_000);
  expect(asked).toBe(2);
  expect(it.replica.state.revoked.has('S3')).toBe(true);
  expect(it.told().filter((line) => line.startsWith('server.removed'))).toHaveLength(1);
});

test('revokes nothing if the removal fails', async () => {
  const it = await bench('h1', 'h2', 'h3');
  it.certificates = revoking(it);
  for (const name of ['h1', 'h2']) it.members.silent.add(name);
  await it.put(quorumKey, { ...emptyQuorum, change: removal('h3') });
  await it.lead();
  await it.clock.advance(10 * 60_000);
  expect(it.replica.state.quorum?.value.last).toMatchObject({ server: 'h3', isDone: false });
  expect(it.replica.state.revoked.size).toBe(0);
});

test('transfers leadership before removing the leader', async () => {
  const { clock, members, lead, put } = await bench('h1', 'h2', 'h3');
  const change = { kind: 'remove', server: 'h1', at: clock.now(), by: 'alice', reason: 'asked for' } as const;
  await put(quorumKey, { ...emptyQuorum, change });
  await lead();
  await clock.advance(2_000);
  expect(members.calls).toEqual(['handOver h1 h2', 'remove h1']);
});

test('skips a host that rejects promotion, and records and logs its reason', async () => {
  const it = await bench('h1');
  it.refusal = new SkepError('InvalidStateTransition', 'it can be no server: no etcd');
  for (const name of ['h2', 'h3']) await it.host(name);
  await it.lead();
  await it.clock.advance(6_000);
  expect(it.replica.state.quorum?.value.last).toMatchObject({ server: 'h2', isDone: false });
  expect(it.replica.state.quorum?.value.passedOver['h2']?.why).toMatch(/no etcd/);
  expect(it.told()).toContain('server.unchanged h2: could not become a server: it can be no server: no etcd');
});

test('retries a promotion request if the host is unreachable', async () => {
  const it = await bench('h1');
  it.refusal = new SkepError('Unavailable', 'no link');
  for (const name of ['h2', 'h3']) await it.host(name);
  await it.lead();
  await it.clock.advance(8_000);
  expect(it.replica.state.quorum?.value.change?.server).toBe('h2');
  it.refusal = undefined;
  await it.clock.advance(5_000);
  expect(it.ordered).toContain('h2');
});

test('a deposed leader makes no further changes', async () => {
  const { clock, members, lead, depose, put, host, ordered } = await bench('h1');
  await put(settingsKey, { ...defaultBrainSettings, autoServers: true });
  await lead();
  await clock.advance(1_000);
  await depose();
  for (const name of ['h2', 'h3']) await host(name);
  await clock.advance(60_000);
  expect(ordered).toEqual([]);
  expect(members.calls).toEqual([]);
});

test('writes the record only when something changes', async () => {
  const { clock, lead, bbs, host } = await bench('h1');
  await host('h2');
  await lead();
  await clock.advance(10_000);
  const { revision } = bbs.store;
  await clock.advance(600_000);
  expect(bbs.store.revision).toBe(revision);
});

test('handles a removal request that arrives while polling a dead server', async () => {
  const { clock, members, lead, put, replica } = await bench('h1', 'h2', 'h3');
  members.silent.add('h3');
  const { statuses } = members;
  members.statuses = () => clock.sleep(500, forever).then(statuses);
  await lead();
  await put(quorumKey, { ...emptyQuorum, change: removal('h3') });
  await clock.advance(10_000);
  expect(members.calls).toEqual(['remove unreachable h3']);
  expect(replica.state.quorum?.value.last).toMatchObject({ server: 'h3', isDone: true });
});

test.each([
  ['remove', 'h3'],
  ['handOver', 'h1'],
] as const)('records the error while %s fails in etcd, then gives up', async (step, server) => {
  const { clock, members, lead, put, replica } = await bench('h1', 'h2', 'h3');
  members[step] = () => Promise.reject(new SkepError('Unavailable', 'etcd says no'));
  await put(quorumKey, { ...emptyQuorum, change: { ...removal(server), at: clock.now() } });
  await lead();
  await clock.advance(5_000);
  expect(replica.state.quorum?.value).toMatchObject({ change: { server }, next: { text: 'etcd says no' } });
  await clock.advance(5 * 60_000);
  const { change, next, last } = replica.state.quorum?.value ?? emptyQuorum;
  expect([change, next]).toEqual([undefined, undefined]);
  expect(last).toMatchObject({ server, isDone: false, outcome: 'etcd says no' });
});

/** h3 is removed while it is down. */
async function withFormerServer() {
  const world = await bench('h1', 'h2', 'h3');
  const change = { kind: 'remove', server: 'h3', at: world.clock.now(), by: 'ann', reason: '' } as const;
  world.certificates = { leaving: async () => ({ compare: [], puts: [], serials: [] }) };
  world.members.silent.add('h3');
  await world.put(quorumKey, { ...emptyQuorum, change });
  await world.lead();
  await world.clock.advance(10_000);

  const former = () => Object.keys(world.replica.state.quorum?.value.formerServers ?? {});
  expect(former()).toEqual(['h3']);
  return { world, former };
}

const oldState = '/var/lib/skep/etcd/data.left-1';

test('a removed server is told to delete its state once it has stood down, until it confirms', async () => {
  const { world, former } = await withFormerServer();
  for (const serving of [{ is: true, oldState }, { is: false }]) {
    await world.host('h3', { can: false, ...serving });
    await world.clock.advance(10_000);
    expect([world.cleaned, former()]).toEqual([[], ['h3']]);
  }

  world.refusal = new SkepError('Unavailable', 'read-only file system');
  await world.host('h3', { can: false, is: false, oldState });
  await world.clock.advance(10_000);
  expect(former()).toEqual(['h3']);

  world.refusal = undefined;
  await world.clock.advance(10_000);
  expect([world.cleaned, former()]).toEqual([['h3'], []]);
});

test('a server that was removed before a restore keeps its state, and stays reported', async () => {
  const { world, former } = await withFormerServer();
  const at = world.clock.now();
  await world.put(restoredKey, { v: 1, from: 'backup', at, asOf: 1, revision: 1, keepUntil: at });
  await world.host('h3', { can: false, is: false, oldState });
  await world.clock.advance(10_000);
  expect([world.cleaned, former()]).toEqual([[], ['h3']]);
});

test('a server that no quorum removed keeps its state', async () => {
  const { host, lead, clock, cleaned } = await bench('h1');
  await host('h3', { can: false, is: false, oldState });
  await lead();
  await clock.advance(10_000);
  expect(cleaned).toEqual([]);
});

test.each([
  ['is still running', { phase: 'retire' }, ['h3']],
  ['was cancelled', { isBack: true }, ['h3']],
  ['began before the removal', { startedAt: 0 }, ['h3']],
  ['has finished', {}, []],
] as const)('a former server after a CA rotation that %s', async (_case, change, expected) => {
  const { world, former } = await withFormerServer();
  const at = world.clock.now();
  const trust = { epoch: 3, phase: 'steady', isBack: false, startedAt: at, startedBy: 'ann', at } as const;
  await world.put(trustKey, { v: 1, ...trust, ...change });
  await world.clock.advance(10_000);
  expect(former()).toEqual(expected);
});
