/** Tests disks that are newer than a restored store. The write checker also monitors each case. */

import { describe, expect, test } from 'vitest';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { foundSets } from '../../../src/server/mounts/found.ts';
import { allVolumeProblems, oldCopyNotes } from '../../../src/server/volumes/problems.ts';
import { missedStartProblems } from '../../../src/server/workloads/missed-starts.ts';
import { Shop } from './shop.ts';
import { service } from './shop-file.ts';

const data = { domain: 'shop', name: 'data' };
const problemsOf = (shop: Shop) => allVolumeProblems(shop.state, shop.stage.now);

test('a sidecar with an outdated image waits until its update is repeated', async () => {
  const shop = await Shop.open();
  const backup = await shop.save();
  shop.file.versions.vpn = 2;
  await shop.up();
  await shop.settle();
  await shop.restore(backup);
  await shop.stage.advance(70_000);
  expect(problemsOf(shop)).toContainEqual(
    expect.objectContaining({
      code: 'volume.newer',
      hint: expect.stringContaining('skep update shop_vpn:db --image db:2'),
    }),
  );
  await shop.up();
  await shop.stage.until(() => shop.instance('vpn')?.state === 'RUNNING', 90_000);
});

test('cleaning up an old rehearsal keeps a volume that was promoted from it', async () => {
  const shop = await Shop.open();
  await shop.rehearse(60_000);
  await shop.settle();
  const backup = await shop.save();
  await shop.promote(shop.keptRehearsal ?? '', 'new');
  await shop.settle();
  const set = shop.volume('shop/new')?.data;
  await shop.restore(backup);
  await shop.stage.advance(90_000);
  await shop.settle();
  expect(shop.keptRehearsal).toBeUndefined();
  expect(
    problemsOf(shop)
      .map(({ hint }) => hint)
      .join(),
  ).toContain(`skep volume use shop/new ${set}`);
});

async function usedOldCopy() {
  const shop = await Shop.open();
  const { data: set, home } = shop.volume('shop/data') ?? {};
  await shop.move('shop/data');
  await shop.settle();
  const backup = await shop.save();
  shop.writes.agreeToLeave('db');
  await shop.use('shop/data', set);
  await shop.stage.advance(10_000);
  const remove = () => shop.ask('removeVolume', { params: data, query: { set } });
  return { shop, backup, set, remove, host: shop.stage.cluster.hosts.find(({ cellId }) => cellId === home) };
}

test('the newest data is not offered or deleted as an old copy', async () => {
  const { shop, backup, set, remove } = await usedOldCopy();
  await shop.restore(backup);
  expect(oldCopyNotes(shop.state)).toEqual([]);
  expect(problemsOf(shop).map(({ code }) => code)).toEqual(['volume.conflict']);
  await expect(remove()).rejects.toThrow('has a newer version');
  await expect(shop.move('shop/data')).rejects.toThrow('has a newer version');
  await shop.use('shop/data', set);
  await shop.stage.until(() => shop.instance('db')?.state === 'RUNNING', 90_000);
});

test('a returning cell ignores a stale request to delete a copy that has been used since', async () => {
  const { shop, backup, set = '', remove, host } = await usedOldCopy();
  const { hosts } = shop.stage.cluster;
  for (const one of hosts) one.lose();
  await shop.restore(backup);
  await remove();
  for (const one of hosts) one.startAgent();
  await shop.stage.until(() => shop.state.volumes.discards.size === 0, 60_000);
  expect(host?.disk?.folders.sets.has(set)).toBe(true);
});

async function renamedAndRestored() {
  const shop = await Shop.open();
  const backup = await shop.save();
  const old = shop.volume('shop/data')?.data;
  await shop.down();
  await shop.rename('shop/data', 'shop/old');
  await shop.ask('createVolume', { params: data, body: { empty: true } });
  shop.writes.agreeToLeave('db');
  await shop.up();
  await shop.settle();
  const newer = shop.volume('shop/data')?.data;
  await shop.restore(backup);
  await shop.stage.advance(10_000);
  expect(shop.instance('db')?.state).toBe('CLAIMED');
  expect(problemsOf(shop).map(({ hint }) => hint)).toEqual([
    `to repeat the rename: skep rm shop_db && skep volume rename shop/data shop/old; or to keep this name: skep volume use shop/data ${old}`,
  ]);
  return { shop, old, newer };
}

test('a service waits on a volume that was renamed, and gets its newer data when the rename is repeated', async () => {
  const { shop, newer } = await renamedAndRestored();
  await shop.ask('removeLrp', { params: { guid: 'shop_db' } });
  await shop.stage.until(() => !shop.state.desired.has('shop_db' as ProcessGuid), 60_000);
  await shop.rename('shop/data', 'shop/old');
  await expect(shop.up()).rejects.toMatchObject({
    hint: expect.stringContaining(`skep volume use shop/data ${newer}`),
  });
  await shop.use('shop/data', newer);
  await shop.up();
  await shop.settle();
  expect([shop.instance('db')?.state, problemsOf(shop)]).toEqual(['RUNNING', []]);
});

test('an operator can choose the data from before the rename', async () => {
  const { shop, old } = await renamedAndRestored();
  shop.writes.agreeToLeave('db');
  await shop.use('shop/data', old);
  await shop.stage.until(() => shop.instance('db')?.state === 'RUNNING', 90_000);
});

test('a move from before the restore does not continue', async () => {
  const shop = await Shop.open();
  const { home } = shop.volume('shop/data') ?? {};
  await shop.move('shop/data');
  await shop.restore(await shop.save());
  expect(shop.volume('shop/data')).toMatchObject({ home, ended: { move: { outcome: 'cancelled' } } });
});

describe.each([
  ['a later image on a host directory', 'files', 'skep update shop_files --image db:2'],
  ['another host directory', 'files', 'wrote to host directory /srv/other at /data'],
  ['another volume', 'db', 'wrote to volume shop/other at /data'],
] as const)('a service that has used %s since the backup', (change, service, said) => {
  const missed = (shop: Shop) => missedStartProblems(shop.state, shop.stage.now);

  async function restored(): Promise<Shop> {
    const shop = await Shop.open();
    const backup = await shop.save();
    if (change.includes('image')) shop.file.versions[service] = 2;
    else shop.file.places[service] = 'other';
    await shop.up();
    await shop.settle();
    await shop.restore(backup);
    return shop;
  }

  test('waits until the change is repeated, even after a restart without its newer container', async () => {
    const shop = await restored();
    for (const { engine } of shop.stage.cluster.hosts)
      for (const { id, spec } of engine.running())
        if (spec.identity.guid === `shop_${service}`) engine.vanish(id);
    await shop.restart(service);
    await shop.stage.advance(70_000);
    expect(shop.instance(service)?.state).toBe('CLAIMED');
    expect(missed(shop).map(({ text, hint }) => `${text}; ${hint}`)).toEqual([expect.stringContaining(said)]);
    if (service === 'db') await shop.use('shop/other', foundSets(shop.state)[0]?.id);
    await shop.settle();
    await shop.up();
    await shop.stage.until(() => shop.instance(service)?.state === 'RUNNING', 90_000);
    expect(missed(shop)).toEqual([]);
  });

  test('rejects jobs and pre-update commands based on its restored definition', async () => {
    const shop = await restored();
    await shop.stage.advance(10_000);
    const params = { guid: `shop_${service}` };
    const like = { change: { action: { kind: 'run', args: ['tidy'] } } };
    const update = { change: { memoryMb: 77 }, before: ['tidy'], stopFirst: true };
    const refusal = { message: expect.stringContaining('the cluster state was restored') };
    await expect(shop.ask('desireTaskLike', { params, body: like })).rejects.toMatchObject(refusal);
    await expect(shop.ask('startUpdate', { params, body: update })).rejects.toMatchObject(refusal);
  });

  test('leaves its newer container running', async () => {
    const shop = await restored();
    await shop.restart(service);
    await shop.stage.advance(70_000);
    const running = shop.stage.cluster.hosts.flatMap(({ engine }) => engine.running());
    expect(running.filter(({ spec }) => spec.identity.guid === `shop_${service}`)).toHaveLength(1);
    expect(shop.instance(service)?.state).toBe('CLAIMED');
  });
});

test('a service missing from the backup takes over the data of its unknown container', async () => {
  const shop = await Shop.open();
  await shop.down();
  const backup = await shop.save();
  await shop.up();
  await shop.settle();
  await shop.restore(backup);
  await shop.up();
  await shop.settle();
  expect(['db', 'vpn', 'files', 'migrate'].map((name) => shop.instance(name)?.state).join()).toBe(
    'RUNNING,RUNNING,RUNNING,COMPLETED',
  );
});

test('a restore pauses an update, and the next commit names the data it would leave behind', async () => {
  const shop = await Shop.open();
  await shop.push();
  shop.file.places.db = 'other';
  await shop.up();
  await shop.stage.until(() => shop.state.rollouts.size > 0, 5_000);
  await shop.restore(await shop.save());
  await shop.push();
  expect(shop.state.follows.get('shop')?.value.head).toMatchObject({
    state: 'waiting',
    text: expect.stringContaining('shop/data'),
  });
});

test('the older image waits when a restart has pulled a newer one since the backup', async () => {
  const shop = await Shop.open();
  shop.file.pull = 'always';
  await shop.up();
  await shop.settle();
  const backup = await shop.save();
  shop.stage.cluster.world.images['db:1'] = { digest: `sha256:${'f'.repeat(64)}` };
  for (const service of ['db', 'vpn']) await shop.restart(service);
  await shop.settle();
  await shop.restore(backup);
  await shop.stage.advance(70_000);
  expect(problemsOf(shop).map(({ code }) => code)).toEqual(['volume.newer', 'volume.newer']);
});

test('an apply reports that it is waiting for an unknown container that writes to a bind mount', async () => {
  const shop = await Shop.open();
  await shop.down();
  const backup = await shop.save();
  await shop.up();
  await shop.settle();
  await shop.restore(backup);
  await shop.up();
  await shop.stage.until(() => shop.instance('files')?.state === 'CLAIMED', 5_000);
  const view = await shop.ask('getApplication', { params: { name: 'shop' } });
  expect(JSON.stringify(view)).toContain(
    'still in use by a container that is missing from the restored cluster state',
  );
});

test('an instance inherits the anonymous volume of its stray container', async () => {
  const shop = await Shop.open(1, { hasCache: true });
  const backup = await shop.save();
  await shop.restart('cache');
  await shop.settle();
  const { reads } = shop.writes;
  await shop.restore(backup);
  await shop.stage.advance(70_000);
  expect([shop.instance('cache')?.state, shop.writes.reads]).toEqual(['RUNNING', reads + 1]);
});

test('a service does not start without the anonymous volume of a missed update', async () => {
  // A deployment would give the image's VOLUME a volume of its own, so this uses `skep run`.
  const shop = await Shop.start(1, { hasCache: true });
  await shop.ask('desireLrp', { body: service('cache', { image: 'cache:1' }).lrp });
  await shop.stage.advance(20_000);
  const backup = await shop.save();
  shop.writes.agreeToLeave('cache');
  await shop.ask('startUpdate', { params: { guid: 'shop_cache' }, body: { change: { image: 'cache:2' } } });
  await shop.settle();

  await shop.restore(backup);
  await shop.restart('cache');
  await shop.stage.advance(70_000);
  expect(shop.instance('cache')?.state).toBe('CLAIMED');
  expect(missedStartProblems(shop.state, shop.stage.now)).toMatchObject([
    { hint: expect.stringContaining('skep volume kept') },
  ]);
});
