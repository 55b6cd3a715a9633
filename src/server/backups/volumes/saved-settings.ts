/**
 * Without a cluster target, each backup carries its volume's settings, so that they survive a cluster state restore.
 * They are sealed, so that write access to the repository is not enough to set a hook.
 */

import { isDeepStrictEqual } from 'node:util';
import { readJson } from '../../../base/core/read-json.ts';
import type { Volume } from '../../../model/volume.ts';
import { storedBackupSettingsSchema } from '../../../model/volume-backup.ts';
import type { ApiContext, Call } from '../../context.ts';
import { changeVolumes } from '../../volumes/change.ts';
import { writerOf } from '../settings.ts';
import { reappliedLine, withSettings } from '../volume-settings.ts';
import { homeWithData, listing, storedRepository } from './repository.ts';

const labelOf = ({ id }: Volume): string => `backup-settings/${id}`;

/** Encrypts a volume's backup settings. If the vault is unavailable, the backup proceeds without them. */
export async function sealSettings(
  { replica, vault }: ApiContext,
  volume: Volume,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (replica.state.clusterBackup !== undefined) return undefined;
  const text = JSON.stringify(storedBackupSettingsSchema.parse(volume.backup));
  return await vault.seal(labelOf(volume), Buffer.from(text), { signal }).catch(() => undefined);
}

/** Applies the settings of the latest backup, if that backup is newer than the restored state. */
export async function reapplySettings(context: ApiContext, call: Call, volume: Volume): Promise<void> {
  const { state } = context.replica;
  const { backup } = volume;
  if (state.restored === undefined || backup === undefined || backup.setBy === writerOf(context)) return;

  const repository = await storedRepository(context, 'backup', volume, call.signal);
  const { backups, settings: sealed } = await listing(context, homeWithData(state, volume), repository, call);
  if (sealed === undefined || backups[0]?.id === backup.last?.id) return;

  const opened = await context.vault.open(labelOf(volume), sealed, call).catch(() => undefined);
  const settings = opened && readJson(storedBackupSettingsSchema, Buffer.from(opened).toString());
  if (settings === undefined || isDeepStrictEqual(settings, storedBackupSettingsSchema.parse(backup))) return;

  await changeVolumes(context, call, [volume], {
    change: (stored) =>
      stored.backup?.since === backup.since
        ? { ...stored, backup: withSettings(stored.backup, settings) }
        : stored,
    line: reappliedLine,
  });
}
