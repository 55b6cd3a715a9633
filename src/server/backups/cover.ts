/** Includes volumes in cluster backups, or excludes them. */

import { SkepError } from '../../base/core/errors.ts';
import type { Volume } from '../../model/volume.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { withoutJob } from '../../rules/volume-jobs.ts';
import type { ApiContext, Call } from '../context.ts';
import { changeVolumes } from '../volumes/change.ts';
import { withoutBackups } from './core/coverage.ts';

export async function coverVolumes(
  context: ApiContext,
  call: Call,
  ids: readonly VolumeId[],
  isCovered: boolean,
): Promise<void> {
  const change = (volume: Volume): Volume => {
    const { backup, job, noBackup } = volume;
    if (isCovered === (noBackup !== true)) return volume;
    if (isCovered) return { ...volume, noBackup: undefined };
    if (backup !== undefined && backup.ofCluster === undefined)
      throw new SkepError(
        'InvalidStateTransition',
        `volume ${volumeText(volume)} has its own backup target`,
        {
          hint: `to remove that target and its stored password: skep volume backup-config ${volumeText(volume)} --off`,
        },
      );
    if (job?.kind === 'backup' || job?.kind === 'restore') withoutJob(volume);
    return { ...withoutBackups(volume), noBackup: true };
  };
  const message = `${isCovered ? 'included in' : 'excluded from'} cluster backups`;
  await changeVolumes(context, call, ids, { change, line: { type: 'volume.changed', message } });
}
