/** Without a cluster target, a restored state may have outdated backup settings, so the user must confirm them. */

import type { VolumeProblem } from '../../../api/volumes/volume-routes.ts';
import { advice } from '../../../base/core/advice.ts';
import type { Volume } from '../../../model/volume.ts';
import type { VolumeBackup } from '../../../model/volume-backup.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { keepFlag, settingsSummary } from '../../../wording/volumes/backup-text.ts';

/** `setBy` comes from `writerOf`, which ends with the time of the last restore. Older releases do not set it. */
export const isUnconfirmed = (
  { clusterBackup, restored }: ClusterState,
  { setBy = '' }: VolumeBackup,
): boolean =>
  clusterBackup === undefined && restored !== undefined && !setBy.endsWith(`-${restored.value.at}`);

export function restoredSettingsProblems(state: ClusterState, volume: Volume): VolumeProblem[] {
  const { backup } = volume;
  if (backup === undefined || backup.ofCluster !== undefined || !isUnconfirmed(state, backup)) return [];

  const name = volumeText(volume);
  return [
    {
      severity: 'warning',
      text: `its backup settings were restored and may be outdated (${settingsSummary(backup)})`,
      ...advice(
        { text: 'review them', command: ['volume', 'show', name], onlyReads: true },
        {
          text: 'confirm them',
          command: ['volume', 'backup-config', name, '--keep', keepFlag(backup)],
          loses: 'backups outside that retention policy',
        },
      ),
    },
  ];
}
