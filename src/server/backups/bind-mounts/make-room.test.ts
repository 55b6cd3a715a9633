/** Tests that bind mounts give way when the target has no room for the volumes or the cluster state. */

import { expect, test } from 'vitest';
import { buildActual } from '../../../../test/kit/builders.ts';
import {
  backUpVolume,
  codes,
  expectWhole,
  full,
  hour,
  loss,
  runLrp,
  shop,
} from '../../../../test/kit/volumes/backed-up-shop.ts';
import { target } from '../../../../test/kit/volumes/backup-world.ts';
import { fullTargetError } from '../../../api/backups/damage.ts';
import type { CellId } from '../../../model/ids.ts';
import { actualKey } from '../../../store/core/keys.ts';
import { planDirectories } from './restore.ts';

/** A cluster with four backups of two bind mounts. Those of /srv/films are larger. */
async function site() {
  const world = await shop();
  const paths = ['/srv/www', '/srv/films'];
  for (const [index, source] of paths.entries()) {
    world.directories.set(`a ${source}`, 'directory');
    const guid = `web${index}`;
    await runLrp(world, { guid, mounts: [{ kind: 'host', source, path: '/data' }] });
    const instance = { ...buildActual({ guid }), home: 'a' as CellId };
    await world.put(actualKey(instance.guid, 0), instance);
  }
  world.beforeAsk = (ask) => {
    if (ask.action === 'backUpDirectories')
      world.target.volumeBytes = ask.directories[0]?.path === '/srv/films' ? 9_000 : 1_000;
  };
  await world.backUpTo({ bindMounts: { exclude: [] } });
  for (let count = 0; count < 4; count++) await world.backUpNow();

  const { directories = [] } = (await world.manifests())[0] ?? {};
  const repositories = paths.map((path) => directories.find((entry) => entry.path === path)?.repository.path);
  /** The number of backups of each bind mount. */
  const counts = () =>
    repositories.map((part) => world.target.all.get(`${target}/${part}`)?.snapshots.length ?? 0);
  /** Makes writes to the matching repositories fail while the bind mounts have more than `max` backups. */
  const limit = (max: number, what = /^write .*(volumes|directories)\//) => {
    world.target.trouble = (action) => {
      const used = counts().reduce((sum, count) => sum + count, Number(action.includes('directories/')));
      if (what.test(action) && used > max) throw fullTargetError(`${action.slice(6)} has no space left`);
    };
  };
  const gaps = () => world.record?.last?.gaps.map(({ name }) => name);
  return { world, counts, limit, gaps };
}

test('deletes only the oldest backups of bind mounts if that is enough, and reports it for a week', async () => {
  const { world, counts, limit, gaps } = await site();
  limit(5);
  expect(await world.backUpNow()).toBeUndefined();
  expect([counts(), gaps()?.filter((name) => !name.startsWith('/srv'))]).toEqual([[2, 3], []]);
  await expectWhole(world);
  expect(world.problems()).toContainEqual(
    expect.objectContaining({ code: 'backup.full', text: expect.stringContaining('/srv/www on a') }),
  );
  const { rows } = await world.call('listClusterBackups', {});
  expect(rows.map(({ faults }) => faults?.length)).toEqual([undefined, undefined, undefined, 1, 2]);

  world.directories.delete('a /srv/www');
  const oldest = (await world.manifests()).at(-1) ?? expect.unreachable();
  const options = { services: ['web0'], cell: undefined };
  expect(await planDirectories(world.context, oldest, options, new AbortController().signal)).toEqual({
    restores: [],
    notes: [expect.stringContaining('is no longer in this backup')],
  });

  world.directories.set('a /srv/www', 'directory');
  limit(Infinity);
  await world.clock.advance(8 * 24 * hour);
  expect(codes(world)).toEqual([]);
});

test('deletes latest backups last, the largest first, and then counts that bind mount as lost', async () => {
  const { world, counts, limit, gaps } = await site();
  limit(1);
  await world.backUpNow();
  expect([counts(), gaps()?.sort()]).toEqual([
    [1, 0],
    ['/srv/films on a', '/srv/www on a'],
  ]);
  expect((await world.manifests())[0]?.directories).toMatchObject([{ path: '/srv/www' }]);
  expect(loss(world)).toContain('everything in /srv/films');
});

test('makes room for the cluster state, and for the backup of a single volume', async () => {
  const { world, counts, limit } = await site();
  limit(6, /^write .*store/);
  expect([await world.backUpNow(), counts()]).toEqual([undefined, [3, 3]]);
  limit(4);
  expect([(await backUpVolume(world))?.outcome, counts()]).toEqual(['done', [2, 2]]);
});

test('keeps the only copy of a directory that is gone, and does not repeat deletions that did not help', async () => {
  const { world, counts, limit, gaps } = await site();
  world.directories.delete('a /srv/films');
  limit(-1, /^write .*volumes\/id-queue/);
  await world.backUpNow();
  expect([counts(), gaps()]).toEqual([[1, 1], expect.arrayContaining(['queue'])]);

  await world.backUpNow();
  expect(counts()).toEqual([2, 1]);
});

test('deletes nothing if pruning is enough or impossible, or if it is not the target that is full', async () => {
  const { world, counts } = await site();
  const isFull = (action: string) => /^write .*id-data/.test(action);
  const refusal = fullTargetError(`${target}/volumes/id-data has no space left`);

  world.target.changes.length = 0;
  world.target.trouble = (action) => {
    if (isFull(action) && !world.target.changes.some((change) => /^prune .*directories/.test(change)))
      throw refusal;
  };
  expect((await backUpVolume(world))?.outcome).toBe('done');

  world.target.trouble = (action) => {
    if (isFull(action) || action.startsWith('prune')) throw refusal;
  };
  expect((await backUpVolume(world))?.text).toContain('could not free any');

  world.target.trouble = (action) => {
    if (isFull(action)) throw full;
  };
  expect((await backUpVolume(world))?.outcome).toBe('failed');
  expect([counts(), codes(world)]).toEqual([[4, 4], []]);
});
