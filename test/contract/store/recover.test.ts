/** Tests `skep server recover` with real etcd members, after a crash that left the survivor's commit index behind. */
import { dirname } from 'node:path';
import { afterEach, assert, beforeEach, expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import { checkAgentConfig } from '../../../src/daemon/core/agent-config.ts';
import { recover } from '../../../src/daemon/recover.ts';
import { root } from '../../../src/store/core/keys.ts';
import { type EtcdBbs, etcdBbs } from '../../../src/store/etcd/etcd-bbs.ts';
import { etcdMembers } from '../../../src/store/etcd/etcd-members.ts';
import type { EtcdOptions, EtcdSupervisor } from '../../../src/store/etcd/supervisor.ts';
import { type EtcdBed, etcdBed } from '../../kit/store/etcd-member.ts';
import { eventually } from '../../kit/wait.ts';

const { signal } = new AbortController();
const prefix = `${root}domain/`;

let bed: EtcdBed;
beforeEach(async () => {
  bed = await etcdBed();
});
afterEach(() => bed.cleanUp());

async function start(member: EtcdOptions): Promise<EtcdSupervisor> {
  const supervisor = await bed.start(member);
  await supervisor.ready(30_000, signal);
  return supervisor;
}

async function join(via: EtcdOptions, member: EtcdOptions): Promise<EtcdSupervisor> {
  const members = etcdMembers({ clientUrl: via.clientUrl, clock: systemClock });
  onTestFinished(() => members.close());
  const initialCluster = await eventually(() => members.add(member.name, member.peerUrl, { signal }));
  const supervisor = await start({ ...member, initialCluster, initialClusterState: 'existing' });
  await eventually(() => members.promote(member.name, { signal }));
  return supervisor;
}

function connect({ clientUrl }: EtcdOptions): EtcdBbs {
  const bbs = etcdBbs({ endpoints: [clientUrl], clock: systemClock, log: silentLog, rng: systemRng });
  onTestFinished(() => bbs.close());
  return bbs;
}

/** Holds the follower back, so that all writes are logged before any commits. etcd does not sync that commit index. */
async function writeInOneBatch(bbs: EtcdBbs, follower: EtcdSupervisor, count: number): Promise<void> {
  await bbs.list(prefix, { signal });
  assert(follower.pid !== undefined);
  process.kill(follower.pid, 'SIGSTOP');

  const writes = Array.from({ length: count }, (_, index) => {
    const key = `${prefix}${index}`;
    const mutation = { compare: [{ key, revision: 0 }], puts: [{ key, value: '{}' }] };
    return eventually(() => bbs.commit([mutation], { signal }));
  });
  await systemClock.sleep(200, signal);
  process.kill(follower.pid, 'SIGCONT');
  await Promise.all(writes);
}

async function recoverOn({ name, dataDir, clientUrl, peerUrl }: EtcdOptions): Promise<void> {
  const ports = { etcdClient: Number(new URL(clientUrl).port), etcdPeer: Number(new URL(peerUrl).port) };
  const checked = checkAgentConfig({ name, dataDir: dirname(dataDir), insecure: true, ports });
  assert(checked.ok);
  await recover({ config: checked.config, signal, confirm: async () => undefined, say: () => undefined });
}

test.each([1, 12])(
  'a server that joins after a recovery has the same state, if the crash followed %i writes',
  async (count) => {
    // Named after the directory in which an agent keeps its store.
    const survivor = bed.member('etcd');
    const lost = bed.member('lost', '127.0.0.2');
    const leader = await start(survivor);
    const follower = await join(survivor, lost);
    await writeInOneBatch(connect(survivor), follower, count);
    // etcd flushes its database every 100 ms.
    await systemClock.sleep(500, signal);
    await Promise.all([bed.abandon(leader), bed.abandon(follower)]);
    await Promise.all([bed.kill(survivor), bed.kill(lost)]);

    await recoverOn(survivor);
    await start(survivor);
    const newcomer = bed.member('newcomer', '127.0.0.3');
    await join(survivor, newcomer);

    const stateOf = (member: EtcdOptions) => connect(member).list(root, { signal });
    const recovered = await stateOf(survivor);
    expect(recovered.records.filter(({ key }) => key.startsWith(prefix))).toHaveLength(count);
    expect(await stateOf(newcomer)).toEqual(recovered);
  },
);
