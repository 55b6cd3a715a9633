/** Restore points with the real servers and agents, over simulated hours. */

import { expect, test } from 'vitest';
import type { AppPoint } from '../../../src/api/volumes/point-routes.ts';
import type { ApplicationInput } from '../../../src/model/application.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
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

async function nextPoint(shop: Shop): Promise<AppPoint> {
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
  return { shop, point: await nextPoint(shop) };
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
  await nextPoint(shop);

  const { failover } = await shop.ask('getApplication', { params });
  expect(failover?.restorePoints?.join()).toMatch(/restore points cover .*at most [56] min apart/);
  const { notes } = await shop.ask('planHostRemoval', { params: { id: point.cellId } });
  expect(notes.join()).toMatch(/blog will lose \d restore points on this host, which cover/);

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
  for (let version = 2; version <= 23; version++) {
    const spec = { ...blog(version), services: blog(2).services };
    await deploy(shop, spec);
  }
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
  const point = await nextPoint(shop);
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

test('the file can turn points off', async () => {
  const { shop, point } = await blogWithPoint();
  await deploy(shop, { ...blog(1), restorePoints: false });
  await shop.stage.advance(360_000);
  expect((await list(shop)).points[0]?.id).toBe(point.id);
});
