/** The target remembers its settings, so neither `skep backup off` nor a store restore changes its retention. */

import { z } from 'zod';
import { keepText } from '../../api/volumes/backup-text.ts';
import type { FileRepository } from '../../base/file-repository.ts';
import { backupsIn, storePath, type Tagged } from '../../model/backup-manifest.ts';
import { clusterBackupSchema } from '../../model/cluster-backup.ts';
import { expiredByNextBackup } from '../../model/retention.ts';
import type { Retention } from '../../model/volume-backup.ts';
import type { ApiContext, Call } from '../context.ts';
import { refreshStatus } from './faults.ts';
import { noteIn, writeNote } from './notes.ts';
import { changeClusterBackup, checkOwner, repositoryIn, type Target, withRepository } from './target.ts';

const notedSchema = clusterBackupSchema.pick({
  schedule: true,
  timeZone: true,
  keep: true,
  pauseLimitMs: true,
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
  return note.writer === writerOf(context) ? stored : { ...stored, keep: note.keep };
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

  const { keep } = settings;
  if (keepText(keep) !== keepText(stored.keep))
    await changeClusterBackup(context, call, (now) => (now.since === stored.since ? { ...now, keep } : now), {
      type: 'backup.changed',
      message: `the retention policy remains ${keepText(keep)}, as it was before the cluster state was restored`,
    });
  await withRepository(context, repositoryIn(target, storePath), call.signal, (store) =>
    recordSettings(context, store, settings, snapshots),
  );
}

/** Warns about the backups that a new retention deletes. The count depends on when the next backup runs, and on partial backups. */
export function retentionWarnings(keep: Retention, snapshots: readonly Tagged[], now: number): string[] {
  const total = backupsIn(snapshots).length;
  if (total === 0 || keepText(keep) === keepText(noteIn(settingsNote, snapshots)?.keep ?? {})) return [];

  const count = expiredByNextBackup(keep, backupsIn(snapshots), now).length;
  if (count === 0) return [];
  return [
    `with the retention policy ${keepText(keep)}, the next backup run deletes about ${count} of the ${total} existing backups. To keep more, set --keep`,
  ];
}
