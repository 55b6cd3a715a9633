/** The rules for renaming a volume. Sets keep their IDs and locations, so no data moves. */

import { SkepError } from '../../base/core/errors.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { disarmed } from '../../model/volume-failover.ts';
import { jobLabels } from '../../model/volume-job.ts';
import { newMirror } from '../../model/volume-mirror.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountersOf, usersOf } from '../../store/core/volumes.ts';
import { stopCommands } from '../mounts/known-text.ts';
import { isApplying } from '../records/applications.ts';

const earlierNamesMax = 8;

const conflict = (message: string, hint: string) => new SkepError('ResourceConflict', message, { hint });

function refuseBusy(volume: Volume): void {
  const text = volumeText(volume);
  if (volume.job === undefined) return;
  throw conflict(
    `volume ${text} has a ${jobLabels[volume.job.kind]} in progress`,
    `check its progress: skep volume show ${text}; or cancel it: skep volume cancel ${text}`,
  );
}

/** Throws unless the volume can be renamed. */
export function refuseSource(state: ClusterState, volume: Volume): void {
  const text = volumeText(volume);
  const { driver, hold } = volume;
  if (driver !== undefined && driver.name !== 'local')
    throw new SkepError(
      'InvalidRequest',
      `cannot rename volume ${text}: driver ${driver.name} locates its files by name`,
      {
        hint: 'keep the name, or copy the files to a new volume',
      },
    );

  // Rejects the rename while anything mounts the old name, which would start on a new, empty volume.
  const users = usersOf(state, volume);
  const names = new Set([...users, ...mountersOf(state, volume)].map(({ guid }) => guid));
  if (names.size > 0) {
    const hint =
      users.length === 0
        ? 'try again when the workload has stopped'
        : `first run: ${stopCommands(state, volume).join(' && ')}`;
    throw conflict(`volume ${text} is in use by ${[...names].join(', ')}`, hint);
  }

  const application = state.applications.get(volume.domain)?.value;
  if (application !== undefined && isApplying(application) && application.apply.kind !== 'down')
    throw conflict(
      `${volume.domain} is being deployed, and a pending service may mount volume ${text}`,
      'try again when the deployment has finished: skep apps',
    );

  refuseBusy(volume);
  if (hold !== undefined)
    throw conflict(`volume ${text} is locked: ${hold.text}`, `for details: skep volume show ${text}`);
}

/**
 * Throws unless the new name is unused or belongs to an empty volume. An instance waiting on that volume then gets the
 * data.
 */
export function refuseTarget(taken: Volume | undefined, volume: Volume): void {
  if (taken === undefined) return;
  const text = volumeText(taken);
  if (taken.isNew !== true || volume.driver !== undefined)
    throw new SkepError('ResourceExists', `volume ${text} already exists`, {
      hint: `choose another name, or rename that volume first: skep volume rename ${text} NAME`,
    });

  refuseBusy(taken);
  if (taken.backup !== undefined && taken.backup.ofCluster === undefined)
    throw conflict(
      `volume ${text} is empty, but replacing it would delete the stored password for its backups in ${taken.backup.target}`,
      `disable the volume's backups first: skep volume backup-config ${text} --off`,
    );
}

/**
 * Returns the renamed record. Backups keep their original name.
 * @param taken the empty volume that had the new name
 */
export function renamed(volume: Volume, to: VolumeId, taken: Volume | undefined): Volume {
  const { domain, name, backup, suspendedBackup } = volume;
  const settings = backup ?? suspendedBackup;
  const first = volume.backedUpAs ?? (settings && { domain, name });

  // The same service has a different LRP name in another application.
  const prefix = lrpNameOf(domain, '');
  const runIn = settings?.runIn?.startsWith(prefix)
    ? (lrpNameOf(to.domain, settings.runIn.slice(prefix.length)) as ProcessGuid)
    : settings?.runIn;

  return {
    ...volume,
    ...to,
    startsEmpty: undefined,
    earlierNames: [...(volume.earlierNames ?? []), volumeText(volume)]
      .filter((text) => text !== volumeText(to))
      .slice(-earlierNamesMax),
    standby: volume.standby ?? taken?.standby,
    ...(taken?.failover &&
      !volume.failover && {
        failover: disarmed(taken.failover),
        mirror: taken.mirror && newMirror,
        standby: volume.standby || taken.standby,
      }),
    restoredEpoch: undefined,
    backup: backup && { ...backup, runIn },
    suspendedBackup: suspendedBackup && { ...suspendedBackup, runIn },
    backedUpAs: first && volumeText(first) !== volumeText(to) ? first : undefined,
  };
}
