import { expect, test } from 'vitest';
import { AlertWorld, fullDisk, urlOf } from '../../../test/kit/alerts/alert-world.ts';
import { openValue, randomKey, sealValue } from '../../base/node/sealing.ts';
import { StoreFailure } from '../../store/core/failure.ts';
import { leaderKey } from '../../store/core/keys.ts';
import type { MemberStatus } from '../../store/members.ts';
import type { ApiContext } from '../context.ts';
import { operations } from '../http/operations.ts';
import { targetKey } from './records.ts';

const [lost, back] = ['firing quorum.lost', 'resolved quorum.lost'];

/** Simulates quorum loss, with `s2` surviving. */
async function withoutMajority(
  more: Partial<ApiContext> = {},
  before?: (world: AlertWorld) => Promise<unknown>,
) {
  const world = await AlertWorld.start(more);
  await world.add('ops');
  await before?.(world);
  await world.seconds(2);
  world.stopServer('s1');
  world.bbs.setAvailable(false);
  return world;
}

async function returns(world: AlertWorld): Promise<void> {
  world.bbs.setAvailable(true);
  world.elect('s2');
  await world.seconds(300);
}

test('the surviving server reports quorum loss and recovery once each', async () => {
  const world = await withoutMajority();
  await world.seconds(45);
  expect(world.messages('ops')).toMatchObject([{ code: 'quorum.lost', server: 's2', severity: 'error' }]);
  await world.seconds(3_600);
  await returns(world);
  expect(world.got('ops')).toEqual([lost, back]);
});

test('does not report a 20-second quorum loss', async () => {
  const world = await withoutMajority();
  await world.seconds(20);
  await returns(world);
  expect(world.got('ops')).toEqual([]);
});

test('an agent that starts without quorum alerts from its local copy, once across restarts', async () => {
  const world = await withoutMajority();
  expect(world.files.get('s2')).not.toMatch(/s3cret|ops/);
  for (let start = 0; start < 4; start++) {
    world.stopServer('s2');
    world.startServer('s2');
    await world.seconds(50);
    expect(world.got('ops')).toEqual([lost]);
  }
  world.stopServer('s2');
  world.startServer('s2');
  await returns(world);
  expect(world.got('ops')).toEqual([lost, back]);
});

test('an agent that is killed just after the message does not repeat it', async () => {
  const world = await withoutMajority({ memberStatuses: () => new Promise(() => undefined) });
  await world.clock.advanceUntil(() => world.got('ops').length > 0, 60_000);
  await world.clock.advance(200);
  world.stopServer('s2');
  world.startServer('s2');
  await world.seconds(120);
  expect(world.got('ops')).toEqual([lost]);
});

test('a full disk does not stop the message', async () => {
  const world = await withoutMajority();
  world.isDiskFull = true;
  await world.seconds(600);
  expect(world.got('ops')).toEqual([lost]);
});

test('a server whose own etcd is down leaves the message to the leader', async () => {
  const memberStatuses = async () => new Map([['m1', { leaderId: 'm1', keepsUp: true } as MemberStatus]]);
  const world = await withoutMajority({ memberStatuses });
  await world.seconds(600);
  expect(world.got('ops')).toEqual([]);
});

test.each([
  ['the others had a leader', false, []],
  ['there was no leader', true, [back]],
])(
  'reports recovery after isolation only if quorum was really lost: %s',
  async (_how, isElected, expected) => {
    const world = await withoutMajority();
    world.sender.behave(urlOf('ops'), { does: 'hang' });
    await world.seconds(300);
    world.bbs.setAvailable(true);
    if (isElected) world.elect('s2');
    await world.seconds(10);
    world.sender.behave(urlOf('ops'), { does: 'accept' });
    await world.seconds(600);
    expect(world.got('ops')).toEqual(expected);
  },
);

test('mutes still apply without quorum', async () => {
  const world = await withoutMajority({}, (it) =>
    it.done(operations.muteAlerts(it.context, { body: { forMs: 600_000 } }, it.call)),
  );
  await world.seconds(580);
  expect(world.got('ops')).toEqual([]);
  await world.seconds(30);
  expect(world.got('ops')).toEqual([lost]);
});

test('creates the local copy on new servers, replaces a damaged one and deletes all with the last channel', async () => {
  const world = await AlertWorld.start();
  await world.add('ops');
  world.files.set('s4', '{"v":1,');
  for (const server of ['s3', 's4']) world.startServer(server);
  await world.seconds(10);
  expect([...world.files.values()].map((text) => JSON.parse(text ?? '').sealed.length > 100)).toEqual(
    Array(4).fill(true),
  );
  await world.done(operations.removeAlertChannel(world.context, { params: { name: 'ops' } }, world.call));
  await world.seconds(2);
  expect([...world.files.values()]).toEqual(Array(4).fill(undefined));
});

test('re-encrypts the local copy after a key rotation', async () => {
  let key = randomKey();
  const vault = {
    seal: async (at: string, value: Uint8Array) => sealValue(key, at, value),
    open: async (at: string, sealed: string) =>
      openValue(key, at, sealed) ?? Promise.reject(new Error('no key')),
  };
  const world = await withoutMajority({ vault }, async (it) => {
    await it.seconds(2);
    const value = await vault.open(targetKey('ops'), it.bbs.store.get(targetKey('ops'))?.value ?? '');
    key = randomKey();
    it.store({ key: targetKey('ops'), value: await vault.seal(targetKey('ops'), value) });
    await it.seconds(61);
  });
  world.stopServer('s2');
  world.startServer('s2', { vault });
  await world.seconds(50);
  expect(world.got('ops')).toEqual([lost]);
});

async function withFullStore() {
  const etcd = { isFull: true, answers: true };
  const memberStatuses = async () => {
    if (!etcd.answers) throw new Error('no answer');
    return new Map([['m1', { leaderId: 'm1', isFull: etcd.isFull } as MemberStatus]]);
  };
  const world = await AlertWorld.start({ memberStatuses });
  await world.add('ops');
  await world.seconds(2);
  const commit = world.bbs.commit.bind(world.bbs);
  world.bbs.commit = (...args) =>
    etcd.isFull
      ? Promise.reject(new StoreFailure('final', 'Unavailable', 'space exceeded'))
      : commit(...args);
  return { world, etcd, memberStatuses };
}

test('the leader reports a full store once, and sends pending alerts when space is freed', async () => {
  const { world, etcd, memberStatuses } = await withFullStore();
  world.troubles = [fullDisk()];
  await world.seconds(45);
  expect(world.messages('ops')).toMatchObject([
    { code: 'store.full', server: 's1', severity: 'error', hint: expect.stringContaining('defrag') },
  ]);
  world.stopServer('s1');
  world.startServer('s1', { memberStatuses });
  etcd.answers = false;
  await world.seconds(600);
  etcd.answers = true;
  await world.seconds(600);
  expect(world.got('ops')).toEqual(['firing store.full']);
  etcd.isFull = false;
  world.elect('s2');
  await world.seconds(300);
  expect(world.got('ops')).toEqual(['firing store.full', 'firing disk.full', 'resolved store.full']);
});

test('the heartbeat stops while an alert waits for a full store', async () => {
  const { world, etcd } = await withFullStore();
  etcd.isFull = false;
  await world.add('ping', { kind: 'heartbeat' });
  await world.seconds(10);
  etcd.isFull = true;
  world.troubles = [fullDisk()];
  await world.seconds(600);
  expect(world.messages('ping')).toHaveLength(1);
});

test('each server reports a full store if it prevents electing a leader', async () => {
  const { world } = await withFullStore();
  world.stopServer('s1');
  world.bbs.store.commit([{ compare: [], puts: [], deletes: [leaderKey] }], undefined);
  await world.seconds(600);
  expect(world.messages('ops')).toMatchObject([{ code: 'store.full', server: 's2' }]);
});

test('an earlier muted quorum loss does not delay the recovery message', async () => {
  const world = await withoutMajority({}, (it) =>
    it.done(operations.muteAlerts(it.context, { body: { forMs: 200_000 } }, it.call)),
  );
  await world.seconds(120);
  world.bbs.setAvailable(true);
  await world.seconds(100);
  world.bbs.setAvailable(false);
  await world.seconds(50);
  world.stopServer('s2');
  world.startServer('s2');
  await world.seconds(50);
  world.bbs.setAvailable(true);
  await world.seconds(80);
  expect(world.got('ops')).toEqual([lost, back]);
});

test.each([0, 1, 2, 3])('an idle follower saves a channel that is added after %i s', async (seconds) => {
  const world = await AlertWorld.start();
  await world.seconds(20 + seconds);
  await world.add('ops');
  await world.seconds(1);

  world.stopServer('s1');
  world.bbs.setAvailable(false);
  await world.seconds(45);

  expect(world.got('ops')).toEqual([lost]);
});
