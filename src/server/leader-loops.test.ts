/** Tests that every leader loop fences its writes. A new loop needs an entry in `work`. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { FakeSender } from '../../test/kit/alerts/fake-sender.ts';
import { buildService, buildShop, knowingCell } from '../../test/kit/applications/application-world.ts';
import { buildCell, buildDesired, buildTask } from '../../test/kit/builders.ts';
import { CellRequests } from '../../test/kit/cells/cell-requests.ts';
import { testContext } from '../../test/kit/server-context.ts';
import { buildVolume } from '../../test/kit/volumes/volume-play.ts';
import { routes } from '../api/endpoints.ts';
import { x509Maker } from '../base/node/x509-maker.ts';
import { desiredLrpSpecSchema } from '../model/desired-lrp.ts';
import type { CellId } from '../model/ids.ts';
import { scheduleSpecSchema } from '../model/schedule.ts';
import type { Volume } from '../model/volume.ts';
import { backupDefaults } from '../model/volume-backup.ts';
import { withFailover } from '../rules/failover-setting.ts';
import type { Bbs } from '../store/bbs.ts';
import { encode } from '../store/core/codec.ts';
import {
  cellSpecKey,
  clusterBackupKey,
  desiredKey,
  leaderKey,
  presenceKey,
  rolloutKey,
  routeCertificateKey,
  taskKey,
  volumeKey,
} from '../store/core/keys.ts';
import type { ApiContext, Call } from './context.ts';
import { operations } from './http/operations.ts';
import { leaderLoops } from './leader-loops.ts';
import { rehearsalKey } from './rehearsals/records.ts';
import type { Issuing } from './routes/https/obtain.ts';
import { scheduleKey } from './schedules/records.ts';
import { put, write } from './write.ts';

const seed = (context: ApiContext, call: Call, ...record: Parameters<typeof put>) =>
  write(context, call, [], () => ({ puts: [put(...record)], result: undefined }));

/** Gives each loop something to write. */
const work: Record<string, (context: ApiContext, call: Call) => Promise<unknown>> = {
  'volume-jobs': (context, call) => {
    const id = { domain: 'default', name: 'data', id: 'v1' };
    const job = { kind: 'copy', id: 'j1', since: 0 } as const;
    const home = 'a' as CellId;
    const volume: Volume = { v: 1, ...id, home, epoch: 1, data: 's1', sets: [], createdAt: 0, job };
    return seed(context, call, volumeKey(id), volume);
  },
  // The loop records that the volume has no standby copy.
  failover: (context, call) => {
    const volume = withFailover(buildVolume('data', 'a'), { maxLossMs: 180_000 }, 0);
    return seed(context, call, volumeKey(volume), volume);
  },
  async applications(context, call) {
    const [params, spec] = [{ name: 'shop' }, buildShop([buildService('web')])];
    const plan = await operations.planApplication(
      context,
      { params, body: routes.planApplication.body.parse({ spec }) },
      call,
    );
    const body = routes.applyApplication.body.parse({ spec, basis: plan.basis });
    await operations.applyApplication(context, { params, body }, call);
  },
  // The loop abandons a rehearsal whose server died while storing its secrets.
  rehearsals: (context, call) => {
    const names = {
      name: 'shop-rehearsal-a',
      id: 'r1',
      application: 'shop',
      purpose: 'up',
      by: 'ann',
    } as const;
    const none = { pauseLimitMs: 1_000, volumes: [], secrets: [], services: [], notes: [] };
    const times = { at: 0, since: -600_000, phase: 'preparing' } as const;
    return seed(context, call, rehearsalKey(names), { v: 1, ...names, ...times, ...none });
  },
  // The cell never connects, so the loop records a failure after its retries.
  async preparations(context, call) {
    const lrp = buildDesired();
    const { guid } = lrp;
    await seed(context, call, desiredKey(guid), lrp);
    await seed(context, call, presenceKey('a' as CellId), buildCell('a'));
    const turns = [{ index: 0, since: 0, preparation: { cellId: 'a' as CellId } }];
    const policy = { kind: 'update', by: 'ann', at: 0, atOnce: 1, timeoutMs: 1_000 } as const;
    await seed(context, call, rolloutKey(guid), { v: 1, guid, id: 'r1', ...policy, turns });
  },
  // The loop deletes a certificate that no route uses.
  certificates: (context, call) =>
    seed(context, call, routeCertificateKey('a.test'), { v: 1, name: 'a.test' }),
  // The loop wakes a sleeping service that has no route to wake it.
  autoscale: (context, call) => {
    const autoscale = { min: 0, max: 1, downAfterMs: 5_000, sleepAfterMs: 5_000 };
    const lrp = { ...buildDesired(), instances: 0, autoscale, autoscaled: { at: 0, text: 'sleeps' } };
    return seed(context, call, desiredKey(lrp.guid), lrp);
  },
  // The loop records the channel's first delivered heartbeat.
  alerts: (context, call) => {
    const body = routes.addAlertChannel.body.parse({ url: 'https://ping.test/a', kind: 'heartbeat' });
    return operations.addAlertChannel(context, { body }, call);
  },
  // The loop records the overdue runs as missed.
  schedules: (context, call) => {
    const job = { kind: 'in', service: 'web', args: ['true'] };
    const spec = scheduleSpecSchema.parse({ cron: '0 0 1 1 *', job });
    const facts = { changedAt: 0, changedBy: 'ann', doneUntil: 0, runs: [] };
    return seed(context, call, scheduleKey('night'), { v: 1, name: 'night', ...spec, ...facts });
  },
  // The loop records that it cannot read the repository.
  follow: (context, call) => {
    const body = routes.setFollow.body.parse({ url: 'https://git.test/shop' });
    return operations.setFollow(context, { params: { name: 'shop' }, body }, call);
  },
  // The overdue backup runs and fails, because the target's credentials are missing.
  'cluster-backups': (context, call) => {
    const facts = { target: '/backups', since: 0, owner: 'o', repository: 'r' };
    return seed(context, call, clusterBackupKey, { v: 1, ...backupDefaults, ...facts });
  },
  // The loop creates the watch record.
  'image-watch': (context, call) => {
    const lrp = buildDesired({ watchImage: {} });
    return seed(context, call, desiredKey(lrp.guid), lrp);
  },
  // The loop records that no cell is connected.
  callbacks: (context, call) => {
    const task = buildTask({ state: 'COMPLETED', completionCallbackUrl: 'http://a.test' });
    return seed(context, call, taskKey(task.guid), task);
  },
  // The loop starts the drain, because there is nothing left to move.
  drains: (context, call) => {
    const cellId = 'a' as CellId;
    const pendingDrain = { by: 'ann', at: 0, reason: '', anyway: true, alongside: [], moves: [] };
    return seed(context, call, cellSpecKey(cellId), { v: 1, cellId, pendingDrain });
  },
  async 'secret-updates'(context, call) {
    const secret = { params: { name: 'db' }, query: { kind: 'secret' } } as const;
    const set = (value: string) =>
      operations.setSecret(context, { ...secret, body: { base64: btoa(value), update: true } }, call);
    await set('one');
    const body = desiredLrpSpecSchema.parse({ guid: 'web', image: 'app', secrets: [{ name: 'db' }] });
    await operations.desireLrp(context, { body }, call);
    await set('two');
  },
};

/** @param successor becomes leader while the loop's first write is in flight */
async function lead(loop: (typeof leaderLoops)[number], successor?: string) {
  const server = new CellRequests();
  const { bbs, replica, clock, life } = server;
  onTestFinished(() => life.abort());
  const elect = (name: string) => {
    const leader = put(leaderKey, { v: 1, server: name, raftTerm: bbs.store.revision, since: 0 });
    bbs.store.commit([{ compare: [], puts: [leader] }], undefined);
    return bbs.store.revision;
  };
  await server.begin();
  await server.put(presenceKey('a' as CellId), encode('presence', knowingCell('a')));
  const fence = elect('host-a');
  const parts = { bbs, replica, clock, maker: x509Maker, alertSender: new FakeSender(clock) };
  const context = testContext(parts) as unknown as Issuing;
  const prepared = work[loop.name]?.(context, { actor: 'ann', signal: life.signal });
  await Promise.all([prepared, clock.advance(1_000)]);

  const writes: { readonly fence: number | undefined; readonly counted: boolean }[] = [];
  const commit: Bbs['commit'] = async (mutations, options) => {
    if (writes.length === 0 && successor !== undefined) elect(successor);
    const outcomes = bbs.store.commit(mutations, options.fence);
    for (const [at, { compare }] of mutations.entries()) {
      const counted = outcomes[at]?.committed === true;
      writes.push({ fence: compare.find(({ key }) => key === leaderKey)?.revision, counted });
    }
    return outcomes;
  };
  const watched = { read: bbs.read.bind(bbs), list: bbs.list.bind(bbs), commit } as Bbs;
  void loop.run({ ...context, bbs: watched }, life.signal);
  await clock.advance(loop.name === 'preparations' ? 300_000 : 60_000);
  return { writes, fence };
}

describe.each(leaderLoops)('the loop $name', (loop) => {
  test('fences every write', async () => {
    const { writes, fence } = await lead(loop);
    expect(writes[0]).toEqual({ fence, counted: true });
    expect(writes.filter((one) => one.fence !== fence)).toEqual([]);
  });

  test('writes nothing once another server is leader', async () => {
    const { writes, fence } = await lead(loop, 'host-b');
    expect(writes).toEqual([{ fence, counted: false }]);
  });

  test('cannot commit a write from an earlier term, and redoes it in the new one', async () => {
    const { writes, fence } = await lead(loop, 'host-a');
    expect(writes[0]).toEqual({ fence, counted: false });
    expect(writes[1]?.counted).toBe(true);
    expect(writes[1]?.fence).toBeGreaterThan(fence);
  });
});
