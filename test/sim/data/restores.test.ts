/** `skep backup`, `restore`, `move` and `drill`, typed against a simulated cluster. */

import { expect, test } from 'vitest';
import type { TimelineRow } from '../../../src/api/backups/app-restore-routes.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { saveStaging } from '../../../src/server/recovery/app-restore/staging.ts';
import { backUpCluster, blogOf, deploy, filesOf, recordOf } from './grouped-shop.ts';
import { Shop } from './shop.ts';
import { runSkep } from './shop-cli.ts';
import { service } from './shop-file.ts';

const volumes = ['blog/db', 'blog/web'];

const blog = (version: number) => ({
  ...blogOf({ db: { image: `db:${version}` }, web: {} }),
  failover: undefined,
});
const imageOf = (shop: Shop, guid = 'blog_db') => shop.state.desired.get(guid as ProcessGuid)?.value.image;
const postsOf = (shop: Shop, names = volumes) => names.map((name) => filesOf(shop, name).get('posts'));

function write(shop: Shop, text: string, names = volumes): void {
  for (const name of names) filesOf(shop, name).set('posts', text);
}

async function skep(shop: Shop, line: string, status = 0): Promise<string> {
  const { code, out, err } = await runSkep(shop, line);
  expect(code, `${line}\n${err}`).toBe(status);
  return `${out}${err}`;
}

async function timeline(shop: Shop): Promise<TimelineRow[]> {
  return JSON.parse((await runSkep(shop, 'backup ls blog -o json')).out) as TimelineRow[];
}

/** Simulated hosts have no network to route to, so this creates an empty copy that is not served. */
async function seedStaging(shop: Shop): Promise<void> {
  const settings = { of: 'blog', host: 'a.test', hash: 'hash', target: { service: 'web', port: 80 } };
  const call = { actor: 'operator', signal: new AbortController().signal };
  await Promise.all([saveStaging(shop.api, call, 'staging', settings), shop.stage.advance(1_000)]);
  await deploy(shop, { name: 'staging', services: [] });
}

/** Backs up version 1, then deploys version 2 and damages the data. */
async function damagedBlog(): Promise<Shop> {
  const shop = await Shop.start();
  await deploy(shop, blog(1));
  write(shop, 'intact');
  await backUpCluster(shop);
  await shop.stage.advance(60_000);
  await deploy(shop, blog(2));
  write(shop, 'damaged');
  return shop;
}

test('a restore needs a time, switches data and revision together, and can be undone and redone', async () => {
  const shop = await damagedBlog();
  const [{ id, at } = expect.unreachable()] = await timeline(shop);
  expect(await skep(shop, 'restore blog --yes', 2)).toMatch(new RegExp(`${id}.*nothing was restored`, 's'));
  expect(await skep(shop, 'restore blog --undo --yes', 3)).toContain('no restore to undo');
  expect(await skep(shop, `restore blog --at ${new Date(at - 2_000).toISOString()} --yes`, 3)).toContain(
    'not found',
  );
  expect(postsOf(shop)).toEqual(['damaged', 'damaged']);

  expect(await skep(shop, `restore blog --at ${new Date(at).toISOString()} --yes`)).toMatch(
    /Source: blog as of .* revision 1, from backup.*discards everything that blog has written to db, web since.*--undo.*Restored blog to/s,
  );
  expect([...postsOf(shop), imageOf(shop)]).toEqual(['intact', 'intact', 'db:1']);
  expect((await timeline(shop)).map(({ kind }) => kind)).toEqual(['replaced', 'backup']);

  write(shop, 'repaired');
  await skep(shop, 'restore blog --undo --yes');
  expect([...postsOf(shop), imageOf(shop)]).toEqual(['damaged', 'damaged', 'db:2']);
  await skep(shop, 'restore blog --undo --yes');
  expect([...postsOf(shop), imageOf(shop)]).toEqual(['repaired', 'repaired', 'db:1']);
});

test('undoing a restore brings back an image that was set outside the Compose file', async () => {
  const shop = await damagedBlog();
  await skep(shop, 'update blog_db --image db:3 --healthy-for 0s --watch-for 0s --yes -d');
  await shop.settle();

  await skep(shop, 'restore blog --at now --yes');
  await skep(shop, 'restore blog --undo --yes');
  expect([...postsOf(shop), imageOf(shop)]).toEqual(['damaged', 'damaged', 'db:3']);
  expect(shop.state.desired.get('blog_db' as ProcessGuid)?.value.instances).toBe(1);
});

test('a restore cannot be undone once one of its old copies is gone, but an earlier one can', async () => {
  const shop = await damagedBlog();
  await skep(shop, 'restore blog --at now --yes');
  await skep(shop, 'restore blog --at now --yes');
  const set = recordOf(shop, 'blog/web').sets.findLast(({ kind }) => kind === 'aside')?.id;
  await shop.ask('removeVolume', { params: { domain: 'blog', name: 'web' }, query: { set } });

  expect(await skep(shop, 'restore blog --undo --yes', 3)).toContain('no longer kept');
  const [first, ...others] = (await timeline(shop)).filter(({ kind }) => kind === 'replaced');
  expect(others).toEqual([]);
  await skep(shop, `restore blog ${first?.id} --yes`);
  expect(postsOf(shop)).toEqual(['damaged', 'damaged']);
});

test("'skep backup NAME' backs up only that application or volume", async () => {
  const shop = await Shop.start();
  await deploy(shop, {
    name: 'shop',
    services: [service('db', { mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] })],
  });
  await deploy(shop, blog(1));
  await backUpCluster(shop);
  const lastOf = (name: string) => recordOf(shop, name).backup?.last?.id;
  const [shopBefore, blogBefore] = [lastOf('shop/data'), lastOf('blog/db')];

  expect(await skep(shop, 'backup blog')).toContain('Volumes outside blog keep their previous backups');
  expect([lastOf('shop/data') === shopBefore, lastOf('blog/db') === blogBefore]).toEqual([true, false]);
  expect(await timeline(shop)).toHaveLength(2);
  expect((await runSkep(shop, 'backup ls shop -o name')).out.trim().split('\n')).toHaveLength(1);

  await skep(shop, 'backup shop/data');
  expect(lastOf('shop/data')).not.toBe(shopBefore);
  await skep(shop, 'backup');
  await skep(shop, 'backup ls');
  await skep(shop, 'backup ls shop/data');

  for (const [line, status, text] of [
    ['backup shwo', 2, 'did you mean "show"?'],
    ['backup nothing-like-it', 3, 'not found'],
    ['backup blog_db', 2, 'blog_db is a service'],
    ['backup ls nothing', 3, 'not found'],
    ['backup ls blog --state-files', 2, 'takes no name'],
    ['restore nothing', 3, 'not found'],
    ['restore ../x', 2, ''],
    ['restore Blog', 3, 'no application or volume'],
    ['restore blog 14:04', 2, 'use --at'],
    ['restore blog --at soon', 2, '--at'],
    ['restore blog --as rescue', 2, 'nothing was restored'],
    ['restore blog --route a.test', 2, '--route requires --as'],
    ['restore blog --as staging --route http://a.test', 2, 'a hostname'],
    ['restore blog --as shop --route a.test', 4, 'already in use'],
    ['restore blog --undo --as rescue', 2, 'cannot be combined'],
    ['restore blog/db', 2, 'nothing was restored'],
    ['restore blog/db --undo', 2, 'skep volume use blog/db'],
    ['restore blog/db --at now --plan', 0, 'Source: '],
    ['move c1', 2, 'c1 is a host'],
    ['move blog/db', 2, 'HOST is missing'],
    ['drill blog --schedule daily', 2, 'applies to volumes'],
    ['drill blog/db --plan', 0, ''],
  ] as const)
    expect(await skep(shop, line, status)).toContain(text);
});

test("'skep move' and 'skep drill' act on a whole application", async () => {
  const shop = await Shop.start(1, { hasFailover: true });
  await deploy(shop, blogOf({ db: {}, web: {} }));
  for (const name of volumes) await shop.untilProtected(name);
  const { home } = recordOf(shop, 'blog/db');

  expect(await skep(shop, 'drill app:blog --yes')).toContain('failover drill');
  await skep(shop, 'move blog');
  const homes = new Set(volumes.map((name) => recordOf(shop, name).home));
  expect([homes.size, homes.has(home)]).toEqual([1, false]);
});

test('a staging copy gets the data, is refreshed without leaving old copies, and is removed with its volumes', async () => {
  const shop = await damagedBlog();
  const copies = ['staging/db', 'staging/web'];
  expect(await skep(shop, 'restore blog --as staging --route a.test --yes', 2)).toContain(
    'HOST=SERVICE:PORT',
  );
  expect(await skep(shop, 'restore blog --as staging --route a.test=web:80 --yes', 2)).toContain(
    'has a network',
  );

  await seedStaging(shop);
  await skep(shop, 'restore blog --as staging --yes');
  expect([...postsOf(shop, copies), imageOf(shop, 'staging_db')]).toEqual(['intact', 'intact', 'db:1']);
  expect([...postsOf(shop), imageOf(shop)]).toEqual(['damaged', 'damaged', 'db:2']);

  write(shop, 'tested', copies);
  expect(await skep(shop, 'restore blog --as staging', 2)).toMatch(
    /deletes the current data.*Refresh staging/s,
  );
  await skep(shop, 'restore blog --as staging --yes');
  expect(postsOf(shop, copies)).toEqual(['intact', 'intact']);
  expect(copies.flatMap((name) => recordOf(shop, name).sets)).toEqual([]);
  expect(await skep(shop, 'restore staging --at now', 2)).toContain('is a copy of blog');
  await skep(shop, 'apps');
  await skep(shop, 'status');

  const forget = shop.ask('removeApplication', { params: { name: 'staging' }, query: { forget: 'true' } });
  await expect(forget).rejects.toThrow('still has volumes');
  await skep(shop, 'down staging --plan', 11);
  await skep(shop, 'down staging --yes');
  expect([shop.state.applications.has('staging'), ...copies.map((name) => shop.volume(name))]).toEqual([
    false,
    undefined,
    undefined,
  ]);

  await skep(shop, 'restore blog --at now --as rescue --yes');
  await skep(shop, 'down rescue --yes');
  expect([shop.volume('rescue/db'), ...postsOf(shop)]).toEqual([undefined, 'damaged', 'damaged']);
});

test('an application returns to a restore point without a backup target, as a copy and in place', async () => {
  const shop = await Shop.start(1, { hasFailover: true, hasPoints: true });
  await deploy(shop, blogOf({ db: { image: 'db:1' }, web: {} }));
  for (const name of volumes) await shop.untilProtected(name);
  write(shop, 'intact');
  await shop.stage.advance(360_000);
  const beforeMistake = new Date(shop.stage.now).toISOString();
  await deploy(shop, blogOf({ db: { image: 'db:2' }, web: {} }));
  write(shop, 'damaged');
  await shop.stage.advance(360_000);

  expect(await skep(shop, 'restore blog', 2)).toMatch(/rp-\w+ .* restore point/);
  expect(await skep(shop, 'backup ls blog/db')).toContain('restore point');
  expect((await skep(shop, 'backup ls')).match(/restore point +blog/g)).toHaveLength(1);
  expect(await skep(shop, 'restore blog --at 2d --yes', 3)).toContain('no restore point from that time');
  await skep(shop, 'restore blog rp-00000000 --yes', 3);

  await skep(shop, `restore blog --at ${beforeMistake} --as rescue --yes`);
  expect(postsOf(shop, ['rescue/db', 'rescue/web'])).toEqual(['intact', 'intact']);
  await skep(shop, 'down rescue --yes');

  await seedStaging(shop);
  await skep(shop, `restore blog --at ${beforeMistake} --as staging --yes`);
  expect([...postsOf(shop, ['staging/db', 'blog/db']), imageOf(shop, 'staging_db')]).toEqual([
    'intact',
    'damaged',
    'db:1',
  ]);
  await skep(shop, 'restore blog --as staging --yes');
  expect([...postsOf(shop, ['staging/db']), imageOf(shop, 'staging_db')]).toEqual(['damaged', 'db:2']);
  await skep(shop, 'down staging --yes');

  // A later backup must not win over the point.
  await backUpCluster(shop);
  expect(await skep(shop, `restore blog --at ${beforeMistake} --yes`)).toContain('from restore point');
  expect([...postsOf(shop), imageOf(shop)]).toEqual(['intact', 'intact', 'db:1']);
  await skep(shop, 'restore blog --undo --yes');
  expect([...postsOf(shop), imageOf(shop)]).toEqual(['damaged', 'damaged', 'db:2']);
  for (const name of volumes) await shop.untilProtected(name);
});
