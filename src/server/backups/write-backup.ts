/** The step that completes a backup: writes the bind mounts and images, then the store and the manifest. */

import { buffer } from 'node:stream/consumers';
import { messageOf } from '../../base/core/errors.ts';
import {
  backupsIn,
  type Gap,
  imagesPath,
  type ManifestVolume,
  manifestFile,
  manifestText,
  nextOrder,
  orderOf,
  storeFile,
  storePath,
  volumePath,
} from '../../model/backup-manifest.ts';
import type { BackupRun } from '../../model/cluster-backup.ts';
import { isDamaged } from '../../model/restorable.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ApiContext, Call } from '../context.ts';
import { latestState } from '../write.ts';
import { backUpDirectories, withoutDeleted } from './bind-mounts/back-up.ts';
import { withRoom } from './bind-mounts/make-room.ts';
import { coveredVolumes, lastingGaps } from './core/coverage.ts';
import { type Contents, hostsOf, summaryOf, tagsOf, volumePart } from './core/manifest.ts';
import { knownFaults } from './faults.ts';
import { backUpImages, neededImages, ownImages } from './images.ts';
import { syncLock, unconfirmedLock } from './passphrase.ts';
import {
  checkOwner,
  ensureRepository,
  readManifest,
  repositoryIn,
  type Target,
  withRepository,
} from './target.ts';
import { storedRepository } from './volumes/repository.ts';

export async function writeBackup(context: ApiContext, call: Call, target: Target, run: BackupRun) {
  const { signal } = call;
  const snapshots = await checkOwner(context, call, target);
  const [newest] = backupsIn(snapshots);
  const isLockConfirmed = await syncLock(context, call, target, snapshots);
  // A damaged backup must not prevent the next one.
  const before = newest && (await readManifest(context, target, newest.id, signal).catch(() => undefined));
  const directories = await backUpDirectories(context, target, run, before?.directories ?? [], signal);

  // Snapshot the store first, so that the manifest covers every volume and image that it refers to.
  const at = context.clock.now();
  const store = await buffer(context.backups.stream({ signal, at }));
  const state = await latestState(context, signal);
  const [hosts, gaps] = [hostsOf(state), lastingGaps(state)];
  const needed = await neededImages(context, signal);
  const volumes = await volumeEntries(context, target, run, signal);
  const own = await ownImages(context, needed, before?.images ?? [], signal);
  // The user may have moved a damaged repository away.
  if (isDamaged(knownFaults(context, snapshots), imagesPath))
    await ensureRepository(context, repositoryIn(target, imagesPath), signal);
  const images = await backUpImages(context, target, own, needed, signal);
  // Check again, because the uploads may have taken a while.
  if (own.length > 0 || directories.entries?.length) await checkOwner(context, call, target);

  const last = await withRoom(context, call, [storePath, imagesPath], async () => {
    const stored = await withoutDeleted(context, target, directories, signal);
    const contents: Contents = {
      release: context.version,
      clusterId: context.clusterId,
      at,
      hasMesh: state.meshHosts.size > 0,
      hosts,
      volumes: volumes.entries,
      directories: stored.entries,
      imagesPassword: repositoryIn(target, imagesPath).keys.password,
      images: images.images,
      gaps: [...volumes.gaps, ...stored.gaps, ...images.gaps, ...gaps],
    };
    const files = { [storeFile]: store, [manifestFile]: Buffer.from(manifestText(contents)) };
    const id = await withRepository(context, repositoryIn(target, storePath), signal, (open) =>
      open.write(files, [...tagsOf(contents), `order=${nextOrder(at, newest && orderOf(newest))}`]),
    );
    return summaryOf(id, contents);
  });
  // A fault makes the check due, which then reports it and keeps the old backups.
  return {
    last,
    ...(!isLockConfirmed && { checked: { at, faults: [unconfirmedLock] } }),
  };
}

async function volumeEntries(context: ApiContext, target: Target, run: BackupRun, signal: AbortSignal) {
  const { state } = context.replica;
  const parts = coveredVolumes(state).map((volume) => ({ volume, ...volumePart(state, run, volume) }));
  const entries: ManifestVolume[] = [];
  const gaps: Gap[] = parts.flatMap(({ gap }) => gap ?? []);
  for (const { volume, entry } of parts) {
    try {
      if (entry !== undefined)
        entries.push({ ...entry, repository: await placeOf(context, target, volume, signal) });
    } catch (error) {
      signal.throwIfAborted();
      const name = volumeText(volume);
      gaps.push({ kind: 'volume', name, text: `volume ${name} was skipped: ${messageOf(error)}` });
    }
  }
  return { entries, gaps };
}

async function placeOf(context: ApiContext, target: Target, volume: Volume, signal: AbortSignal) {
  if (volume.backup?.ofCluster === undefined)
    return await storedRepository(context, 'backup', volume, signal);
  const path = volumePath(volume.id);
  return { path, password: repositoryIn(target, path).keys.password };
}
