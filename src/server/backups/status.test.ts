/** Tests backup status and retention with damaged repositories, clock skew and incomplete backups. */

import { expect, test } from 'vitest';
import { lostHosts } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import {
  backedUp,
  backUpVolume,
  codes,
  data,
  expectWhole,
  hour,
  loss,
  markRestored,
  ownTarget,
  runLrp,
  shop,
} from '../../../test/kit/volumes/backed-up-shop.ts';
import { login, passphrase, target } from '../../../test/kit/volumes/backup-world.ts';
import { SkepError } from '../../base/core/errors.ts';
import { rosterKey, volumeKey } from '../../store/core/keys.ts';
import { lossChecks } from './core/problems.ts';

test('damage stays reported until a full read passes, and blocks pruning of that repository only', async () => {
  const world = await backedUp({ keep: { last: 1 } });
  const repository = (name: string) =>
    world.target.all.get(`${target}/volumes/id-${name}`) ?? expect.unreachable();
  repository('data').damage = { foundFrom: 100 };
  await world.call('startVolumeBackup', { params: data, body: { verify: true } });
  await world.clock.advance(5_000);

  expect(world.problems()).toMatchObject([
    { code: 'backup.damaged', hint: expect.stringContaining('volumes/id-data') },
  ]);
  expect(loss(world)).toContain('2 volumes; the backup is damaged for data');
  expect(world.volume('dumps')?.ended?.['backup']?.outcome).toBe('done');

  for (let run = 0; run < 4; run++) await world.backUpNow();
  expect([
    repository('data').snapshots.length,
    repository('dumps').snapshots.length,
    (await world.manifests()).length,
  ]).toEqual([6, 3, 1]);
  expect(codes(world)).toEqual(['backup.damaged']);

  world.target.all.delete(`${target}/volumes/id-data`);
  await world.backUpNow();
  expect(codes(world)).toEqual([]);
});

test('a clock that was ahead delays neither the schedule of the cluster nor that of a volume', async () => {
  const world = await backedUp({ schedule: 'every 10m' });
  world.clock.set(9_000 * hour);
  await world.call('setVolumeBackup', { params: data, body: { schedule: 'every 1m' } });
  await world.clock.advance(120_000);
  world.clock.set(-9_000 * hour);
  await world.clock.advance(hour / 4);

  const ageOf = (at = 0) => Math.abs(world.clock.now() - at) / 60_000;
  expect(ageOf((await world.manifests())[0]?.at)).toBeLessThan(11);
  expect(ageOf(world.volume('data')?.backup?.last?.at)).toBeLessThan(2);
});

test("a volume's first backup gets into a cluster backup, where a restore finds it", async () => {
  const world = await backedUp({ schedule: 'never' });
  await world.addVolume('later', 'b');
  await world.clock.advance(1_000);
  await world.call('startVolumeBackup', { params: { ...data, name: 'later' }, body: {} });
  await world.clock.advance(60_000);
  expect((await world.manifests()).map(({ volumes }) => volumes.length)).toEqual([4, 3]);
});

test('an image that only a lost host may have is a gap in the first backup', async () => {
  const world = await shop();
  await runLrp(world, { guid: 'tool', image: 'by-hand:1' });
  await world.put(rosterKey, lostHosts(['c'], ['a', 'b']).roster ?? expect.unreachable());
  await world.backUpTo();
  await world.backUpNow();
  expect(world.record?.last?.gaps).toContainEqual(
    expect.objectContaining({ kind: 'image', name: 'by-hand:1' }),
  );
});

test.each([true, false])(
  "a restored state does not shorten a volume's retention (cluster target: %s)",
  async (hasTarget) => {
    const world = hasTarget ? await backedUp() : await shop();
    await ownTarget(world, { keep: { last: 1 } });
    await backUpVolume(world);
    await world.clock.advance(60_000);
    const saved = world.volume('data');
    await world.call('setVolumeBackup', { params: data, body: { keep: { last: 50 }, before: 'dump' } });
    for (let run = 0; run < 3; run++) await backUpVolume(world);

    await world.addVolume('data', 'a', saved);
    await markRestored(world);
    const end = await backUpVolume(world);

    expect(world.target.all.get('/own/data')?.snapshots).toHaveLength(5);
    expect(world.volume('data')?.backup).toMatchObject({ before: 'dump', keep: { last: 50 } });
    if (!hasTarget) expect(end?.text).toContain("Check the volume's backup settings");
  },
);

test.each(['0.3.0', '0.4.0'])(
  'restored settings from %s delete nothing until they are confirmed',
  async (release) => {
    const world = await shop();
    await ownTarget(world, { keep: { last: 1 } });
    await backUpVolume(world);
    const { backup = expect.unreachable(), ...saved } = world.volume('data') ?? {};
    await world.call('setVolumeBackup', { params: data, body: { keep: { last: 50 }, before: 'dump' } });
    const backups = () => world.target.all.get('/own/data')?.snapshots;
    const problems = async () =>
      (await world.call('getVolume', { params: data })).problems.map(({ text }) => text).join();

    await world.addVolume('data', 'a', {
      ...saved,
      backup: { ...backup, ...(release === '0.3.0' && { setBy: undefined }) },
    });
    await markRestored(world);
    expect(await problems()).toContain('retention last=1, no dump command');
    await backUpVolume(world);
    expect(backups()).toHaveLength(2);

    await world.call('setVolumeBackup', { params: data, body: { keep: { last: 1 } } });
    await backUpVolume(world);
    expect(await problems()).not.toContain('retention');
    expect(backups()).toHaveLength(1);
  },
);

test('restored settings that are newer than the latest backup are kept', async () => {
  const world = await shop();
  await ownTarget(world);
  await backUpVolume(world);
  await world.call('setVolumeBackup', { params: data, body: { before: 'dump' } });

  await markRestored(world);
  await backUpVolume(world);
  expect(world.volume('data')?.backup?.before).toBe('dump');
});

test('the preview of a retention policy names what it then deletes, including skipped backups that have expired', async () => {
  const world = await shop();
  await ownTarget(world);
  await backUpVolume(world);
  const skipped = world.volume('data')?.backup?.last?.id ?? '';
  await world.addVolume('data', 'a', {
    ...world.volume('data'),
    skippedBackups: [skipped],
    skippedUntil: world.clock.now() + hour,
  });
  const body = { keep: { last: 1 } };
  const preview = () => world.call('listVolumeBackups', { params: data, body });

  expect((await preview()).expired).toEqual([]);
  world.clock.set(2 * hour);
  expect((await preview()).expired).toEqual([skipped]);
  await world.call('setVolumeBackup', { params: data, body });
  await backUpVolume(world);
  expect((await preview()).rows.map(({ id }) => id)).not.toContain(skipped);
});

test('a dry run for a new target fails like the real request, and changes nothing', async () => {
  const world = await backedUp();
  await world.call('removeClusterBackup', {});
  world.target.changes.length = 0;
  const check = (more: object) =>
    world.call('checkRequest', {
      body: { route: 'setClusterBackup', body: { target, ...login, passphrase, ...more } },
    });

  await expect(check({ passphrase: 'some other long words' })).rejects.toThrow('incorrect passphrase');
  await expect(check({ schedule: 'nonsense' })).rejects.toThrow('nonsense');
  await check({});
  expect([world.record, world.target.changes]).toEqual([undefined, []]);
});

test('a failed dump is reported as a partial backup, and expires no complete one', async () => {
  const world = await backedUp({ keep: { last: 2 } });
  await world.backUpNow();
  const complete = await world.manifests();

  world.dumpFailures.set('data', 'pg_dump failed');
  for (let run = 0; run < 3; run++) await world.backUpNow();
  expect(world.problems()).toMatchObject([
    { code: 'backup.incomplete', text: expect.stringContaining('data has a partial backup: pg_dump failed') },
  ]);
  expect((await world.call('planVolumeRestore', { params: data, body: {} })).warnings.join()).toContain(
    'is partial',
  );
  expect((await world.manifests()).slice(2)).toEqual(complete);
  await expectWhole(world);

  world.dumpFailures.clear();
  await world.backUpNow();
  expect(codes(world)).toEqual([]);
});

test('a volume whose own target is on its host counts as lost if all hosts fail', async () => {
  const world = await backedUp();
  world.localTargets.add('/own/data');
  await ownTarget(world);
  await world.backUpNow();

  expect(loss(world)).toContain('and 2 volumes; data has no backup on another machine');
  expect(lossChecks(world.state, world.clock.now())).toMatchObject([
    { remedy: 'skep volume backup-config data --to TARGET' },
  ]);
});

test("the check finds damage in a volume's own target, and passes after a repair", async () => {
  const world = await backedUp();
  await ownTarget(world);
  await world.backUpNow();
  const repository = world.target.all.get('/own/data') ?? expect.unreachable();

  repository.damage = { foundFrom: 0 };
  await world.backUpNow(true);
  expect(world.record?.checked?.faults).toEqual([
    expect.stringContaining('volume data: the repository is damaged'),
  ]);

  repository.damage = undefined;
  await world.backUpNow();
  expect(codes(world)).toEqual([]);
});

test('a repository that cannot be checked neither passes nor counts as damaged', async () => {
  const world = await backedUp();
  await ownTarget(world);
  world.beforeAsk = ({ action }) => {
    if (action === 'checkBackups') throw new SkepError('Unavailable', 'this is damaged: only in name');
  };
  await world.backUpNow(true);

  expect(world.problems()).toMatchObject([
    { text: expect.stringContaining('could not be verified: volume data') },
  ]);
  expect(world.record?.faults).toBeUndefined();
});

test('an exclusion that an older release stored unescaped is ignored until it is set again', async () => {
  const world = await backedUp();
  const exclude = ['/app/[id]', '/cache[', '/tmp/*'];
  const { backup = expect.unreachable(), ...volume } = world.volume('data') ?? expect.unreachable();
  await world.put(volumeKey(volume), { ...volume, backup: { ...backup, exclude } });

  expect((await backUpVolume(world))?.text).toMatch(/Warning: .*ignored.*\/app\/\[id\]/);
  expect(world.volume('data')?.backup?.last?.exclude).toEqual(['/tmp/*']);

  await world.call('setVolumeBackup', { params: data, body: { exclude } });
  expect((await backUpVolume(world))?.text).not.toContain('Warning');
  expect(world.volume('data')?.backup?.last?.exclude).toEqual(['/app/\\[id]', '/cache\\[', '/tmp/*']);
});
