/** Tests membership with three real etcd members on loopback addresses: joining, leader loss, restart and removal. */
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { etcdBbs } from '../../../src/store/etcd/etcd-bbs.ts';
import { etcdMembers } from '../../../src/store/etcd/etcd-members.ts';
import { memberStatus } from '../../../src/store/etcd/member-client.ts';
import type { EtcdOptions, EtcdSupervisor } from '../../../src/store/etcd/supervisor.ts';
import type { Members } from '../../../src/store/members.ts';
import { permanentErrorsDuring } from '../../kit/store/busy-clients.ts';
import { type EtcdBed, etcdBed } from '../../kit/store/etcd-member.ts';
import { eventually } from '../../kit/wait.ts';

const options = { signal: new AbortController().signal };

let bed: EtcdBed;
let first: EtcdOptions;
let members: Members & { close(): void };

beforeEach(async () => {
  bed = await etcdBed();
  first = bed.member('one');
  await (await bed.start(first)).ready(30_000, options.signal);
  members = etcdMembers({ clientUrl: first.clientUrl, clock: systemClock });
});
afterEach(async () => {
  members.close();
  await bed.cleanUp();
});

/** Adds a server through the first one and waits until it is a voting member. */
async function join(
  name: string,
  address: string,
): Promise<{ options: EtcdOptions; supervisor: EtcdSupervisor }> {
  const alone = bed.member(name, address);
  const initialCluster = await eventually(() => members.add(name, alone.peerUrl, options));
  const joining = { ...alone, initialCluster, initialClusterState: 'existing' as const };
  const supervisor = await bed.start(joining);
  await supervisor.ready(30_000, options.signal);
  await eventually(() => members.promote(name, options));
  return { options: joining, supervisor };
}

async function leaderOf(client: EtcdOptions): Promise<{ leaderId: string; memberId: string }> {
  const status = memberStatus({ clientUrl: client.clientUrl, clock: systemClock });
  try {
    return await status.read(options.signal);
  } finally {
    status.close();
  }
}

test("a cached member list picks up another server's changes", async () => {
  const status = memberStatus({ clientUrl: first.clientUrl, clock: systemClock });
  const other = etcdMembers({ clientUrl: first.clientUrl, status, clock: systemClock });
  onTestFinished(() => {
    other.close();
    status.close();
  });
  const asking = { ...options, maxAgeMs: 50 };
  const names = async (): Promise<string[]> => (await other.list(asking)).map(({ server }) => server);
  expect(await names()).toEqual(['one']);
  // The cached list is reused, because nothing has changed.
  await systemClock.sleep(100, options.signal);
  expect(await names()).toEqual(['one']);
  await members.add('two', bed.member('two', '127.0.0.2').peerUrl, options);
  await eventually(async () => expect(await names()).toEqual(['', 'one']));
});

test('a single member lists itself and reports itself as leader', async () => {
  const [only] = await members.list(options);
  expect(only).toMatchObject({
    server: 'one',
    learner: false,
    peerUrls: [first.peerUrl],
    clientUrls: [first.clientUrl],
  });
  const status = await leaderOf(first);
  expect(status.memberId).toBe(only?.id);
  expect(status.leaderId).toBe(only?.id);
});

test('caches responses up to the given maximum age, and refreshes the member list after a change', async () => {
  const hourMs = 3_600_000;
  const status = memberStatus({ clientUrl: first.clientUrl, clock: systemClock });
  try {
    const told = await status.read(options.signal, hourMs);
    expect(await members.list({ ...options, maxAgeMs: hourMs })).toHaveLength(1);
    await members.add('two', 'http://127.0.0.2:1', options);
    expect(await members.list({ ...options, maxAgeMs: hourMs })).toHaveLength(2);
    expect(await status.read(options.signal, hourMs)).toBe(told);
    expect(await status.read(options.signal)).not.toBe(told);
  } finally {
    status.close();
  }
});

test('servers join one by one, as learners, and are promoted when they have caught up', async () => {
  const two = bed.member('two', '127.0.0.2');
  const initialCluster = await members.add('two', two.peerUrl, options);
  expect(initialCluster.split(',').toSorted()).toEqual([`one=${first.peerUrl}`, `two=${two.peerUrl}`]);
  expect(await members.add('two', two.peerUrl, options)).toBe(initialCluster);
  const waiting = (await members.list(options)).find((member) => member.learner);
  expect(waiting).toMatchObject({ server: '', peerUrls: [two.peerUrl] });
  await expect(members.add('three', 'http://127.0.0.3:1', options)).rejects.toMatchObject({ code: 'Busy' });
  await expect(members.promote(two.peerUrl, options)).rejects.toMatchObject({ code: 'Unavailable' });

  const supervisor = await bed.start({ ...two, initialCluster, initialClusterState: 'existing' });
  await supervisor.ready(30_000, options.signal);
  expect(await leaderOf(two)).toMatchObject({ learner: true });
  await eventually(() => members.promote('two', options));
  await members.promote('two', options);
  // The leader has committed the promotion, but the member learns of it slightly later.
  await eventually(async () => expect(await leaderOf(two)).toMatchObject({ learner: false }));

  await join('three', '127.0.0.3');
  expect((await members.list(options)).map(({ server, learner }) => [server, learner])).toEqual([
    ['one', false],
    ['three', false],
    ['two', false],
  ]);
});

test('a member that restarts on a new address registers it with the others', async () => {
  const two = await join('two', '127.0.0.2');
  await two.supervisor.stop();
  const { clientUrl, peerUrl, ...rest } = bed.member('two', '127.0.0.3');
  await (await bed.start({ ...rest, clientUrl, peerUrl })).ready(30_000, options.signal);
  const own = etcdMembers({ clientUrl, clock: systemClock });
  onTestFinished(() => own.close());
  const registered = async () => (await members.list(options))[1]?.peerUrls;
  expect(await registered()).toEqual([two.options.peerUrl]);

  await eventually(() => own.updatePeerUrl('two', peerUrl, options));
  await eventually(async () => expect(await registered()).toEqual([peerUrl]));
  expect(await own.updatePeerUrl('two', peerUrl, options)).toBe(false);
});

test('rejects a duplicate name, a duplicate address and an unknown server with specific errors', async () => {
  await expect(members.add('one', 'http://127.0.0.2:1', options)).rejects.toMatchObject({
    code: 'ResourceExists',
    hint: expect.stringContaining('another name') as string,
  });
  await expect(members.add('two', first.peerUrl, options)).rejects.toMatchObject({
    code: 'ResourceExists',
    message: expect.stringContaining('one') as string,
  });
  await expect(members.remove('nobody', options)).rejects.toMatchObject({
    code: 'ResourceNotFound',
    hint: expect.stringContaining('one') as string,
  });
});

test('a learner that never starts can be removed by its address', async () => {
  await members.add('two', 'http://127.0.0.2:1', options);
  await members.remove('http://127.0.0.2:1', options);
  expect(await members.list(options)).toHaveLength(1);
});

test('a member that is out of space accepts writes again after defragmentation', async () => {
  const [only] = await members.list(options);
  const body = JSON.stringify({
    action: 'ACTIVATE',
    alarm: 'NOSPACE',
    memberID: BigInt(`0x${only?.id}`).toString(),
  });
  await fetch(`${first.clientUrl}/v3/maintenance/alarm`, { method: 'POST', body });
  const endpoints = [new URL(first.clientUrl).host];
  const bbs = etcdBbs({ endpoints, clock: systemClock, log: silentLog, rng: seededRng(1) });
  const write = () => bbs.commit([{ compare: [], puts: [{ key: '/a', value: 'x' }] }], options);
  await expect(write()).rejects.toMatchObject({
    hint: expect.stringContaining('skep server defrag') as string,
  });
  const status = memberStatus({ clientUrl: first.clientUrl, clock: systemClock });
  expect((await status.read(options.signal)).isFull).toBe(true);
  const { beforeBytes, afterBytes } = await members.defragment('one', options);
  expect((await status.read(options.signal)).isFull).toBe(false);
  status.close();
  expect(beforeBytes).toBeGreaterThan(0);
  expect(afterBytes).toBeLessThanOrEqual(beforeBytes);
  expect(await write()).toMatchObject([{ committed: true }]);
  bbs.close();
});

test('an unreachable member fails with Unavailable', async () => {
  const nowhere = etcdMembers({ clientUrl: 'http://127.0.0.1:1', clock: systemClock });
  await expect(nowhere.list(options)).rejects.toMatchObject({ code: 'Unavailable' });
  nowhere.close();
});

test('a leader transfers Raft leadership before stopping, and a removed member reports its removal', async () => {
  const two = await join('two', '127.0.0.2');
  const three = await join('three', '127.0.0.3');
  const third = etcdMembers({ clientUrl: three.options.clientUrl, clock: systemClock });
  const led = await leaderOf(first);
  expect(led.leaderId).toBe(led.memberId);
  const stopped = await bed.start(first);
  await stopped.stop();
  const after = await leaderOf(three.options);
  expect(after.leaderId).not.toBe('0');
  expect(after.leaderId).not.toBe(led.memberId);

  // Remove the stopped member first. etcd rejects a removal that would cost it quorum.
  await eventually(() => third.remove('one', options));
  await eventually(() => third.remove('two', options));
  const gone = (): void => expect(two.supervisor.health.reason).toContain('removed from the cluster');
  await eventually(gone);
  third.close();
});

test('writes that arrive during a leadership transfer can be retried', async () => {
  await join('two', '127.0.0.2');
  const endpoints = [new URL(first.clientUrl).host];
  const bbs = etcdBbs({ endpoints, clock: systemClock, log: silentLog, rng: seededRng(1) });
  onTestFinished(() => bbs.close());
  const write = () => bbs.commit([{ compare: [], puts: [{ key: '/key', value: '1' }] }], options);
  const transfer = async () => {
    await eventually(() => members.handOver('one', 'two', options));
    await eventually(() => members.handOver('two', 'one', options));
  };

  expect(await permanentErrorsDuring(transfer, write)).toEqual([]);
});

test.each([true, false])(
  'disconnects a member before removing it only if it is unreachable (%s)',
  async (isUnreachable) => {
    const { peerUrl } = bed.member('two', '127.0.0.2');
    await members.add('two', peerUrl, options);
    const disconnected: [url: string, memberCount: number][] = [];
    const disconnect = async (url: string) =>
      void disconnected.push([url, (await members.list(options)).length]);
    const remover = etcdMembers({ clientUrl: first.clientUrl, disconnect, clock: systemClock });
    onTestFinished(() => remover.close());

    await remover.remove(peerUrl, { ...options, isUnreachable });

    expect(disconnected).toEqual(isUnreachable ? [[peerUrl, 2]] : []);
    expect(await members.list(options)).toHaveLength(1);
  },
);
