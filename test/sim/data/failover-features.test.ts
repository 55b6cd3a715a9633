/** Automatic failover together with backups, restores, other kinds of mounts, alerts and the terminal UI. */

import { expect, test } from 'vitest';
import { parseManifest } from '../../../src/api/backups/parse-manifest.ts';
import { withTimes } from '../../../src/api/moments.ts';
import { readText } from '../../../src/base/file-repository.ts';
import {
  backupsIn,
  manifestFile,
  repositoryAt,
  repositoryOfVolume,
  storePath,
} from '../../../src/model/backup-manifest.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import { incidentsOf } from '../../../src/server/incidents/incidents.ts';
import { findProblems } from '../../../src/server/status/problems.ts';
import { changeVolumes } from '../../../src/server/volumes/change.ts';
import { volumePage, volumesPage } from '../../../src/tui/core/volumes/volume-pages.ts';
import { drivePage } from '../../kit/tui/page-driver.ts';
import { login, passphrase, target } from '../../kit/volumes/backup-world.ts';
import { backUpCluster, filesOf } from './grouped-shop.ts';
import { Shop } from './shop.ts';
import { specOf } from './shop-file.ts';
import { maxLossMs } from './write-checker.ts';

const data = 'shop/data';
const params = volumeIdOf(data);

async function openShop(): Promise<Shop> {
  const shop = await Shop.open(1, { hasFailover: true });
  await shop.stage.advance(20_000);
  await shop.untilProtected(data);
  return shop;
}

const instanceOf = ({ state }: Shop, guid: string, index = 0) =>
  state.actual.get(guid as ProcessGuid)?.get(index)?.ordinary?.value;

/** Cuts the power of the volume's host, and waits until the instance is running on the standby host. */
async function failOver(shop: Shop, text = data, guid = 'shop_db', index = 0): Promise<void> {
  await shop.untilProtected(text);
  const { home, standby } = shop.volume(text)?.failover?.pair ?? expect.unreachable();
  shop.host(home.cellId).lose();

  await shop.stage.until(() => {
    const instance = instanceOf(shop, guid, index);
    return instance?.state === 'RUNNING' && instance.cellId === standby.cellId;
  }, 90_000);
  await shop.stage.advance(1_000);
}

test("the alert, 'why --at' and the terminal UI show the period of lost writes", async () => {
  const shop = await openShop();
  const failedAt = shop.stage.now;
  await failOver(shop);
  const {
    api,
    state,
    stage: { now },
  } = shop;
  const { from, until } =
    shop.volume(data)?.sets.find((set) => set.lostWrites)?.lostWrites ?? expect.unreachable();
  const timeOf = (at: number) => new Date(at).toISOString().slice(11, 19);
  const period = new RegExp(
    `last sync at [^a-z]*${timeOf(from)}[^.]*failover\\s+at\\s[^a-z]*${timeOf(until)}`,
  );

  const health = { servers: [], statuses: undefined, reason: '' };
  const incidents = incidentsOf(state, findProblems(api, state, health, now), now);
  const alert = incidents.find(({ code, title }) => code === 'volume.failed-over' && title.includes(data));
  expect(alert).toMatchObject({ applications: ['shop'], text: expect.stringMatching(period) });

  const story = await shop.ask('story', { params: { name: 'shop_db' }, query: { at: failedAt + 30_000 } });
  expect(withTimes(JSON.stringify(story), timeOf)).toMatch(period);
  expect(story.summary.join()).not.toContain('volume rm --lost');

  const volume = await shop.ask('getVolume', { params });
  const pages = [
    [volumePage(params), 'volume', volume],
    [volumesPage(''), 'volumes', { rows: [volume] }],
  ] as const;
  for (const [page, id, value] of pages) {
    const driver = drivePage(page, { now });
    driver.send({ kind: 'shown' });
    driver.send({ kind: 'answer', id, value });
    expect(driver.screen().replaceAll(/\s+/g, ' ')).toMatch(period);
  }
});

test.each([
  ['was running', 0],
  ['came due', 30_000],
])(
  'a backup that %s during the failure is repeated, and does not hide the lost writes',
  async (_name, afterMs) => {
    const shop = await openShop();
    const { stage } = shop;
    const dueAt = new Date(Math.ceil(stage.now / 60_000 + 1) * 60_000);
    const schedule = `${dueAt.getUTCMinutes()} ${dueAt.getUTCHours()} * * *`;
    await shop.ask('setVolumeBackup', {
      params,
      body: { target, ...login, password: passphrase, schedule, timeZone: 'UTC' },
    });
    await stage.advance(dueAt.getTime() - stage.now - afterMs - 1);
    const { changes } = stage.cluster.world.target;
    const before = changes.length;
    if (afterMs === 0) await stage.until(() => changes.length > before, 20_000);

    await failOver(shop);
    const failedOverAt = stage.now - 10_000;
    expect((await shop.problemsOf(data)).join()).not.toContain('backup failed: the volume failed over');

    await stage.advance(45_000);
    expect(await shop.problemsOf(data)).toEqual([expect.stringContaining('exist only in old copy')]);
    expect(shop.volume(data)?.backup?.last?.at).toBeGreaterThan(failedOverAt);
  },
);

async function restoreApplication(shop: Shop): Promise<() => Promise<unknown>> {
  const app = { name: 'shop' };
  const plan = await shop.ask('planAppRestore', { params: app });
  const { epoch } = shop.volume(data) ?? {};
  for (const service of ['db', 'vpn']) shop.writes.agreeToLeave(service);

  await shop.ask('restoreAppData', {
    params: app,
    body: { volumes: plan.volumes.map(({ id }) => id) },
  });
  await shop.stage.until(() => shop.volume(data)?.epoch !== epoch, 60_000);
  return () => shop.ask('deployRestoredApp', { params: app, body: { backup: plan.backup.id } });
}

async function damagedShop(): Promise<Shop> {
  const shop = await openShop();
  filesOf(shop).set('orders', 'intact');
  await backUpCluster(shop);
  filesOf(shop).set('orders', 'damaged');
  await shop.stage.advance(45_000);
  await shop.settle();
  return shop;
}

test("the plan of 'app restore' warns that it discards a mirror", async () => {
  const shop = await openShop();
  await backUpCluster(shop);
  await shop.ask('removeFailover', { params });
  const mirror = { term: 1, followers: [{ id: 'f', cellId: shop.host('c3').cellId }] };
  const call = { actor: 'test', signal: new AbortController().signal };
  const changing = changeVolumes(shop.api, call, [shop.volume(data) ?? expect.unreachable()], {
    change: (one) => ({ ...one, mirror }),
  });
  await Promise.all([changing, shop.stage.advance(1_000)]);

  const plan = await shop.ask('planAppRestore', { params: { name: 'shop' } });
  expect(JSON.stringify(plan)).toContain('the restore discards the mirror of volume shop/data');
});

test("a failover after 'app restore' uses the restored data", async () => {
  const shop = await damagedShop();
  const deploy = await restoreApplication(shop);
  await shop.settle();
  await deploy();
  await shop.settle();

  await failOver(shop);
  expect(filesOf(shop).get('orders')).toBe('intact');
});

test("a failure right after 'app restore' does not bring the replaced data back", async () => {
  const shop = await damagedShop();
  await restoreApplication(shop);
  const { home } = shop.volume(data) ?? {};
  shop.host(home).lose();
  await shop.stage.advance(120_000);

  expect(shop.volume(data)?.home).toBe(home);
  expect((await shop.problemsOf(data)).join()).toContain('cannot fail over automatically');
});

test("'app restore' after a failover restores to the new host, and keeps the lost writes", async () => {
  const shop = await damagedShop();
  await failOver(shop);
  await shop.untilProtected(data);
  await shop.settle();
  const { home } = shop.volume(data) ?? {};

  await restoreApplication(shop);
  await shop.untilProtected(data);
  expect([shop.volume(data)?.home, filesOf(shop).get('orders')]).toEqual([home, 'intact']);
  expect(await shop.problemsOf(data)).toEqual([
    expect.stringContaining('exist only in old copy shop/data@1'),
  ]);
});

test('a cluster that is restored on empty hosts fails over again', async () => {
  const shop = await openShop();
  const { cluster } = shop.stage;
  filesOf(shop).set('orders', 'intact');
  const store = await backUpCluster(shop);
  const repository = cluster.world.target.open(repositoryAt(target, storePath, login, passphrase));
  const [latest] = backupsIn(await repository.snapshots());
  const manifest = parseManifest(await readText(repository, latest?.id ?? '', manifestFile));

  for (const host of cluster.hosts) await host.wipe();
  for (const service of ['db', 'vpn']) shop.writes.agreeToLeave(service);
  await cluster.restore(store, { heirs: {}, labels: {}, renames: {} });
  for (const host of cluster.hosts) host.startAgent();
  await shop.stage.advance(10_000);
  expect(shop.volume(data)?.failover).toEqual({ maxLossMs });

  const volumes = manifest.volumes.map((volume) => {
    const { domain, name, backup } = volume;
    return { domain, name, backup, cell: 'c3', from: repositoryOfVolume(target, login, volume) };
  });
  await shop.ask('continueRecovery', { body: { volumes, start: true } });
  await shop.stage.advance(30_000);

  await failOver(shop);
  expect(filesOf(shop).get('orders')).toBe('intact');
});

/** Deploys a second application with failover, and returns its plan. */
async function deployQueue(shop: Shop, change: object) {
  const [{ update } = expect.unreachable()] = specOf(shop.file).services;
  const lrp = {
    guid: 'mq_node',
    domain: 'mq',
    image: 'tunnel',
    networkMode: 'none',
    memoryMb: 32,
    diskMb: 10,
    ...change,
  };
  const spec = { name: 'mq', failover: { maxLossMs }, services: [{ name: 'node', lrp, update }] };

  const plan = await shop.ask('planApplication', { params: { name: 'mq' }, body: { spec } });
  await shop.ask('applyApplication', { params: { name: 'mq' }, body: { spec, basis: plan.basis } });
  await shop.settle();
  return plan;
}

const queueMount = { kind: 'volume', volume: 'log', path: '/data' };

test('per-instance volumes fail over separately, including those added by scaling', async () => {
  const shop = await openShop();
  await deployQueue(shop, { instances: 2, mounts: [{ ...queueMount, each: true }] });
  await shop.ask('updateLrp', { params: { guid: 'mq_node' }, body: { instances: 3 } });
  const names = [0, 1, 2].map((index) => `mq/log.${index}`);
  for (const name of names) {
    await shop.untilProtected(name);
    filesOf(shop, name).set('owner', name);
  }
  await shop.stage.advance(45_000);
  const survivors = () => [0, 1].map((index) => instanceOf(shop, 'mq_node', index)?.instanceGuid);
  const before = survivors();

  await failOver(shop, 'mq/log.2', 'mq_node', 2);
  expect(names.map((name) => filesOf(shop, name).get('owner'))).toEqual(names);
  expect([names.map((name) => shop.volume(name)?.epoch), survivors()]).toEqual([[1, 1, 2], before]);
});

const bindMount = { kind: 'host', source: '/srv/config', path: '/config' };

test('a service with a bind mount fails over without it, as the plan warns', async () => {
  const shop = await openShop();
  const { warnings } = await deployQueue(shop, { mounts: [queueMount, bindMount] });
  expect(warnings.join()).toContain('failover does not copy the bind mount /srv/config');

  await failOver(shop, 'mq/log', 'mq_node');
});

test('a service that is pinned to its bind mount is not protected, and its volume stays with it', async () => {
  const shop = await openShop();
  // With a constraint of its own, only the instance's record names its host.
  const placement = { sticky: true, constraints: ['node.id != c9'] };
  const plan = await deployQueue(shop, { mounts: [queueMount, bindMount], placement });
  expect(plan.warnings.join()).toContain('mq_node cannot fail over');

  await shop.stage.advance(30_000);
  expect(await shop.problemsOf('mq/log')).toEqual([
    expect.stringMatching(/cannot fail over automatically.*mq_node/),
  ]);
  await expect(shop.move('mq/log')).rejects.toThrow('cannot run mq_node/0');

  shop.host(shop.volume('mq/log')?.home).lose();
  await shop.stage.advance(90_000);
  expect(shop.volume('mq/log')?.epoch).toBe(1);
});
