/** The last step of a run: it removes old backups, and now and then opens the newest one as a restore would. */

import { listingSchema } from '../../api/volumes/backup-asks.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { readBytes } from '../../base/file-repository.ts';
import {
  backupsIn,
  clusterTag,
  imagesPath,
  type Manifest,
  type ManifestVolume,
  repositoryAt,
  repositoryOfVolume,
  storeFile,
  storePath,
} from '../../model/backup-manifest.ts';
import type { CellId } from '../../model/ids.ts';
import type { Repository, Retention } from '../../model/volume-backup.ts';
import { volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import { backupMagic } from '../../store/core/backup-format.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { ApiContext, Call } from '../context.ts';
import { askAboutBackups } from '../volumes/backups/repository.ts';
import { shortName } from './images.ts';
import { syncLock, unconfirmedLock } from './passphrase.ts';
import {
  checkOwner,
  namedSnapshots,
  readManifest,
  repositoryIn,
  snapshotsAt,
  type Target,
  withRepository,
} from './target.ts';

/**
 * Removes the expired backups of the store, and then the images that no backup names. In this order, none that stays
 * names an image that is gone. The job of each volume removes its own.
 * @param freesSpace it takes long, so it happens once a week
 */
export async function removeOld(
  context: ApiContext,
  call: Call,
  target: Target,
  keep: Retention,
  freesSpace: boolean,
) {
  const { signal } = call;
  const snapshots = await checkOwner(context, call, target);
  const expired = await withRepository(context, repositoryIn(target, storePath), signal, async (store) => {
    const ids = await store.expired(clusterTag, keep);
    await store.forget(ids);
    if (freesSpace) await store.prune();
    return ids;
  });

  const kept = snapshots.filter(({ id }) => !expired.includes(id));
  const named = new Set((await namedSnapshots(context, target, kept, signal)).images);
  await withRepository(context, repositoryIn(target, imagesPath), signal, async (images) => {
    await images.forget((await images.snapshots()).flatMap(({ id }) => (named.has(id) ? [] : id)));
    if (freesSpace) await images.prune();
  });
}

/** The job of each volume reads a part of its data every week. */
const readPercent = { store: 100, images: 10, volume: 0 };
/** The record must stay small. */
const faultsMax = 20;

/** Returns what a restore would miss. Beyond the store, it uses only what the manifest says. */
export async function checkNewest(context: ApiContext, call: Call, target: Target): Promise<string[]> {
  const { signal } = call;
  const faults: string[] = [];
  const attempt = <T>(what: string, check: () => Promise<T>): Promise<T | undefined> =>
    check().catch((error: unknown) => {
      signal.throwIfAborted();
      faults.push(clipReason(`${what}: ${messageOf(error)}`));
      return undefined;
    });
  const manifest = await attempt('the cluster state', () => checkStore(context, target, signal));
  if (manifest === undefined) return faults;
  await attempt('the secrets', async () => {
    if (!(await syncLock(context, call, target, await checkOwner(context, call, target))))
      throw new SkepError('InvalidStateTransition', unconfirmedLock);
  });
  for (const volume of manifest.volumes) {
    const repository = repositoryOfVolume(target.target, target.login, volume);
    await attempt(`volume ${volumeText(volume)}`, () => checkVolume(context, repository, volume, signal));
  }
  await attempt('the images', () => checkImages(context, target, manifest, signal));
  return faults.slice(0, faultsMax);
}

async function checkStore(context: ApiContext, target: Target, signal: AbortSignal): Promise<Manifest> {
  const repository = repositoryIn(target, storePath);
  const [newest] = backupsIn(await snapshotsAt(context, repository, signal));
  if (newest === undefined) throw new SkepError('ResourceNotFound', `${repository.target} has no backups`);
  await withRepository(context, repository, signal, async (store) => {
    if ((await store.otherKeys()).length === 0)
      throw new SkepError(
        'ResourceNotFound',
        'the repository has no key for the passphrase. Set the passphrase again: skep backup passphrase',
      );
    await store.check(readPercent.store);
    const head = (await readBytes(store, newest.id, storeFile)).subarray(0, backupMagic.length).toString();
    if (head !== backupMagic)
      throw new SkepError('InvalidRequest', `${storeFile} is not a cluster state backup`);
  });
  return await readManifest(context, target, newest.id, signal);
}

async function checkVolume(
  context: ApiContext,
  repository: Repository,
  entry: ManifestVolume,
  signal: AbortSignal,
) {
  // Only its home may reach a target of its own.
  const isOwn = !('path' in entry.repository);
  const ask = { action: 'listBackups', repository } as const;
  const found = isOwn
    ? (await askAboutBackups({ context, signal }, entry.home as CellId, ask, listingSchema)).backups
    : await snapshotsAt(context, repository, signal);
  if (!found.some(({ id }) => id === entry.backup.id))
    throw new SkepError('ResourceNotFound', `its backup ${entry.backup.id} is missing`);
  // A job may be removing data now, and that would look like damage.
  if (isOwn || volumeOf(context.replica.state, entry)?.job?.kind === 'backup') return;
  await withRepository(context, repository, signal, (open) => open.check(readPercent.volume));
}

async function checkImages(
  context: ApiContext,
  { target, login }: Target,
  manifest: Manifest,
  signal: AbortSignal,
) {
  const repository = repositoryAt(target, imagesPath, login, manifest.imagesPassword);
  const found = await snapshotsAt(context, repository, signal);
  const gone = manifest.images.find(({ snapshot }) => !found.some(({ id }) => id === snapshot));
  if (gone !== undefined)
    throw new SkepError('ResourceNotFound', `${shortName(gone.names[0] ?? gone.id)} is missing`);
  await withRepository(context, repository, signal, (open) => open.check(readPercent.images));
}
