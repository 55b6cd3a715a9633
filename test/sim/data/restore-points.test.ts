/** Restore points with the real servers and agents, on simulated disks. */

import { expect, test } from 'vitest';
import type { AppPoint } from '../../../src/api/volumes/point-routes.ts';
import type { ApplicationInput } from '../../../src/model/application.ts';
import { applicationLimits } from '../../../src/model/application-names.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { secretVersionsKept } from '../../../src/model/secret-use.ts';
import { startRestore } from '../../../src/server/backups/volumes/restore.ts';
import { readPoint } from '../../../src/server/recovery/app-restore/from-point.ts';
import { blogOf, deploy, filesOf, recordOf, untilGrouped } from './grouped-shop.ts';
import { Shop } from './shop.ts';

const volumes = ['blog/db', 'blog/web'];
const params = { name: 'blog' };
const call = { actor: 'operator', signal: new AbortController().signal };

const blog = (version: number): ApplicationInput => ({
  ...blogOf({ db: { image: `db:${version}`, secrets: [{ name: 'blog_key' }] }, web: {} }),
  secrets: [{ kind: 'secret', name: 'blog_key', base64: btoa(`key ${version}`) }],
});
const postsOf = (shop: Shop) => volumes.map((name) => filesOf(shop, name).get('posts'));
const list = (shop: Shop) => shop.ask('listRestorePoints', { params });

function write(shop: Shop, text: string): void {
  for (const name of volumes) filesOf(shop, name).set('posts', text);
}

/** Lets time pass until the work has ended. */
async function run<T>(shop: Shop, work: Promise<T>): Promise<T> {
  let hasEnded = false;
  void Promise.allSettled([work]).then(() => (hasEnded = true));
  await shop.stage.until(() => hasEnded, 120_000);
  return await work;
}

/** Deletes the existing points, so that the next sync becomes one without waiting five minutes. */
async function freshPoint(shop: Shop): Promise<AppPoint> {
  await shop.stage.advance(2_000);
  for (const { disk } of shop.stage.cluster.hosts)
    for (const { id } of (await disk?.points?.list())?.points ?? [])
      await disk?.points?.remove(id, call.signal);

  const since = shop.api.clock.now();
  const hasOne = () =>
    [...shop.state.cells.values()].some(
      ({ value }) => (value.volumeDisk?.points?.[0]?.newestAt ?? 0) > since,
    );
  await shop.stage.until(hasOne, 400_000);
  return (await list(shop)).points[0] ?? expect.unreachable();
}

async function blogWithPoint() {
  const shop = await Shop.start(1, { hasFailover: true, hasPoints: true });
  await deploy(shop, blog(1));
  await untilGrouped(shop, 'blog/db');
  write(shop, 'intact');
  return { shop, point: await freshPoint(shop) };
}

async function restore(shop: Shop, point: string) {
  const source = await run(shop, readPoint(shop.api, call, 'blog', { point }));
  await run(shop, startRestore(shop.api, call, source.items, { stops: [] }));
  await shop.settle();
  return source;
}

test('a point has all volumes from one instant, and survives the mistake and a failover', async () => {
  const { shop, point } = await blogWithPoint();
  expect(point).toMatchObject({ revision: 1, lacks: [], volumes: [{ name: 'db' }, { name: 'web' }] });
  write(shop, 'mistake');
  await shop.stage.advance(40_000);

  const { failover } = await shop.ask('getApplication', { params });
  expect(failover?.restorePoints?.join()).toMatch(/It has 1 restore point|Its 2 restore points cover/);
  const { notes } = await shop.ask('planHostRemoval', { params: { id: point.cellId } });
  expect(notes.join()).toMatch(/blog will lose \d restore points? on this host/);

  const home = shop.host(recordOf(shop, 'blog/db').home);
  home.lose();
  await shop.stage.until(() => recordOf(shop, 'blog/db').home === point.cellId, 240_000);
  await shop.settle();
  expect([postsOf(shop), (await list(shop)).silent]).toEqual([
    ['mistake', 'mistake'],
    [{ cellId: home.name, why: 'the host is down' }],
  ]);

  await restore(shop, point.id);
  expect(postsOf(shop)).toEqual(['intact', 'intact']);
});

test('a point keeps its revision and secrets through many deployments, and is cloned on its own host', async () => {
  const { shop, point } = await blogWithPoint();
  write(shop, 'mistake');
  for (let version = 1; version <= secretVersionsKept; version++) {
    const body = { base64: btoa(`rotated ${version}`), update: false };
    await shop.ask('setSecret', { params: { name: 'blog_key' }, query: { kind: 'secret' }, body });
  }
  await deploy(shop, blog(2));
  for (let count = 1; count <= applicationLimits.revisions; count++)
    await deploy(shop, { ...blog(2), middlewares: { [`m${count}`]: { compress: 'true' } } });
  await untilGrouped(shop, 'blog/db');

  const { definition, revision, warnings } = await restore(shop, point.id);
  expect([revision, definition.spec.services[0]?.lrp.image]).toEqual([1, 'db:1']);
  expect(definition.spec.secrets).toEqual(blog(1).secrets);
  expect(warnings.join()).toContain(`blog moves to ${point.cellId}`);
  expect([...postsOf(shop), recordOf(shop, 'blog/db').home]).toEqual(['intact', 'intact', point.cellId]);
});

test('a point names an update that made no revision, and a damaged point changes nothing', async () => {
  const { shop } = await blogWithPoint();
  const guid = 'blog_db' as ProcessGuid;
  await shop.ask('startUpdate', {
    params: { guid },
    body: { change: { image: 'db:7' }, steadyMs: 0, watchMs: 0 },
  });
  await shop.settle();
  const point = await freshPoint(shop);
  await deploy(shop, blog(8));
  await untilGrouped(shop, 'blog/db');
  write(shop, 'current');
  shop
    .host(point.cellId)
    .disk?.points?.parts.get(`${point.id}/${recordOf(shop, 'blog/web').id}`)
    ?.clear();

  const { definition } = await restore(shop, point.id);
  expect(definition.spec.services[0]?.lrp.image).toBe('db:7');
  expect(definition.digests[guid]).toMatch(/a7$/);
  expect(recordOf(shop, 'blog/db').ended?.['restore']?.text).toContain('is damaged');
  expect(postsOf(shop)).toEqual(['current', 'current']);
  await expect(restore(shop, point.id)).rejects.toThrow('cannot use restore point');
});
