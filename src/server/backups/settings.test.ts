/** No change of settings deletes backups or drops a dump command unless the plan said so. */
import { expect, test } from 'vitest';
import {
  backedUp,
  data,
  markRestored,
  ownTarget,
  removeNotes,
} from '../../../test/kit/volumes/backed-up-shop.ts';
import { type BackupWorld, login, passphrase, target } from '../../../test/kit/volumes/backup-world.ts';
import { withoutValues } from '../../rules/hidden-values.ts';
import { clusterBackupKey } from '../../store/core/keys.ts';

const settings = { keep: { last: 100 }, schedule: 'never', timeZone: 'Europe/Berlin', pauseLimitMs: 5_000 };

async function withSixBackups(): Promise<BackupWorld> {
  const world = await backedUp(settings);
  for (let run = 1; run < 6; run++) await world.backUpNow();
  return world;
}

type Step = (world: BackupWorld) => Promise<unknown>;
const turnOff: Step = (world) => world.call('removeClusterBackup', {});
const cover =
  (isCovered: boolean): Step =>
  (world) =>
    world.call('coverVolume', { params: data, body: { isCovered } });
const warnings = async (world: BackupWorld, more: object = {}) =>
  (await world.call('planClusterBackup', { body: { target, ...login, ...more } })).warnings.join();

test('a target resumes with its settings and backups, and needs no takeover after a store restore', async () => {
  const world = await withSixBackups();
  await markRestored(world);
  await world.backUpNow();
  await turnOff(world);
  await world.backUpTo();
  await world.backUpNow();
  expect(world.record).toMatchObject(settings);
  expect(await world.manifests()).toHaveLength(8);
});

test('a store restore does not bring back a shorter retention', async () => {
  const world = await withSixBackups();
  await world.put(clusterBackupKey, { ...world.record, keep: { last: 1 } } as never);
  await markRestored(world);
  await world.backUpNow();
  expect(await world.manifests()).toHaveLength(7);
});

test('the plan counts the backups that a different retention deletes', async () => {
  const world = await withSixBackups();
  expect(await warnings(world)).not.toContain('retention');
  expect(await warnings(world, { keep: { last: 2 } })).toContain('5 of the 6');

  await turnOff(world);
  expect(await warnings(world)).toContain('the passphrase is required to calculate');
  expect(await warnings(world, { passphrase })).not.toContain('retention');

  removeNotes(world);
  expect(await warnings(world, { passphrase })).not.toContain('retention');
  await world.clock.advance(48 * 3_600_000);
  expect(await warnings(world, { passphrase })).toContain('4 of the 6');
  await world.backUpTo();
  await world.backUpNow();
  expect(await world.manifests()).toHaveLength(3);
});

test.each<[string, Step[]]>([
  ['backup off', [turnOff, (world) => world.backUpTo()]],
  ['--off and --on', [cover(false), cover(true)]],
  ['a move to its own target', [ownTarget]],
  [
    '--off of its own target',
    [ownTarget, (world) => world.call('removeVolumeBackup', { params: data }), ownTarget],
  ],
])("a volume's commands, retention and drills survive %s, hidden from viewers", async (_name, steps) => {
  const world = await backedUp();
  const body = { before: 'dump --password=hunter2', keep: { last: 50 } };
  const drill = { schedule: 'weekly', timeZone: 'UTC' };
  await world.call('setVolumeBackup', { params: data, body });
  await world.call('setDrill', { params: data, body: drill });

  for (const step of steps) {
    await step(world);
    await world.clock.advance(60_000);
    expect(JSON.stringify(withoutValues(world.volume('data')))).not.toContain('hunter2');
  }
  expect(world.volume('data')).toMatchObject({ backup: body, drill });
  expect(world.volume('data')?.suspendedBackup).toBeUndefined();
});
