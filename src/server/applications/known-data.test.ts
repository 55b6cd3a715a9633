/** Tests plans in which a volume would start empty although its data exists elsewhere. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
  knowingCell,
} from '../../../test/kit/applications/application-world.ts';
import { buildVolume, mountOf, nfs } from '../../../test/kit/volumes/volume-play.ts';
import type { SkepError } from '../../base/core/errors.ts';
import type { ApplicationInput } from '../../model/application.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeIdOf } from '../../model/volume-use.ts';
import { encode } from '../../store/core/codec.ts';
import { presenceKey, volumeKey } from '../../store/core/keys.ts';
import { volumeOf } from '../../store/core/volumes.ts';

/** One service with one volume. `adopt` is its name in Docker. */
function fileOf(app: string, name: string, adopt: string | undefined, instances = 1): ApplicationInput {
  const mounts = [mountOf(name, instances > 1 ? { each: true } : {})];
  const service = buildService('db', { guid: `${app}_db`, domain: app, mounts, instances });
  return buildShop([service], { name: app, volumes: [{ name, adopt }] });
}

const store = (world: ApplicationWorld, volume: Volume) =>
  world.server.put(volumeKey(volume), encode('volume', volume));

/** Deploys the blog and marks its volumes as holding data. */
async function withBlog(spec: ApplicationInput): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  const params = { name: 'blog' };
  const { basis } = await world.call('planApplication', { params, body: { spec } });
  await world.call('applyApplication', { params, body: { spec, basis } });
  await world.until(() => world.state.applications.get('blog')?.value.apply.endedAt !== undefined);
  for (const { value } of world.state.volumes.all.values())
    await store(world, { ...value, isNew: undefined });
  return world;
}

async function takeDown(world: ApplicationWorld, forget = false): Promise<void> {
  await world.call('removeApplication', { params: { name: 'blog' }, query: { forget: String(forget) } });
  await world.pass(10_000);
}

const refusalOf = (answer: Promise<unknown>): Promise<string> =>
  answer.then(
    () => '',
    ({ message, hint }: SkepError) => `${message}\n${hint}`,
  );

test('a fixed volume name blocks another project, and a rename transfers the data', async () => {
  const world = await withBlog(fileOf('blog', 'pg', 'pg'));
  const shop = fileOf('shop', 'pg', 'pg');
  expect(await refusalOf(world.plan(shop))).toMatch(
    /shop\/pg would start empty, but volume blog\/pg has the same Docker name \(pg\).*stop blog_db and reuse the data: skep down blog && skep volume rename blog\/pg shop\/pg\n.*: skep volume add shop\/pg --empty$/s,
  );
  await takeDown(world);
  expect(await refusalOf(world.plan(shop))).toContain(
    'to reuse the data: skep volume rename blog/pg shop/pg\n',
  );
  const { data } = volumeOf(world.state, volumeIdOf('blog/pg')) ?? {};
  await world.call('renameVolume', { params: volumeIdOf('blog/pg'), body: volumeIdOf('shop/pg') });
  expect(await world.up(shop)).toMatchObject({ state: 'up', ready: 1 });
  expect([...world.state.volumes.all.values()]).toMatchObject([{ value: { domain: 'shop', data } }]);
});

test.each<[string, Parameters<typeof fileOf>, Parameters<typeof fileOf>, string]>([
  [
    'both applications use the same volume key',
    ['blog', 'data', 'blog_data'],
    ['shop', 'data', 'shop_data'],
    '',
  ],
  [
    "a volume's name matches the other application's key",
    ['blog', 'data', 'blog_data'],
    ['shop', 'data', 'data'],
    '',
  ],
  [
    "a volume's key matches the other application's volume name",
    ['blog', 'data', 'data'],
    ['shop', 'data', 'shop_data'],
    '',
  ],
  [
    'both applications have anonymous volumes',
    ['blog', 'db-var', undefined],
    ['shop', 'db-var', undefined],
    '',
  ],
  [
    "a volume's name is the other application's PROJECT_KEY",
    ['blog', 'data', 'blog_data'],
    ['shop', 'blog_data', 'blog_data'],
    'blog/data shop/blog_data\n',
  ],
  [
    "the other application names this one's PROJECT_KEY",
    ['blog', 'shop_data', 'shop_data'],
    ['shop', 'data', 'shop_data'],
    'blog/shop_data shop/data\n',
  ],
  [
    'both applications use the same per-instance name',
    ['blog', 'pg', 'pg-{{.Task.Slot}}', 2],
    ['shop', 'pg', 'pg-{{.Task.Slot}}', 3],
    'blog/pg.0 shop/pg.0 && skep volume rename blog/pg.1 shop/pg.1\n',
  ],
])('%s', async (_name, blog, shop, renames) => {
  const world = await withBlog(fileOf(...blog));
  const said = await refusalOf(world.plan(fileOf(...shop)));
  expect(said).toEqual(renames === '' ? '' : expect.stringContaining(`skep volume rename ${renames}`));
});

test("a forgotten application's volume only blocks a file that uses its name", async () => {
  const world = await withBlog(fileOf('blog', 'pg', 'pg'));
  await takeDown(world, true);
  expect(world.state.applications.size).toBe(0);
  expect(await refusalOf(world.plan(fileOf('shop', 'pg', 'pg')))).toContain('rename blog/pg shop/pg');
  expect(await refusalOf(world.plan(fileOf('shop', 'pg', 'shop_pg')))).toBe('');
  const shared = { ...fileOf('shop', 'pg', 'pg'), volumes: [{ name: 'pg', adopt: 'pg', driver: nfs }] };
  expect(await refusalOf(world.plan(shared))).toBe('');
});

test("a rehearsal's volume is not treated as existing data", async () => {
  const world = await ApplicationWorld.begin();
  const spec = fileOf('shop', 'uploads', 'uploads');
  const { name } = await world.call('startRehearsal', { params: { name: 'shop' }, body: { spec } });
  await store(world, buildVolume(`${name}/uploads`, 'a'));
  expect(await refusalOf(world.plan(spec))).toBe('');
});

test("a rename reports whether the application's last file lists the volume", async () => {
  const world = await withBlog(fileOf('blog', 'pg', 'pg'));
  await takeDown(world);
  const rename = (from: string, to: string) =>
    world.call('renameVolume', { params: volumeIdOf(from), body: volumeIdOf(to) });
  expect(await rename('blog/pg', 'blog/old')).toMatchObject({ isInFile: true });
  expect(await rename('blog/old', 'blog/pg')).toMatchObject({ isInFile: false });
});

test('rejects an unknown name for --empty, even if data exists', async () => {
  const world = await withBlog(fileOf('blog', 'pg', 'pg'));
  expect(await refusalOf(world.plan({ spec: fileOf('shop', 'pg', 'pg'), empty: ['nope'] }))).toBe(
    '--empty: shop has no volume nope\navailable volumes: pg',
  );
});

test("rejects a standalone task that uses an application's fixed volume name", async () => {
  const world = await withBlog(fileOf('blog', 'pg', 'pg'));
  const body = {
    guid: 'dump',
    image: 'img:1',
    action: { kind: 'run' as const, args: ['x'] },
    mounts: [mountOf('pg')],
  };
  expect(await refusalOf(world.call('desireTask', { body }))).toContain('skep volume rename blog/pg pg\n');
});

test.each(['flag', 'command'])(
  'if another application has adopted the volume, the %s starts an empty one',
  async (how) => {
    const world = await withBlog(fileOf('blog', 'pg', 'pg'));
    const set = { id: 's', volumeId: 'v', domain: 'blog', name: 'pg' };
    world.dockerVolumes.push({ name: 'pg', isPlain: true, users: [], isAwaited: false, set });
    const spec = fileOf('shop', 'pg', 'pg');
    expect(await refusalOf(world.plan(spec))).toContain('skep volume rename blog/pg shop/pg\n');
    if (how === 'command')
      await world.call('createVolume', { params: volumeIdOf('shop/pg'), body: { empty: true } });
    expect(await world.up({ spec, empty: how === 'flag' ? ['pg'] : [] })).toMatchObject({
      state: 'up',
      ready: 1,
    });
    expect(world.state.volumes.all.size).toBe(2);
  },
);

async function withFound(...names: string[]): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  const found = names.map((text, at) => ({
    ...volumeIdOf(text),
    id: `s${at}`,
    volumeId: `v${at}`,
    epoch: 1,
    hasCounted: true,
  }));
  const volumeDisk = { folder: '/v', canSnapshot: false, found };
  await world.server.put(presenceKey('a' as CellId), encode('presence', { ...knowingCell('a'), volumeDisk }));
  await world.pass(250);
  return world;
}

test('data from an earlier cluster, including an image VOLUME, blocks the plan without --empty', async () => {
  const world = await withFound('shop/data', 'shop/db-var.0');
  const spec = fileOf('shop', 'data', 'shop_data');
  world.imageVolumes.set('db:1', ['/var']);
  expect(await refusalOf(world.plan(spec))).toContain(
    'skep volume use shop/data s0 && skep volume use shop/db-var.0 s1\n',
  );
  world.imageVolumes.clear();
  expect((await world.plan({ spec, empty: ['data'] })).warnings.join()).toContain(
    'shop/data will start empty',
  );
  await world.up({ spec, empty: ['data'] });
  expect(volumeOf(world.state, volumeIdOf('shop/data'))).toMatchObject({ isNew: true, startsEmpty: true });
});

test('finds data that an earlier cluster stored under the fixed name in another application', async () => {
  const world = await withFound('blog/pg');
  expect(await refusalOf(world.plan(fileOf('shop', 'pg', 'pg')))).toContain(
    'skep volume use blog/pg s0 && skep volume rename blog/pg shop/pg\n',
  );
});

test('data on a cell that is down blocks a global service', async () => {
  const world = await ApplicationWorld.begin();
  await store(world, buildVolume('blog/pg.b', 'b'));
  await world.pass(1_000);
  await world.setCell('b', false);
  const db = buildService('db', { everyCell: true, mounts: [mountOf('pg')] });
  const spec = buildShop([db], { volumes: [{ name: 'pg', adopt: 'pg' }] });
  expect(await refusalOf(world.plan(spec))).toContain('skep volume rename blog/pg.b shop/pg.b\n');
});

test('resumes an interrupted adoption', async () => {
  const world = await withFound('shop/data');
  const set = { id: 's0', volumeId: 'v0', domain: 'shop', name: 'data' };
  world.dockerVolumes.push({ name: 'shop_data', isPlain: true, users: [], isAwaited: false, set });
  expect((await world.plan(fileOf('shop', 'data', 'shop_data'))).volumes).toMatchObject([
    { action: 'adopt' },
  ]);
});

test('rejects the plan if the cell forbids adopting the Docker volume', async () => {
  const world = await ApplicationWorld.begin();
  world.dockerVolumes.push({ name: 'vault', isPlain: true, isForbidden: true, users: [], isAwaited: false });
  expect(await refusalOf(world.plan(fileOf('shop', 'vault', 'vault')))).toMatch(
    /cell.allowAdopting.*--empty vault/,
  );
});

test('a volume cannot be renamed while its service is waiting to be deployed', async () => {
  const world = await ApplicationWorld.begin();
  await store(world, buildVolume('shop/data', 'a'));
  const db = buildService('db', { mounts: [mountOf('data')] }, { first: 'healthy' });
  await world.apply(buildShop([buildService('first', { run: 'hang' }), db]));
  await world.pass(1_000);
  const renaming = world.call('renameVolume', { params: volumeIdOf('shop/data'), body: volumeIdOf('other') });
  await expect(renaming).rejects.toThrow('shop is being deployed');
});
