/** An application's volumes on one host sync and fail over together. */
import { expect, test, vi } from 'vitest';
import { standbyHostOf } from '../../../src/model/volume.ts';
import { newMirror } from '../../../src/model/volume-mirror.ts';
import { periodicSyncOf } from '../../../src/model/volume-protection.ts';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import { incidentsOf } from '../../../src/server/incidents/incidents.ts';
import { findProblems } from '../../../src/server/status/problems.ts';
import { whySeparate } from '../../../src/store/core/recovery-groups.ts';
import { login, passphrase, target } from '../../kit/volumes/backup-world.ts';
import {
  blogOf,
  data,
  deploy,
  filesOf,
  groupOf,
  openGroupedShop,
  recordOf,
  side,
  untilGrouped,
} from './grouped-shop.ts';
import type { Shop } from './shop.ts';

const params = volumeIdOf(side);
const homeOf = (shop: Shop) => shop.host(recordOf(shop, data).home);
const copierOf = (shop: Shop) => homeOf(shop).disk?.copier ?? expect.unreachable();
const reasonOf = (shop: Shop, text: string) => whySeparate(shop.state, recordOf(shop, text));

function thirdHost(shop: Shop): string | undefined {
  const volume = recordOf(shop, data);
  return [...shop.state.cells.keys()].find((host) => host !== volume.home && host !== standbyHostOf(volume));
}

function alertsOf({ api, state, stage: { now } }: Shop, code: string): string[] {
  const problems = findProblems(api, state, { servers: [], statuses: undefined, reason: '' }, now);
  return incidentsOf(state, problems, now).flatMap((incident) =>
    incident.code === code ? incident.text : [],
  );
}

async function staysProtected(shop: Shop, volumes: readonly string[], ms: number): Promise<void> {
  for (const end = shop.stage.now + ms; shop.stage.now < end; await shop.stage.advance(500))
    for (const text of volumes) expect(recordOf(shop, text).failover).toMatchObject({ isReady: true });
}

/** Like an upload and its database row, each write reaches both volumes, and only while neither service is paused. */
function writeToBoth(shop: Shop): void {
  const [{ engine }, files] = [homeOf(shop), [data, side].map((text) => filesOf(shop, text))];
  const write = (): void => {
    if (!engine.running().some(({ isPaused }) => isPaused))
      for (const one of files) one.set('last', `${shop.stage.now}`);
    shop.stage.cluster.world.clock.after(50, write);
  };
  write();
}

async function cutPower(shop: Shop): Promise<void> {
  const home = homeOf(shop);
  home.lose();
  await shop.stage.until(() => recordOf(shop, data).home !== home.name, 120_000);
}

test("two services' volumes come back from one instant within the smallest limit, and form a group again", async () => {
  const shop = await openGroupedShop();
  await shop.ask('setFailover', { params, body: { maxLossMs: 3_600_000 } });
  writeToBoth(shop);
  await shop.stage.advance(70_000);
  const cutAt = shop.stage.now;
  await cutPower(shop);

  expect(recordOf(shop, side).home).toBe(recordOf(shop, data).home);
  expect(filesOf(shop, side).get('last')).toBe(filesOf(shop, data).get('last'));
  expect(Number(filesOf(shop, side).get('last'))).toBeGreaterThan(cutAt - 60_000);
  expect(alertsOf(shop, 'volume.failed-over').join()).not.toContain('may not match');
  await untilGrouped(shop);
});

test('a sync on request takes the whole group along', async () => {
  const shop = await openGroupedShop();
  writeToBoth(shop);
  const { job } = await shop.ask('setStandby', { params, body: { now: true } });
  await shop.stage.until(() => recordOf(shop, side).ended?.['copy']?.id === job, 60_000);
  expect([recordOf(shop, data).ended?.['copy']?.id, groupOf(shop)]).toEqual([job, ['data', 'side']]);
});

test('a power cut during a repeated sync does not split the group', async () => {
  const shop = await openGroupedShop();
  const [home, copier] = [homeOf(shop), copierOf(shop)];
  copier.list = () => Promise.reject(new Error('I/O error'));
  await shop.stage.until(() => periodicSyncOf(recordOf(shop, data))?.failed !== undefined, 60_000);

  copier.list = () => new Promise(() => home.lose());
  await shop.stage.until(() => recordOf(shop, data).failover?.attempt !== undefined, 120_000);
  await shop.stage.advance(45_000);
  expect(groupOf(shop)).toEqual(['data', 'side']);
});

test('volumes that could not sync together on a failed host try again right after the failover', async () => {
  const shop = await openGroupedShop();
  const separation = () => periodicSyncOf(recordOf(shop, data))?.separation;
  for (const text of [data, side])
    await shop.ask('setFailover', { params: volumeIdOf(text), body: { maxLossMs: 300_000 } });
  copierOf(shop).list = () => Promise.reject(new Error('I/O error'));
  await shop.stage.until(() => separation() !== undefined, 180_000);

  await cutPower(shop);
  expect(separation()).toBeUndefined();
});

test('a member that cannot sync leaves with an alert, and rejoins once it can', async () => {
  const shop = await openGroupedShop();
  const copier = copierOf(shop);
  const list = copier.list.bind(copier);
  const fault = vi
    .spyOn(copier, 'list')
    .mockImplementation((path, ...rest) =>
      path.includes(recordOf(shop, side).data) ? Promise.reject(new Error('I/O error')) : list(path, ...rest),
    );

  await staysProtected(shop, [data], 120_000);
  expect(groupOf(shop)).toEqual(['data']);
  expect(alertsOf(shop, 'volume.separated')).toEqual([
    expect.stringMatching(/shop\/side: it left.*I\/O error/),
  ]);

  fault.mockRestore();
  await untilGrouped(shop);
  expect(alertsOf(shop, 'volume.separated')).toEqual([]);
});

test('a member whose sync hangs does not leave the others unprotected for good', async () => {
  const shop = await openGroupedShop();
  const copier = copierOf(shop);
  const list = copier.list.bind(copier);
  copier.list = async (path, how, signal) => {
    if (path.includes(recordOf(shop, side).data))
      await shop.stage.cluster.world.clock.sleep(3_600_000, signal);
    return await list(path, how, signal);
  };

  await shop.stage.advance(120_000);
  expect(recordOf(shop, data).failover?.isReady).toBe(true);
  expect(reasonOf(shop, side)?.text).toContain('too long for the data loss limit');
});

test('volumes stay protected separately while a common pause exceeds the limit', async () => {
  const shop = await openGroupedShop();
  const copier = copierOf(shop);
  const list = copier.list.bind(copier);
  copier.state.runMs = 10;
  copier.list = async (path, how, signal) => {
    if ('pids' in how) await shop.stage.cluster.world.clock.sleep(3_000, signal);
    return await list(path, how, signal);
  };

  // This includes one attempt to rejoin.
  await staysProtected(shop, [data, side], 220_000);
  expect(reasonOf(shop, side)).toEqual({
    text: expect.stringContaining('the pause reached its limit of 5 s'),
    hint: expect.stringContaining('--pause-limit'),
  });
  expect(recordOf(shop, side).standby).toMatchObject({ separation: { count: 2 } });

  for (const text of [data, side])
    await shop.ask('setStandby', { params: volumeIdOf(text), body: { pauseLimitMs: 15_000 } });
  await staysProtected(shop, [data, side], 45_000);
  expect(groupOf(shop)).toEqual(['data', 'side']);
});

test('volume commands affect only the named volume, and a pin or disabled failover excludes it', async () => {
  const shop = await openGroupedShop();
  const cell = thirdHost(shop);
  expect(await shop.ask('setStandby', { params, body: { cell, now: true } })).toMatchObject({
    volumes: [side],
  });
  await staysProtected(shop, [data], 45_000);
  expect(reasonOf(shop, side)?.text).toBe(`its standby copy is pinned to ${cell}`);
  expect([groupOf(shop), reasonOf(shop, data), thirdHost(shop)]).toEqual([['data'], undefined, cell]);

  // As after an upgrade, the two now have working pairs with different hosts.
  await shop.ask('setStandby', { params, body: { cell: null } });
  await untilGrouped(shop);

  expect(await shop.ask('removeFailover', { params })).toEqual({ volumes: [side] });
  await cutPower(shop);
  expect(recordOf(shop, side).epoch).toBe(1);
  expect(alertsOf(shop, 'volume.failed-over').join()).toContain(
    'For that period, it may not match shop/side',
  );
});

test('a volume keeps its pair if its copy cannot move to the standby host of the others', async () => {
  const shop = await openGroupedShop();
  await shop.ask('setStandby', { params, body: { cell: thirdHost(shop) } });
  await shop.stage.advance(40_000);
  const volumes = [data, side].map((text) => recordOf(shop, text));
  for (const volume of volumes) {
    const { folders, copier } = shop.host(standbyHostOf(volume)).disk ?? expect.unreachable();
    const receive = copier?.receive.bind(copier) ?? expect.unreachable();
    const isOwn = (path: string) =>
      [...folders.sets.values()].some(({ label }) => path.includes(label.id) && label.volumeId === volume.id);
    vi.spyOn(copier ?? expect.unreachable(), 'receive').mockImplementation((path, ...rest) =>
      isOwn(path) ? receive(path, ...rest) : Promise.reject(new Error('disk full')),
    );
  }

  await shop.ask('setStandby', { params, body: { cell: null } });
  await staysProtected(shop, [data, side], 100_000);
  expect([data, side].map((text) => recordOf(shop, text).failover?.pair)).toEqual(
    volumes.map(({ failover }) => failover?.pair),
  );
  expect((reasonOf(shop, data) ?? reasonOf(shop, side))?.text).toMatch(/could not move to .*disk full/);

  await cutPower(shop);
  await shop.stage.advance(10_000);
  expect(alertsOf(shop, 'volume.failed-over').join()).toContain('shop/side (which went back to');
});

test('the group forms again after its volumes move one by one, and after a rename', async () => {
  const shop = await openGroupedShop();
  const { home } = recordOf(shop, side);
  await shop.move(data, true);
  await shop.settle();
  expect([recordOf(shop, side).home, groupOf(shop, side)]).toEqual([home, ['side']]);
  await shop.move(side);
  await shop.settle();
  await untilGrouped(shop);

  await shop.down();
  await shop.rename(side, 'shop/renamed');
  shop.file.places.vpn = 'renamed';
  await shop.up();
  await shop.stage.advance(45_000);
  expect(groupOf(shop)).toEqual(['data', 'renamed']);
});

test('a new volume joins, and a service that no standby host can run does not block the others', async () => {
  const shop = await openGroupedShop();
  await deploy(shop, blogOf({ db: {}, web: {} }));
  await untilGrouped(shop, 'blog/db');
  await deploy(shop, blogOf({ db: {}, web: {}, search: {} }));
  await untilGrouped(shop, 'blog/db', 3);

  const placement = { constraints: [`node.id == ${recordOf(shop, 'blog/db').home}`] };
  await deploy(shop, blogOf({ db: {}, web: {}, search: { placement } }));
  await untilGrouped(shop, 'blog/db', 2);
  expect(reasonOf(shop, 'blog/search')?.text).toContain('cannot run blog_search/0');
});

test('a group moves to another standby host as a whole', async () => {
  const shop = await openGroupedShop();
  const next = thirdHost(shop);
  shop.host(standbyHostOf(recordOf(shop, data))).lose();

  await shop.stage.until(() => standbyHostOf(recordOf(shop, data)) === next, 240_000);
  expect(groupOf(shop)).toEqual(['data', 'side']);
});

test('a long backup of one member does not hold up the others', async () => {
  const shop = await openGroupedShop();
  const { target: storage, clock } = shop.stage.cluster.world;
  const open = storage.openVolume.bind(storage);
  await shop.ask('setVolumeBackup', {
    params,
    body: { target, ...login, password: passphrase, schedule: 'never' },
  });
  await shop.settle();
  vi.spyOn(storage, 'openVolume').mockImplementation((place) => ({
    ...open(place),
    pass: (...args) =>
      clock.sleep(100_000, new AbortController().signal).then(() => open(place).pass(...args)),
  }));

  await shop.ask('startVolumeBackup', { params });
  await staysProtected(shop, [data], 95_000);
  expect(alertsOf(shop, 'volume.separated').join()).toContain("its backup was delaying the group's sync");
});

test('a mirrored database is not in the group, and the failover alert names it', async () => {
  const shop = await openGroupedShop();
  await cutPower(shop);
  await untilGrouped(shop);
  Object.assign(recordOf(shop, data), { mirror: newMirror });
  // Groups are cached per revision.
  Object.assign(shop.state, { revision: shop.state.revision + 1 });

  expect(groupOf(shop, side)).toEqual(['side']);
  expect(alertsOf(shop, 'volume.failed-over').join()).toMatch(
    /Writes between .* may not match shop\/data \(a mirrored database/,
  );
});
