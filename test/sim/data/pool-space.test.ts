/** A storage pool that fills up, with the real servers and agents. Each fake disk has 100 GiB. */
import { expect, test } from 'vitest';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import type { SimHost } from '../host.ts';
import { blogScene, blogSpec, withVolume } from './blog-scene.ts';

const foldersOf = ({ disk }: SimHost) => disk?.folders ?? expect.unreachable();

function setFreeGb(host: SimHost, gb: () => number): void {
  const { state } = foldersOf(host);
  const file = { sizeMb: 102_400, isPreallocated: true, disk: { freeMb: 307_200, totalMb: 512_000 } };
  state.pool = { state: 'mounted', source: '/pool.img', file, hasOriginals: false };
  Object.defineProperty(state, 'freeBytes', { get: () => gb() * 2 ** 30 });
}

async function blogOnPools() {
  const blog = await blogScene();
  for (const host of blog.stage.cluster.hosts) foldersOf(host).state.canSnapshot = true;
  const update = (memoryMb: number) =>
    blog.deploy(blogSpec({ db: { ...withVolume('db'), memoryMb } }), 40_000);
  await update(32);

  const volume = () => blog.shop.volume('blog/db') ?? expect.unreachable();
  const snapshots = () => volume().sets.flatMap(({ kind, id }) => (kind === 'snapshot' ? id : []));
  const alert = (code: string) => blog.incidents().find((incident) => incident.code === code);
  const events = (text: string) =>
    [...blog.shop.state.events.values()].filter(({ message }) => message.includes(text));
  return { ...blog, update, volume, snapshots, alert, events, home: blog.hostOf('db') };
}

test('alerts, then refuses snapshots, then deletes the oldest ones until there is room', async () => {
  const { stage, home, update, snapshots, alert, events, status, view } = await blogOnPools();
  setFreeGb(home, () => 20.5);
  await update(33);
  await update(34);
  expect((await status()).notes).toContainEqual(
    expect.stringMatching(/pool .* free of 100G; the disk under it has 300G free of 500G/),
  );
  expect(alert('pool.low')).toBeUndefined();

  setFreeGb(home, () => 19.5);
  await update(35);
  expect(alert('pool.low')).toMatchObject({
    severity: 'warning',
    hint: expect.stringContaining(`skep host storage ${home.name} --size 200G`),
  });

  const running = () => home.engine.running().map(({ id }) => id);
  const [taken, containers] = [snapshots(), running()];
  setFreeGb(home, () => 9);
  await update(36);
  expect(JSON.stringify(await view())).toMatch(/storage pool has only .*--no-snapshot/);
  expect([taken.length, snapshots(), running(), alert('pool.low')?.severity]).toEqual([
    3,
    taken,
    containers,
    'error',
  ]);

  const onDisk = () => taken.filter((id) => foldersOf(home).sets.has(id));
  setFreeGb(home, () => 8 - 2 * onDisk().length);
  await stage.advance(60_000);
  expect([snapshots(), onDisk()]).toEqual([taken.slice(2), taken.slice(2)]);
  expect(events('deleted snapshot')).toHaveLength(2);
  expect(alert('volume.pruned')?.title).toBe('snapshots of volume blog/db were deleted');
  expect((await view()).failover?.state).toBe('protected');
});

test('full pools keep the standby copy but refuse syncs, and the verdict follows its age', async () => {
  const { shop, stage, home, volume, view, events } = await blogOnPools();
  const others = stage.cluster.hosts.filter((host) => host !== home);
  const since = stage.now;
  for (const host of others) setFreeGb(host, () => 4 - (stage.now - since) / 200_000);
  await stage.advance(20_000);
  const copy = standbyCopyOf(volume()) ?? expect.unreachable();

  await stage.advance(copy.at + 300_000 - stage.now);
  expect((await view()).failover?.state).toBe('unprotected');
  expect((await shop.problemsOf('blog/db')).join()).toContain('the storage pool has only');
  expect([standbyCopyOf(volume())?.id, foldersOf(shop.host(copy.cellId)).sets.has(copy.id)]).toEqual([
    copy.id,
    true,
  ]);
  expect(events('the storage pool has only').filter(({ subject }) => subject === 'blog/db')).toHaveLength(1);

  const spare = others.find(({ name }) => name !== copy.cellId) ?? expect.unreachable();
  setFreeGb(spare, () => 50);
  await stage.advance(180_000);
  expect([standbyCopyOf(volume())?.cellId, (await view()).failover?.state]).toEqual([
    spare.name,
    'protected',
  ]);
});

test('keeps the snapshots of a volume whose data is missing', async () => {
  const { stage, home, update, volume, snapshots } = await blogOnPools();
  await update(33);

  foldersOf(home).sets.delete(volume().data);
  setFreeGb(home, () => 1);
  await stage.advance(60_000);
  expect(snapshots()).toHaveLength(1);
});
