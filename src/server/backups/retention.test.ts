/** Tests what the default retention policy keeps beyond its rules, and that a chosen policy keeps nothing more. */

import { expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import {
  backedUp,
  backUpVolume,
  data,
  expectWhole,
  hour,
  ownTarget,
  shop,
} from '../../../test/kit/volumes/backed-up-shop.ts';
import type { BackupWorld } from '../../../test/kit/volumes/backup-world.ts';
import type { CellId } from '../../model/ids.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { presenceKey, volumeKey } from '../../store/core/keys.ts';

const day = 24 * hour;

const sizesOfData = async (world: BackupWorld) =>
  (await world.manifests()).map(({ volumes }) => volumes.find(({ name }) => name === 'data')?.backup.bytes);
const ownBackups = async (world: BackupWorld) =>
  (await world.call('listVolumeBackups', { params: data, body: {} })).rows.map(({ bytes }) => bytes);

async function repeat(count: number, backUp: () => Promise<unknown>): Promise<void> {
  for (let done = 0; done < count; done++) await backUp();
}

test('the default keeps every cluster backup for 48 hours', async () => {
  const world = await backedUp({ schedule: 'never' });
  await repeat(4, () => world.backUpNow());
  world.clock.set(47 * hour);
  await world.backUpNow();
  expect(await world.manifests()).toHaveLength(6);

  world.clock.set(2 * hour);
  await world.backUpNow();
  expect(await world.manifests()).toHaveLength(3);
  await expectWhole(world);
});

test.each(['emptied', 'deleted'])('the last backup before a volume was %s stays for 30 days', async (how) => {
  const world = await backedUp({ schedule: 'never' });
  if (how === 'emptied') world.target.volumeBytes = 0;
  else world.server.bbs.store.commit([{ compare: [], puts: [], deletes: [volumeKey(data)] }], undefined);
  await world.backUpNow();

  world.clock.set(29 * day);
  await repeat(3, () => world.backUpNow());
  expect(await sizesOfData(world)).toContain(1_000);
  await expectWhole(world);

  world.clock.set(2 * day);
  await world.backUpNow();
  expect(await sizesOfData(world)).not.toContain(1_000);
});

test('a volume with its own target has the same safeguards', async () => {
  const world = await shop();
  await ownTarget(world);
  await repeat(2, () => backUpVolume(world));
  world.target.volumeBytes = 10;
  await repeat(4, () => backUpVolume(world));
  expect(await ownBackups(world)).toEqual([10, 10, 10, 10, 1_000, 1_000]);

  world.clock.set(3 * day);
  await backUpVolume(world);
  expect(await ownBackups(world)).toEqual([10, 10, 10, 1_000]);
});

test('a chosen policy is exact even if it equals the default, until it is reset', async () => {
  const world = await backedUp({ schedule: 'never', keep: backupDefaults.keep });
  await world.call('removeClusterBackup', {});
  await world.backUpTo();
  world.target.volumeBytes = 0;
  await repeat(4, () => world.backUpNow());
  expect(await sizesOfData(world)).toEqual([0, 0, 0]);
  expect(await ownBackups(world)).not.toContain(1_000);

  await world.backUpTo({ keep: null });
  await world.backUpNow();
  expect(await world.manifests()).toHaveLength(4);
});

test("a volume's chosen policy is exact too", async () => {
  const world = await shop();
  await ownTarget(world, { keep: backupDefaults.keep });
  await repeat(5, () => backUpVolume(world));
  expect(await ownBackups(world)).toHaveLength(3);
});

test('a host that does not know the safeguards deletes nothing under the default', async () => {
  const world = await shop();
  await world.put(presenceKey('a' as CellId), { ...knowingCell('a'), version: '0.5.0' });
  await ownTarget(world);
  await backUpVolume(world);
  expect(world.asks.at(-1)).toMatchObject({ action: 'tidyBackups', keep: { last: 10_000 } });
});
