/** Applies the cluster's retention. Nothing is deleted from a damaged repository. */

import { messageOf } from '../../base/core/errors.ts';
import { isDefaultKeep, type KeepSetting } from '../../model/backup-limits.ts';
import type { Manifest } from '../../model/backup-manifest.ts';
import { imagesPath, storePath } from '../../model/backup-manifest.ts';
import { isDamaged } from '../../model/restorable.ts';
import { expiredBackups, safeguardedBackups } from '../../model/retention.ts';
import type { ApiContext, Call } from '../context.ts';
import { backupRows } from './check.ts';
import { realVolumes } from './core/coverage.ts';
import { withDeletedVolumes } from './core/deleted-volumes.ts';
import { knownFaults } from './faults.ts';
import type { Target } from './target.ts';
import { allManifests, changeClusterBackup, checkOwner, repositoryIn, withRepository } from './target.ts';

/**
 * Removes expired store backups, then unreferenced images and bind mounts, so that no backup refers to missing data. Each
 * volume's job removes its own backups.
 * @param freesSpace also prunes, which is slow and so runs once a week
 */
export async function removeOld(
  context: ApiContext,
  call: Call,
  target: Target,
  policy: KeepSetting,
  freesSpace: boolean,
) {
  const { signal } = call;
  const snapshots = await checkOwner(context, call, target);
  const faults = knownFaults(context, snapshots);
  const rows = (await backupRows(context, target, snapshots, signal)).map((row) => ({
    ...row,
    isPartial: row.failures > 0,
  }));

  const safeguarded = isDefaultKeep(policy)
    ? safeguardedBackups(await allManifests(context, target, snapshots, signal), context.clock.now())
    : [];
  const expired = isDamaged(faults, storePath)
    ? []
    : expiredBackups(policy.keep, rows).filter((id) => !safeguarded.includes(id));
  if (!isDamaged(faults, storePath))
    await withRepository(context, repositoryIn(target, storePath), signal, async (store) => {
      await store.forget(expired);
      if (freesSpace) await store.prune();
    });

  const manifests = await allManifests(
    context,
    target,
    snapshots.filter(({ id }) => !expired.includes(id)),
    signal,
  );
  await recordDeletedVolumes(context, call, manifests);

  const keepOnly = async (part: string, named: readonly string[]): Promise<void> => {
    if (isDamaged(faults, part)) return;
    await withRepository(context, repositoryIn(target, part), signal, async (open) => {
      await open.forget((await open.snapshots()).flatMap(({ id }) => (named.includes(id) ? [] : id)));
      if (freesSpace) await open.prune();
    });
  };
  await keepOnly(
    imagesPath,
    manifests.flatMap(({ images }) => images.map(({ snapshot }) => snapshot)),
  );

  const directories = manifests.flatMap((manifest) => manifest.directories ?? []);
  for (const [part, entries] of Map.groupBy(directories, ({ repository }) => repository.path))
    await keepOnly(
      part,
      entries.map(({ backup }) => backup.id),
    ).catch((error: unknown) =>
      context.log.warn('backup.bind_mount_not_tidied', { reason: messageOf(error) }),
    );
}

function recordDeletedVolumes(
  context: ApiContext,
  call: Call,
  manifests: readonly Manifest[],
): Promise<void> {
  return changeClusterBackup(context, call, (backup) => {
    const live = new Set(realVolumes(context.replica.state).map(({ id }) => id));
    const deleted = manifests.flatMap(({ volumes }) => volumes).filter(({ id }) => !live.has(id));
    return withDeletedVolumes({ ...backup, deletedVolumes: [] }, deleted);
  });
}
