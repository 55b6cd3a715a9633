/**
 * After a long network partition, TCP waits up to two minutes before it retries on an existing connection. Clients
 * must not wait for that, because a new connection would work immediately.
 */
import { expect, onTestFinished, test } from 'vitest';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { etcdBbs } from '../../../src/store/etcd/etcd-bbs.ts';
import { memberStatus } from '../../../src/store/etcd/member-client.ts';
import { etcdBed } from '../../kit/store/etcd-member.ts';
import { tcpProxy } from '../../kit/tcp-proxy.ts';
import { eventually } from '../../kit/wait.ts';

const { signal } = new AbortController();

async function startProxiedMember() {
  const bed = await etcdBed();
  const member = bed.member('one');
  const proxy = await tcpProxy(Number(new URL(member.clientUrl).port));
  onTestFinished(async () => {
    await proxy.close();
    await bed.cleanUp();
  });
  await (await bed.start(member)).ready(30_000, signal);
  return proxy;
}

test('the status of a remote member is read again after its connection has stalled', async () => {
  const proxy = await startProxiedMember();
  const status = memberStatus({ clientUrl: `http://${proxy.address}`, isRemote: true, clock: systemClock });
  onTestFinished(() => status.close());
  const { memberId } = await eventually(() => status.read(signal));

  proxy.stallConnections();
  await expect(status.read(signal)).rejects.toThrow('no response');

  expect(await eventually(() => status.read(signal))).toMatchObject({ memberId });
});

test('a connection attempt that hangs is replaced', async () => {
  const proxy = await startProxiedMember();
  const bbs = etcdBbs({ endpoints: [proxy.address], clock: systemClock, log: silentLog, rng: seededRng(1) });
  onTestFinished(() => bbs.close());

  proxy.silence('everything');
  await expect(bbs.read(['/key'], { signal: AbortSignal.timeout(500) })).rejects.toThrow();
  await eventually(() => expect(proxy.connections).toBeGreaterThan(0));
  proxy.stallConnections();
  proxy.silence('nothing');

  expect(await eventually(() => bbs.read(['/key'], { signal }))).toHaveProperty('revision');
});
