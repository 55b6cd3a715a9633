/** Backups and restores of a recovery group. */

import { expect, test } from 'vitest';
import { SkepError } from '../../../src/base/core/errors.ts';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import { login, passphrase, target } from '../../kit/volumes/backup-world.ts';
import {
  backUpCluster,
  blogOf,
  data,
  deploy,
  filesOf,
  openGroupedShop,
  recordOf,
  side,
  untilGrouped,
} from './grouped-shop.ts';
import { Shop } from './shop.ts';

const params = { name: 'shop' };
const lastBackupOf = (shop: Shop, text: string) => recordOf(shop, text).backup?.last;

test("'app restore' uses the last common backup, and the group forms again", async () => {
  const shop = await openGroupedShop();
  for (const text of [data, side]) filesOf(shop, text).set('orders', 'first');
  await backUpCluster(shop);
  const common = lastBackupOf(shop, data);
  expect(lastBackupOf(shop, side)).toMatchObject({ at: common?.at, group: expect.any(String) });

  for (const text of [data, side]) filesOf(shop, text).set('orders', 'second');
  await shop.ask('startVolumeBackup', { params: volumeIdOf(side) });
  await shop.settle();
  expect(lastBackupOf(shop, data)).toEqual(common);

  const plan = await shop.ask('planAppRestore', { params });
  expect(JSON.stringify(plan)).toContain('volume side has 1 newer backup');
  for (const service of ['db', 'vpn']) shop.writes.agreeToLeave(service);
  await shop.ask('restoreAppData', {
    params,
    body: { volumes: plan.volumes.map(({ id }) => id) },
  });
  await shop.settle();
  expect([data, side].map((text) => filesOf(shop, text).get('orders'))).toEqual(['first', 'first']);
  await untilGrouped(shop);
});

test('volumes are backed up separately if a common pause would be too long, and the restore plan says so', async () => {
  const shop = await openGroupedShop();
  const { engine } = shop.host(recordOf(shop, data).home);
  const pause = engine.pause.bind(engine);
  engine.pause = async (id, how) => {
    await pause(id, how);
    if (
      engine.running().filter(({ isPaused }) => isPaused).length > 1 &&
      recordOf(shop, data).job?.kind === 'backup'
    )
      await shop.stage.cluster.world.clock.sleep(8_000, how.signal);
  };
  await backUpCluster(shop, { pauseLimitMs: 5_000 });

  expect(recordOf(shop, data).ended?.['backup']?.text).toContain('not at the same moment as shop/side');
  expect(JSON.stringify(await shop.ask('planAppRestore', { params }))).toContain(
    'not all backed up at the same instant',
  );
});

test('volumes with the same backup schedule share a pause', async () => {
  const shop = await openGroupedShop();
  const dueAt = new Date(shop.stage.now + 90_000);
  const schedule = `${dueAt.getUTCMinutes()} ${dueAt.getUTCHours()} * * *`;
  for (const text of [data, side]) {
    const body = { target: `${target}/${text}`, ...login, password: passphrase, schedule, timeZone: 'UTC' };
    await shop.ask('setVolumeBackup', { params: volumeIdOf(text), body });
  }
  await shop.stage.advance(110_000);

  expect(lastBackupOf(shop, side)).toMatchObject({
    at: lastBackupOf(shop, data)?.at,
    group: expect.any(String),
  });
});

test("an application's volumes on one host share a pause without failover too", async () => {
  const shop = await Shop.start();
  const onOneHost = { placement: { constraints: [`node.hostname == ${[...shop.state.cells.keys()][0]}`] } };
  await deploy(shop, { ...blogOf({ db: onOneHost, web: onOneHost }), failover: undefined });
  await backUpCluster(shop);

  const { at, group } = lastBackupOf(shop, 'blog/db') ?? expect.unreachable();
  expect(group).toBeDefined();
  expect(lastBackupOf(shop, 'blog/web')).toMatchObject({ at, group });
});

test('a pause of minutes restarts and fails over nothing, not even a dependent on another host', async () => {
  const shop = await openGroupedShop();
  const { world } = shop.stage.cluster;
  const { home, epoch } = recordOf(shop, data);
  const { engine } = shop.host(home);
  const isPaused = () => engine.running().some((container) => container.isPaused);
  Object.assign(world.images, { client: { execs: () => ({ code: isPaused() ? 1 : 0 }) } });
  const client = {
    image: 'client',
    mounts: [],
    checks: [{ kind: 'command', args: ['ping-database'], intervalMs: 5_000 }],
    placement: { constraints: [`node.hostname != ${home}`] },
  };
  await deploy(shop, { ...blogOf({ client }), failover: undefined });

  // Reading the changes is slow, and a local copy does not fit.
  const openVolume = world.target.openVolume.bind(world.target);
  world.target.openVolume = (repository) => {
    const open = openVolume(repository);
    return {
      ...open,
      async pass(path, options) {
        await world.clock.sleep(options.of === 'paused' ? 200_000 : 30_000, options.signal);
        return await open.pass(path, options);
      },
    };
  };
  const folders = shop.host(home).disk?.folders ?? expect.unreachable();
  folders.copyInPasses = () => Promise.reject(new SkepError('InsufficientResources', 'the disk is full'));

  const instances = () =>
    [...shop.state.actual.values()].flatMap((all) =>
      [...all.values()].map(({ ordinary }) => ordinary?.value.instanceGuid),
    );
  const before = instances();
  await backUpCluster(shop, {}, 900_000);

  expect(lastBackupOf(shop, data)?.pauseMs).toBeGreaterThanOrEqual(200_000);
  expect(recordOf(shop, data)).toMatchObject({ home, epoch });
  expect(instances()).toEqual(before);
  await untilGrouped(shop);
});
