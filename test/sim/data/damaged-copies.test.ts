/** Copies that were changed outside Skep, with the real servers and agents. */
import { expect, test } from 'vitest';
import { changeVolumes } from '../../../src/server/volumes/change.ts';
import { type CopyScene, copyScene, detectionMs } from './copy-scene.ts';

const compare = ({ shop, params }: CopyScene, set: string) =>
  shop.ask('compareVolumeCopy', { params, query: { set } });

test('an emptied standby copy is activated only by a takeover that accepts the damage', async () => {
  const scene = await copyScene();
  const { shop, stage, params, volume, standby, onDisk } = scene;
  const [{ data: oldCopy, spares }, { id }] = [volume(), standby()];

  // This is too late for a periodic check to notice.
  const home = scene.cutPower(volume().home);
  await stage.advance(55_000);
  onDisk(id).files.clear();
  await stage.advance(40_000);
  expect(volume().epoch).toBe(1);
  expect(await scene.problems()).toMatch(/cannot fail over automatically.*is damaged: it has 0 files/);

  expect((await shop.ask('getTakeover', { params })).warnings.join()).toContain('is damaged');
  await expect(shop.ask('takeOverVolume', { params, body: { copies: [id] } })).rejects.toThrow('is damaged');
  await shop.ask('takeOverVolume', { params, body: { copies: [id], acceptDamage: true } });
  await scene.until(() => volume().data === id);
  expect(volume().sets).toContainEqual(expect.objectContaining({ id: spares?.[0]?.id, kind: 'aside' }));
  await expect(compare(scene, oldCopy)).rejects.toThrow(`host ${home.name} is down`);

  home.startAgent();
  await stage.advance(15_000);
  expect((await compare(scene, oldCopy)).examples).toEqual(expect.arrayContaining(['a', 'b']));
});

test('a damaged standby copy is replaced, kept and reported', async () => {
  const { stage, standby, onDisk, problems, isProtected } = await copyScene();
  const { id } = standby();
  onDisk(id).files.delete('a');
  await stage.advance(detectionMs + 20_000);

  expect([onDisk(standby().id).files.get('a'), onDisk(id).files.get('b')]).toEqual(['first', 'second']);
  expect(await problems()).toMatch(new RegExp(`was damaged.*@${id}`));
  expect(await isProtected()).toBe(true);
});

test.each(['synced', 'moved'])('the previous copy survives when an emptied home is %s', async (action) => {
  const scene = await copyScene();
  const { shop, text, volume, standby, onDisk } = scene;
  const { id } = standby();
  onDisk(volume().data).files.clear();
  shop.writes.agreeToLeave('db');
  if (action === 'moved') await shop.move(text);
  await scene.stage.advance(4_000);
  await scene.sync();
  await scene.sync();

  expect(await scene.problems()).toMatch(new RegExp(`most of its data disappeared.*@${id}`));
  expect((await compare(scene, id)).examples).toContain('a');

  shop.writes.agreeToLeave('db');
  await shop.use(text, id);
  await scene.until(() => volume().data === id);
  expect(onDisk(id).files.get('a')).toBe('first');
});

test.each([
  ['intact', 2],
  ['emptied', 1],
])('an %s copy from 0.4.0, which has no fingerprint, ends in epoch %i', async (state, epoch) => {
  const { shop, stage, volume, standby, onDisk, cutPower } = await copyScene();
  const call = { actor: 'test', signal: new AbortController().signal };
  const written = changeVolumes(shop.api, call, [volume()], {
    change: (one) => ({ ...one, sets: one.sets.map((set) => ({ ...set, fingerprint: undefined })) }),
  });
  if (state === 'emptied') onDisk(standby().id).files.clear();
  await stage.advance(1_000);
  await written;

  cutPower(volume().home);
  await stage.advance(90_000);
  expect(volume().epoch).toBe(epoch);
});

test('switching to an old copy that was emptied requires a second confirmation', async () => {
  const { shop, stage, text, params, volume, onDisk, until } = await copyScene();
  const { data: id } = volume();
  await shop.move(text);
  await stage.advance(detectionMs + 20_000);
  onDisk(id).files.clear();

  const instance = shop.instance('db')?.instanceGuid;
  await shop.use(text, id);
  await until(() => volume().ended?.['switch']);
  expect(volume().ended?.['switch']?.text).toContain('is damaged');
  expect(shop.instance('db')?.instanceGuid).toBe(instance);
  const { rows } = await shop.ask('listVolumeSets', { params });
  expect(rows.find((row) => row.id === id)?.text).toContain('damaged');

  shop.writes.agreeToLeave('db');
  await shop.use(text, id);
  await until(() => volume().data === id);
});

test('a data rollback rejects an emptied snapshot', async () => {
  const { shop, volume, onDisk, until } = await copyScene();
  Object.assign(shop.host(volume().home).disk?.folders.state ?? {}, { canSnapshot: true });
  await shop.setSecret();
  await until(() => volume().sets.some(({ kind }) => kind === 'snapshot'));
  await shop.settle();

  const params = { guid: 'shop_db' };
  const { from, to, volumes } = await shop.ask('planUndo', { params });
  const snapshots = volumes.flatMap(({ snapshot }) => snapshot?.id ?? []);
  for (const id of snapshots) onDisk(id).files.clear();
  await shop.ask('startUndo', { params, body: { from, to, snapshots } });
  await until(() => volume().ended?.['undo']);
  expect([volume().epoch, volume().ended?.['undo']?.text]).toEqual([
    1,
    expect.stringContaining('is damaged'),
  ]);
});

test('a deleted data directory is reported although its label remains', async () => {
  const { stage, volume, standby, onDisk, problems, isProtected } = await copyScene();
  for (const id of [volume().data, standby().id]) onDisk(id).lacksDirectory = true;
  await stage.advance(detectionMs);

  expect(await problems()).toMatch(/its data is missing[^]*standby copy on \w+ is unavailable/);
  expect(await isProtected()).toBe(false);
});
