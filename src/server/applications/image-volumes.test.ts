/** An image declares a `VOLUME` that the file does not mount. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { buildVolume } from '../../../test/kit/volumes/volume-play.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { planEntries } from '../../wording/applications/application-text.ts';

const own = { kind: 'volume', volume: 'db-data', each: true, path: '/data' } as const;
const shopOf = (lrp: Parameters<typeof buildService>[1] = {}) => buildShop([buildService('db', lrp)]);

async function worldWith(volumes: string[] | undefined): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  world.imageVolumes.set('db:1', volumes);
  return world;
}

test('an image VOLUME gets a volume that survives an update, even if the new image cannot be inspected', async () => {
  const world = await worldWith(['/data/']);
  expect(planEntries(await world.plan(shopOf())).entries.flat()).toContain(
    'mount /data: volume db-data, because the image declares a VOLUME there',
  );
  await world.up(shopOf());
  expect(world.lrp('db')?.mounts).toEqual([own]);
  const { spec } = await world.call('getApplicationSpec', { params: { name: 'shop' } });
  for (const same of [shopOf(), spec, shopOf({ mounts: [own] })])
    expect(await world.plan(same)).toMatchObject({ hasChanges: false, warnings: [] });

  world.imageVolumes.set('db:2', undefined);
  expect((await world.plan(shopOf({ image: 'db:2' }))).services[0]?.deletes).toEqual([]);
  await world.apply(shopOf({ image: 'db:2' }));
  world.imageVolumes.set('db:2', []);
  expect((await world.ended()).apply.steps).toMatchObject([{ state: 'done' }]);
  expect(world.lrp('db')).toMatchObject({ image: 'db:2', mounts: [own] });
  expect((await world.plan(shopOf({ image: 'db:2' }))).hasChanges).toBe(false);
});

test('an update keeps a volume that the file never listed, even if the image does not declare it', async () => {
  const world = await worldWith([]);
  await world.up(shopOf({ mounts: [own] }));
  world.imageVolumes.set('db:2', []);
  await world.up(shopOf({ image: 'db:2' }));
  expect(world.lrp('db')).toMatchObject({ image: 'db:2', mounts: [own] });
});

test('warns if no cell has the image, and adds the volume only at the next update', async () => {
  const world = await worldWith(undefined);
  expect((await world.plan(shopOf())).warnings.join()).toContain(
    'cannot check which VOLUME paths the image for db declares',
  );
  await world.up(shopOf());
  world.imageVolumes.set('db:1', ['/data']);
  expect(await world.plan(shopOf())).toMatchObject({
    hasChanges: false,
    warnings: [expect.stringContaining('db stores data in an anonymous volume at /data')],
  });
  expect((await world.plan(shopOf({ memoryMb: 64 }))).services[0]?.deletes).toEqual(['/data']);
  await world.up(shopOf({ memoryMb: 64 }));
  expect(world.lrp('db')?.mounts).toEqual([own]);
});

test('a new service is refused while its image cannot be pulled, because it would later start without volumes', async () => {
  const world = await worldWith(undefined);
  world.pullFailure = 'pull access denied';
  await expect(world.plan(shopOf())).rejects.toThrow('cannot pull db:1: pull access denied');

  world.pullFailure = undefined;
  world.imageVolumes.set('db:1', ['/data']);
  await world.up(shopOf());
  expect(world.lrp('db')?.mounts).toEqual([own]);
});

test('a migration job that uses the database image has no data to lose', async () => {
  const world = await worldWith(['/data']);
  const job = { completes: 'must' } as const;
  await world.apply(shopOf(job));
  await world.pass(3_000);
  expect((await world.plan(shopOf({ ...job, memoryMb: 64 }))).services[0]?.deletes).toEqual([]);
});

test('retries a cell that is briefly busy', async () => {
  const world = await worldWith(['/data']);
  // Both cells miss the digest query and the first query for the `VOLUME`s.
  world.missedImageQuestions = 4;
  expect((await world.plan(shopOf())).volumes).toMatchObject([{ name: own.volume, action: 'create' }]);
});

test('a path with a tmpfs gets no volume, and an update has nothing to delete', async () => {
  const world = await worldWith(['/data']);
  const tmpfs = [{ path: '/data' }];
  await world.up(shopOf({ tmpfs }));
  expect(world.lrp('db')?.mounts).toBeUndefined();
  expect((await world.plan(shopOf({ tmpfs, memoryMb: 64 }))).services[0]?.deletes).toEqual([]);
});

test('a generated name does not collide with another volume', async () => {
  const world = await worldWith(['/data']);
  const shop = shopOf({ mounts: [{ kind: 'volume', volume: 'db-data', path: '/other' }] });
  await world.up(shop);
  expect(world.lrp('db')?.mounts?.[1]).toEqual({ ...own, volume: 'db-data-2' });
  expect((await world.plan(shop)).hasChanges).toBe(false);
});

test('an anonymous volume that is removed from the file is no longer mounted', async () => {
  const world = await worldWith([]);
  await world.up({ ...shopOf({ mounts: [own] }), volumes: [{ name: own.volume }] });
  expect((await world.plan(shopOf())).volumes).toMatchObject([{ name: own.volume, action: 'leave' }]);
});

const above = { kind: 'volume', volume: 'pg', path: '/var' } as const;
const below = { ...own, volume: 'db-var-data', path: '/var/data' };
const shopAbove = (lrp: Parameters<typeof buildService>[1] = {}) => ({
  ...shopOf({ mounts: [above], sharedMounts: [above.path], ...lrp }),
  volumes: [{ name: above.volume }],
});

test.each([
  [1, [above]],
  [2, [above, below]],
])(
  'with a VOLUME inside a volume that %i instances mount, the service gets %j',
  async (instances, mounts) => {
    const world = await worldWith([below.path]);
    await world.up(shopAbove({ instances }));
    expect(world.lrp('db')?.mounts).toEqual(mounts);
  },
);

test('a VOLUME keeps its own volume even if it could use the enclosing one', async () => {
  const world = await worldWith([below.path]);
  await world.up(shopAbove({ instances: 2 }));
  await world.up(shopAbove({ memoryMb: 64 }));
  expect(world.lrp('db')?.mounts).toEqual([above, below]);
});

async function withSidecar(owner: string | undefined) {
  const world = await worldWith([below.path]);
  const volume = buildVolume('shop/pg', 'a');
  await world.server.put(volumeKey(volume), encode('volume', volume));
  if (owner !== undefined) world.joined.set('data', owner);
  const side = buildService('side', { mounts: [{ ...above, readOnly: true }] });
  const shop = buildShop([buildService('db', { mounts: [above] }), side], {
    volumes: [{ name: above.volume }],
  });
  return { world, shop };
}

test.each([
  ['shop_db/0', [above]],
  ['shop_side/0', [above, below]],
  [undefined, [above, below]],
])('if the directory inside a shared volume belongs to %s, a new service gets %j', async (owner, mounts) => {
  const { world, shop } = await withSidecar(owner);
  await world.up(shop);
  expect(world.lrp('db')?.mounts).toEqual(mounts);
});

test('a new volume never hides the directory of a renamed service', async () => {
  const { world, shop } = await withSidecar('blog_db/0');
  await expect(world.plan(shop)).rejects.toThrow("volume shop/pg contains blog_db/0's data for that path");
  await world.up(shopAbove());
  expect(world.lrp('db')?.mounts).toEqual([above]);
});

test('warns that adopting a volume does not include a VOLUME nested in it', async () => {
  const world = await worldWith([below.path]);
  const shop = { ...shopAbove(), volumes: [{ name: above.volume, adopt: 'shop_pg' }] };
  expect((await world.plan(shop)).warnings).toEqual([]);
  world.dockerVolumes.push({ name: 'shop_pg', isPlain: true, users: [], isAwaited: false });
  expect((await world.plan(shop)).warnings.join()).toMatch(
    /^db will start with an empty \/var\/data.*not in shop_pg/,
  );
  expect((await world.plan(shop)).services[0]?.startsWithout).toEqual([below.path]);
});

test.each([
  [above.path, below.path],
  [below.path, above.path],
])('warns when a mount moves from %s to %s', async (from, to) => {
  const world = await worldWith([below.path]);
  await world.up(shopAbove({ mounts: [{ ...above, path: from }] }));
  const { warnings, services } = await world.plan(shopAbove({ mounts: [{ ...above, path: to }] }));
  expect(warnings.join()).toContain('db will not find its data in /var/data');
  expect(services[0]?.startsWithout).toEqual([below.path]);
});

test('the suggested rename commands include a nested volume', async () => {
  const { world, shop } = await withSidecar(undefined);
  await world.server.put(
    volumeKey({ domain: 'shop', name: 'pg' }),
    encode('volume', buildVolume('shop/pg', 'a', { isNew: true })),
  );
  for (const volume of ['blog/pg', 'blog/db-var-data.0'].map((text) => buildVolume(text, 'a')))
    await world.server.put(volumeKey(volume), encode('volume', volume));
  await expect(world.plan({ ...shop, volumes: [{ name: 'pg', adopt: 'pg' }] })).rejects.toMatchObject({
    hint: expect.stringContaining(
      'rename blog/pg shop/pg && skep volume rename blog/db-var-data.0 shop/db-var-data.0\n',
    ),
  });
});

test("after skep down, the plan says that the volume hides a new image's files", async () => {
  const world = await worldWith(['/data']);
  world.imageVolumes.set('db:2', ['/data']);
  await world.up(shopOf());
  await world.call('removeApplication', { params: { name: 'shop' } });
  await world.ended();

  expect((await world.plan(shopOf())).warnings).toEqual([]);
  expect((await world.plan(shopOf({ image: 'db:2' }))).warnings.join()).toContain('skep up -V');
});
