/** Tests which bind mounts a cluster backup has, and what the status says about the others. */

import { expect, test } from 'vitest';
import { buildActual } from '../../../../test/kit/builders.ts';
import { codes, full, hour, loss, runLrp, shop } from '../../../../test/kit/volumes/backed-up-shop.ts';
import { type BackupWorld, login, target } from '../../../../test/kit/volumes/backup-world.ts';
import { buildVolume, mountOf } from '../../../../test/kit/volumes/volume-play.ts';
import type { CellId } from '../../../model/ids.ts';
import { actualKey, volumeKey } from '../../../store/core/keys.ts';
import { lossChecks } from '../core/problems.ts';
import { planDirectories } from './restore.ts';

const bindMounts = { exclude: [] };

/** `web` runs on a and mounts the paths. A `:ro` suffix makes one read-only. */
async function siteWith(...paths: string[]): Promise<BackupWorld> {
  const world = await shop();
  const mounts = paths.map((text, index) => {
    const [source = '', mode] = text.split(':');
    world.directories.set(`a ${source}`, 'directory');
    return { kind: 'host', source, path: `/${index}`, readOnly: mode === 'ro' } as const;
  });
  await runLrp(world, { guid: 'web', mounts });
  const instance = { ...buildActual({ guid: 'web' }), home: 'a' as CellId };
  await world.put(actualKey(instance.guid, 0), instance);
  return world;
}

const latest = async (world: BackupWorld) => (await world.manifests())[0] ?? expect.unreachable();
const verdict = (world: BackupWorld) => JSON.stringify(lossChecks(world.state, world.clock.now()));

test('an existing target counts bind mounts as lost until it is set again', async () => {
  const world = await siteWith('/srv/www');
  await world.backUpTo();
  await world.backUpNow();
  expect((await latest(world)).directories).toBeUndefined();
  expect(verdict(world)).toMatch(/warn.*everything in \/srv\/www.*skep backup to TARGET/);

  const plan = await world.call('planClusterBackup', { body: { target, ...login } });
  expect(plan.bindMounts?.directories).toEqual([{ host: 'a', path: '/srv/www' }]);
  await world.backUpTo({ bindMounts });
  expect(loss(world)).toContain('everything in /srv/www');
  await world.backUpNow();
  expect(verdict(world)).not.toMatch(/warn|www/);
});

test('leaves out system paths, shares, files, read-only mounts and exclusions, which outlast "backup off"', async () => {
  const skipped = ['/etc/nginx', '/mnt/nfs', '/srv/app.conf', '/srv/books:ro', '/srv/films/new'];
  const world = await siteWith('/srv/www', '/srv/www/uploads', ...skipped);
  world.directories
    .set('a /mnt/nfs', 'network')
    .set('a /srv/app.conf', 'file')
    .set('b /srv/www', 'directory');
  await world.backUpTo({ bindMounts: { exclude: ['/srv/films', '/srv/www/cache'] } });
  await world.call('removeClusterBackup', {});
  await world.backUpTo();
  await world.backUpNow();

  const { gaps, directories = [] } = await latest(world);
  expect(directories.map(({ host, path }) => `${host} ${path}`)).toEqual([
    'a /srv/www',
    'a /srv/www/uploads',
  ]);
  expect(gaps.map(({ name }) => name).sort()).toEqual(skipped.map((text) => text.replace(':ro', '')));
  expect(world.asks.filter(({ action }) => action === 'backUpDirectories')).toMatchObject([
    { writers: ['web'], directories: [{ omit: ['/uploads', '/cache'] }, { omit: [] }] },
  ]);
  expect([codes(world), verdict(world)]).toEqual([[], expect.not.stringContaining('warn')]);
});

test('a volume with o=bind is backed up as its directory', async () => {
  const world = await siteWith();
  const driver = { name: 'local', options: { type: 'none', o: 'bind', device: '/srv/media' } };
  await world.put(
    volumeKey({ domain: 'default', name: 'media' }),
    buildVolume('media', undefined, { driver }),
  );
  await runLrp(world, { guid: 'gallery', mounts: [mountOf('media')] });
  world.directories.set('a /srv/media', 'directory');
  await world.backUpTo({ bindMounts });
  await world.backUpNow();
  expect(await latest(world)).toMatchObject({
    gaps: [],
    directories: [{ path: '/srv/media', users: ['gallery'] }],
  });
});

test('a directory that fails leaves the volumes and other directories backed up, and is retried', async () => {
  const world = await siteWith('/srv/www', '/srv/huge');
  world.beforeAsk = (ask) => {
    if (ask.action === 'backUpDirectories' && ask.directories.some(({ path }) => path === '/srv/huge'))
      throw full;
  };
  await world.backUpTo({ bindMounts });
  expect(await world.backUpNow()).toBeUndefined();
  expect(await latest(world)).toMatchObject({ volumes: { length: 3 }, directories: [{ path: '/srv/www' }] });
  expect([codes(world), loss(world)]).toEqual([
    ['backup.incomplete'],
    expect.stringContaining('everything in /srv/huge'),
  ]);

  world.beforeAsk = () => undefined;
  await world.clock.advance(1.1 * hour);
  expect([codes(world), (await latest(world)).directories?.length]).toEqual([[], 2]);
});

test('a directory whose disk or host is gone keeps its earlier backup', async () => {
  const world = await siteWith('/srv/www');
  await world.backUpTo({ bindMounts, keep: { last: 1 } });
  await world.backUpNow();
  const { directories } = await latest(world);

  for (const lose of [async () => world.directories.clear(), () => world.lose('a')]) {
    await lose();
    await world.backUpNow();
    expect((await latest(world)).directories).toEqual(directories);
    expect(world.record?.last?.gaps.map(({ text }) => text).join()).toContain(
      '/srv/www on a has only an earlier backup',
    );
  }
});

test('retention deletes what no cluster backup refers to, and the check finds what is missing', async () => {
  const world = await siteWith('/srv/www');
  await world.backUpTo({ bindMounts, keep: { last: 2 } });
  for (let count = 0; count < 3; count++) await world.backUpNow();
  const entries = (await world.manifests()).flatMap(({ directories = [] }) => directories);
  const repository = world.target.all.get(`${target}/${entries[0]?.repository.path}`) ?? expect.unreachable();
  expect(repository.snapshots.map(({ id }) => id).sort()).toEqual(
    entries.map(({ backup }) => backup.id).sort(),
  );

  repository.snapshots = [];
  await world.backUpNow(true);
  const { rows } = await world.call('listClusterBackups', {});
  expect(rows.map(({ faults }) => faults?.join())).toEqual([
    undefined,
    expect.stringContaining('bind mount /srv/www'),
  ]);
});

test('an application restore says that a directory is empty in the backup, and how to get its earlier files', async () => {
  const world = await siteWith('/srv/www');
  await world.backUpTo({ bindMounts });
  world.target.volumeBytes = 0;
  await world.backUpNow();

  const options = { services: ['web'], cell: undefined };
  expect(
    await planDirectories(world.context, await latest(world), options, new AbortController().signal),
  ).toEqual({
    restores: [],
    notes: [expect.stringMatching(/is empty in this backup.*skep backup restore-dir \/srv\/www/)],
  });
});
