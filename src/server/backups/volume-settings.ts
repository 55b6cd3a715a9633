/** The target remembers each volume's backup settings, so that a restored cluster state does not revert them. */

import { z } from 'zod';
import type { Tagged } from '../../model/backup-manifest.ts';
import type { Volume } from '../../model/volume.ts';
import type { StoredBackupSettings, VolumeBackup } from '../../model/volume-backup.ts';
import { suspendedBackupSchema } from '../../model/volume-backup.ts';
import type { ApiContext, Call } from '../context.ts';
import { changeVolumes } from '../volumes/change.ts';
import { customSettings, realVolumes } from './core/coverage.ts';
import { withNotes } from './faults.ts';
import { noteIn, writeNote } from './notes.ts';
import { writerOf } from './settings.ts';

const schema = z.object({ writer: z.string(), settings: suspendedBackupSchema });
const noteOf = (volumeId: string) => ({ tag: `skep-volume-${volumeId}`, schema });

export const notedSettings = (volumeId: string, snapshots: readonly Tagged[]) =>
  noteIn(noteOf(volumeId), snapshots)?.settings;

export function recordVolumeSettings(context: ApiContext, call: Call, { id, backup }: Volume): Promise<void> {
  const note = { writer: writerOf(context), settings: suspendedBackupSchema.parse(backup) };
  return withNotes(context, call, (store, snapshots) => writeNote(store, noteOf(id), note, snapshots));
}

/** Whether the target missed a change, because it was unreachable or is new. */
export function needsRecording(volume: Volume, snapshots: readonly Tagged[]): boolean {
  const noted = { ...volume, backup: undefined, suspendedBackup: notedSettings(volume.id, snapshots) };
  return JSON.stringify(customSettings(noted)) !== JSON.stringify(customSettings(volume));
}

export function withSettings(backup: VolumeBackup, settings: StoredBackupSettings): VolumeBackup {
  const { schedule, timeZone, keep, pauseLimitMs, before, after, runIn, exclude } = settings;
  const { hasExplicitKeep, hasExplicitPauseLimit } = settings;
  const limits = { keep, hasExplicitKeep, pauseLimitMs, hasExplicitPauseLimit };
  return { ...backup, ...limits, schedule, timeZone, before, after, runIn, exclude };
}

export const reappliedLine = {
  type: 'volume.changed',
  message: 'reapplied the backup settings that were in use before the cluster state was restored',
} as const;

/** Reapplies the settings from before the restore, unless they have been changed since. */
export async function adoptVolumeSettings(
  context: ApiContext,
  call: Call,
  snapshots: readonly Tagged[],
): Promise<void> {
  const setBy = writerOf(context);
  const change = (volume: Volume): Volume => {
    const { backup } = volume;
    const note = noteIn(noteOf(volume.id), snapshots);
    if (
      !backup ||
      !note ||
      note.writer === setBy ||
      backup.setBy === setBy ||
      !needsRecording(volume, snapshots)
    )
      return volume;
    return { ...volume, backup: { ...withSettings(backup, note.settings), setBy } };
  };

  for (const volume of realVolumes(context.replica.state))
    if (change(volume) !== volume)
      await changeVolumes(context, call, [volume], { change, line: reappliedLine });
}
