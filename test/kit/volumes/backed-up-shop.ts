/** A cluster with three volumes, for the tests of its backups. */
import { expect } from 'vitest';
import { SkepError } from '../../../src/base/core/errors.ts';
import { repositoryAt, repositoryOfVolume } from '../../../src/model/backup-manifest.ts';
import { lossOf } from '../../../src/server/backups/core/problems.ts';
import { desiredKey, pushedImageKey, restoredKey } from '../../../src/store/core/keys.ts';
import { buildDesired } from '../builders.ts';
import { BackupWorld, login, target } from './backup-world.ts';
import { mountOf } from './volume-play.ts';

export const hour = 3_600_000;
export const store = `${target}/store`;
export const data = { domain: 'default', name: 'data' };
export const digest = (char: string): string => `sha256:${char.repeat(64)}`;
export const full = new SkepError('InsufficientResources', 'the target is full');

export const runLrp = (world: BackupWorld, change: Parameters<typeof buildDesired>[0]) => {
  const lrp = buildDesired(change);
  return world.put(desiredKey(lrp.guid), lrp);
};

/** `db` mounts `data` and `dumps` on a. `queue` is on b. */
export async function shop(): Promise<BackupWorld> {
  const world = await new BackupWorld().begin();
  for (const [name, home] of Object.entries({ data: 'a', dumps: 'a', queue: 'b' }))
    await world.addVolume(name, home);
  await runLrp(world, { guid: 'db', mounts: [mountOf('data'), mountOf('dumps')] });
  return world;
}

export async function backedUp(settings: Parameters<BackupWorld['backUpTo']>[0] = {}): Promise<BackupWorld> {
  const world = await shop();
  await world.backUpTo(settings);
  expect(await world.backUpNow()).toBeUndefined();
  return world;
}

export async function push(world: BackupWorld, tag: string, char: string, cell = 'b'): Promise<string> {
  const [id, exact] = [digest(char), `${tag}@${digest(char)}`];
  const record = JSON.stringify({ v: 1, image: tag, id, platform: 'linux/x64', cells: [cell] });
  for (const name of [tag, exact]) await world.server.put(pushedImageKey(name), record);
  world.images.set(`${cell} ${exact}`, { id, isFromRegistry: false });
  return exact;
}

export const ownTarget = (world: BackupWorld, more: object = {}) =>
  world.call('setVolumeBackup', {
    params: data,
    body: { target: '/own/data', password: 'own', schedule: 'never', ...more },
  });

export async function backUpVolume(world: BackupWorld) {
  await world.clock.advance(1_000);
  const { jobId } = await world.call('startVolumeBackup', { params: data, body: {} });
  await world.clock.advanceUntil(() => world.volume('data')?.ended?.['backup']?.id === jobId, hour);
  return world.volume('data')?.ended?.['backup'];
}

export const codes = (world: BackupWorld): string[] => world.problems().map(({ code }) => code);
export const loss = (world: BackupWorld): string => lossOf(world.state, world.clock.now()).text;

/** Asserts that every volume and image in a retained backup exists and opens with the manifest's credentials. */
export async function expectWhole(world: BackupWorld): Promise<void> {
  for (const { volumes, images, imagesPassword } of await world.manifests()) {
    for (const volume of volumes) {
      const found = await world.target.open(repositoryOfVolume(target, login, volume)).snapshots();
      expect(found.map(({ id }) => id)).toContain(volume.backup.id);
    }
    const found = await world.target.open(repositoryAt(target, 'images', login, imagesPassword)).snapshots();
    expect(found.map(({ id }) => id)).toEqual(expect.arrayContaining(images.map(({ snapshot }) => snapshot)));
  }
}

export const markRestored = (world: BackupWorld): Promise<void> =>
  world.put(restoredKey, { v: 1, from: 'backup', at: world.clock.now(), asOf: 1, revision: 1, keepUntil: 0 });

/** Reverts the target to the format that 0.3.0 writes. */
export function removeNotes(world: BackupWorld): void {
  const stored = world.target.all.get(store) ?? expect.unreachable();
  stored.snapshots = stored.snapshots.filter(({ files }) => !('note.json' in files));
}
