/** The target remembers its settings, so neither `skep backup off` nor a store restore changes its retention. */

import { z } from 'zod';
import type { FileRepository } from '../../base/file-repository.ts';
import { isDefaultKeep, isSamePolicy, type KeepSetting } from '../../model/backup-limits.ts';
import { backupsIn, storePath, type Tagged } from '../../model/backup-manifest.ts';
import { clusterBackupSchema } from '../../model/cluster-backup.ts';
import { expiredByNextBackup, safeguardedBackups } from '../../model/retention.ts';
import { keepText } from '../../wording/volumes/backup-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { refreshStatus } from './faults.ts';
import { noteIn, writeNote } from './notes.ts';
import { changeClusterBackup, checkOwner, repositoryIn, type Target, withRepository } from './target.ts';

const notedSchema = clusterBackupSchema.pick({
  schedule: true,
  timeZone: true,
  keep: true,
  hasExplicitKeep: true,
  pauseLimitMs: true,
  hasExplicitPauseLimit: true,
  bindMounts: true,
  owner: true,
});
type Settings = z.infer<typeof notedSchema>;

const settingsNote = { tag: 'skep-settings', schema: notedSchema.extend({ writer: z.string() }) };

/** Identifies this copy of the cluster. A restored one has the same cluster ID, but another restore time. */
export const writerOf = ({ clusterId, replica }: ApiContext): string =>
  `${clusterId}-${replica.state.restored?.value.at ?? 0}`;

/** The owner under which this cluster uses a target, unless it takes the target over. */
export function ownerFor(context: ApiContext, snapshots: readonly Tagged[]): string {
  const [note, writer] = [noteIn(settingsNote, snapshots), writerOf(context)];
  return context.replica.state.clusterBackup?.value.owner ?? (note?.writer === writer ? note.owner : writer);
}

/** The settings to use where the user specifies none. Returns undefined if the defaults apply. */
export function inheritedSettings(context: ApiContext, snapshots: readonly Tagged[]): Settings | undefined {
  const [note, stored] = [noteIn(settingsNote, snapshots), context.replica.state.clusterBackup?.value];
  if (note === undefined || stored === undefined) return stored ?? note;
  return note.writer === writerOf(context)
    ? stored
    : { ...stored, keep: note.keep, hasExplicitKeep: note.hasExplicitKeep };
}

export const recordSettings = (
  context: ApiContext,
  store: FileRepository,
  settings: Settings,
  snapshots: readonly Tagged[],
): Promise<void> => writeNote(store, settingsNote, { ...settings, writer: writerOf(context) }, snapshots);

/** Checks the owner and updates the target's note. After a store restore, it first takes the retention from that note. */
export async function syncSettings(context: ApiContext, call: Call, target: Target): Promise<void> {
  const stored = context.replica.state.clusterBackup?.value;
  const snapshots = await checkOwner(context, call, target);
  await refreshStatus(context, call, target, snapshots);
  const settings = inheritedSettings(context, snapshots);
  if (stored === undefined || settings === undefined) return;

  const { keep, hasExplicitKeep } = settings;
  if (!isSamePolicy(settings, stored))
    await changeClusterBackup(
      context,
      call,
      (now) => (now.since === stored.since ? { ...now, keep, hasExplicitKeep } : now),
      {
        type: 'backup.changed',
        message: `the retention policy remains ${keepText(keep)}, as it was before the cluster state was restored`,
      },
    );
  await withRepository(context, repositoryIn(target, storePath), call.signal, (store) =>
    recordSettings(context, store, settings, snapshots),
  );
}

/** Warns about the backups that a new retention deletes. The count depends on when the next backup runs, and on partial backups. */
export function retentionWarnings(policy: KeepSetting, snapshots: readonly Tagged[], now: number): string[] {
  const [backups, current] = [backupsIn(snapshots), noteIn(settingsNote, snapshots)];
  if (current !== undefined && isSamePolicy(policy, current)) return [];

  // Only the manifests show which volumes shrank, so the estimate counts just the recent backups as safe.
  const safe = isDefaultKeep(policy)
    ? safeguardedBackups(
        backups.map((backup) => ({ ...backup, volumes: [] })),
        now,
      )
    : [];
  const count = expiredByNextBackup(policy.keep, backups, now).filter((id) => !safe.includes(id)).length;
  if (count === 0) return [];
  return [
    `with the retention policy ${keepText(policy.keep)}, the next backup run deletes about ${count} of the ${backups.length} existing backups. To keep more, set --keep`,
  ];
}
