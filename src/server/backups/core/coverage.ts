/** Determines which data cluster backups cover. */

import { someOf } from '../../../base/core/text.ts';
import {
  chosenLimits,
  defaultKeep,
  isDefaultKeep,
  isDefaultPauseLimit,
  lastResortPauseMs,
} from '../../../model/backup-limits.ts';
import { type Gap, volumePath } from '../../../model/backup-manifest.ts';
import type { ClusterBackup } from '../../../model/cluster-backup.ts';
import { type DataPlace, dataPlaces, placeText } from '../../../model/data-places.ts';
import { boundDirectory } from '../../../model/host-mounts.ts';
import type { Volume } from '../../../model/volume.ts';
import {
  backupDefaults,
  type StoredBackupSettings,
  suspendedBackupSchema,
  type VolumeBackup,
} from '../../../model/volume-backup.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { parseKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { type BindRules, bindMountGaps } from './bind-mounts.ts';

/** Excludes the copies made by rehearsals. */
export const realVolumes = ({ volumes, rehearsals }: ClusterState): Volume[] =>
  [...volumes.all.values()].flatMap(({ value }) => (rehearsals.has(value.domain) ? [] : value));

/** A new volume on hold is waiting for its data, so it keeps its earlier backup. */
export const isEmpty = ({ isNew, hold }: Volume): boolean => isNew === true && hold === undefined;

/** Returns undefined if cluster backups should include the volume. */
export function gapOfVolume(volume: Volume): Gap | undefined {
  const name = volumeText(volume);
  if (volume.driver !== undefined)
    return { kind: 'driver', name, text: `volume ${name} uses a driver, so its data is stored externally` };
  if (volume.noBackup === true) return { kind: 'off', name, text: `volume ${name} has "backup: off"` };
  if (isEmpty(volume)) return { kind: 'empty', name, text: `volume ${name} has no data yet` };
  return undefined;
}

export const isCovered = (state: ClusterState, volume: Volume): boolean =>
  !state.rehearsals.has(volume.domain) && gapOfVolume(volume) === undefined;

export const coveredVolumes = (state: ClusterState): Volume[] =>
  realVolumes(state).filter((volume) => gapOfVolume(volume) === undefined);

/** A volume with `o=bind` is backed up as a bind mount. */
const volumeGaps = (state: ClusterState): Gap[] =>
  realVolumes(state).flatMap((volume) => (boundDirectory(volume) ? [] : (gapOfVolume(volume) ?? [])));

/** Data that even a successful cluster backup does not include. */
export const lastingGaps = (
  state: ClusterState,
  rules: BindRules = state.clusterBackup?.value ?? {},
): Gap[] => [
  ...volumeGaps(state),
  ...bindMountGaps(state, rules),
  ...gapsOf('unmounted', unmountedPlaces(state), 'is not in a named volume'),
];

interface UsedPlace {
  readonly place: DataPlace;
  readonly user: string;
}

const gapsOf = (kind: Gap['kind'], all: readonly UsedPlace[], why: string): Gap[] =>
  [...Map.groupBy(all, ({ place }) => placeText(place))].map(([name, uses]) => {
    const users = [...new Set(uses.map(({ user }) => user))];
    return {
      kind,
      name: uses[0]?.place.source ?? name,
      text: `${name} of ${someOf(users, 3)} ${why}`,
      users,
    };
  });

function unmountedPlaces({ counts, desired, actual }: ClusterState): UsedPlace[] {
  return [...counts.withImageData].flatMap((text) => {
    const key = parseKey(text);
    if (key?.kind !== 'actual') return [];
    const lrp = desired.get(key.guid)?.value;
    if (lrp === undefined || lrp.rehearsal !== undefined) return [];
    const instance = actual.get(key.guid)?.get(key.index)?.ordinary?.value;
    return dataPlaces(lrp, instance).flatMap((place) =>
      place.kind === 'image' ? { place, user: lrp.guid } : [],
    );
  });
}

const clusterDefaults = { ...backupDefaults, schedule: 'never' };

/** The settings that differ from the defaults of the volume's current or last target. They follow it to the next one. */
export function customSettings({ backup, suspendedBackup }: Volume): Partial<StoredBackupSettings> {
  const settings = backup ?? suspendedBackup;
  if (settings === undefined) return {};

  const { schedule, timeZone, before, after, runIn, exclude, ofCluster } = settings;
  const defaults = ofCluster === undefined ? backupDefaults : clusterDefaults;
  return {
    ...(schedule !== defaults.schedule && { schedule, timeZone }),
    ...chosenLimits(settings),
    ...(before && { before }),
    ...(after && { after }),
    ...(runIn && { runIn }),
    ...(exclude && { exclude }),
  };
}

/** Applies the cluster's backup target to a volume. Returns the same object if nothing changes. */
export function withClusterTarget(state: ClusterState, volume: Volume, now: number): Volume {
  const { backup, job } = volume;
  const hasOwnTarget = backup !== undefined && backup.ofCluster === undefined;
  if (hasOwnTarget || job?.kind === 'backup' || job?.kind === 'restore') return volume;
  const cluster = state.clusterBackup?.value;
  // A volume that is reset to empty keeps access to its backups.
  const isWanted = isCovered(state, volume) || (backup !== undefined && volume.noBackup !== true);
  if (cluster === undefined || !isWanted) return backup === undefined ? volume : withoutBackups(volume);

  const next = settingsIn(cluster, volume, now);
  const isSame = next.target === backup?.target && next.ofCluster === backup.ofCluster;
  return isSame ? volume : withBackups(volume, next);
}

function settingsIn(cluster: ClusterBackup, volume: Volume, now: number): VolumeBackup {
  const { id, backup } = volume;
  const place = { target: `${cluster.target}/${volumePath(id)}`, ofCluster: cluster.repository };
  if (backup?.ofCluster === cluster.repository) return { ...backup, ...place };
  const timeZone = backup?.timeZone ?? cluster.timeZone;
  const keep = defaultKeep(cluster.repository);
  return { ...clusterDefaults, timeZone, keep, ...customSettings(volume), ...place, since: now, isNew: true };
}

/** Enables a volume's backups, without catching up on drills that were missed while they were off. */
export function withBackups(volume: Volume, backup: VolumeBackup): Volume {
  const drill =
    volume.drill && volume.backup === undefined ? { ...volume.drill, since: backup.since } : volume.drill;
  return { ...volume, backup, drill, suspendedBackup: undefined };
}

export function withoutBackups(volume: Volume): Volume {
  const { backup: _end, ...ended } = volume.ended ?? {};
  const suspendedBackup =
    Object.keys(customSettings(volume)).length > 0
      ? suspendedBackupSchema.parse(volume.backup ?? volume.suspendedBackup)
      : undefined;
  return { ...volume, backup: undefined, suspendedBackup, lastDrill: undefined, ended };
}

/** Volume limits that the user chose override the cluster's, and the shortest one wins. */
export function pauseLimitsOf(
  cluster: ClusterBackup | undefined,
  volumes: readonly Volume[],
): { pauseLimitMs: number; lastResortMs?: number } {
  const limits = volumes.flatMap(({ backup }) =>
    backup && !isDefaultPauseLimit(backup) ? backup.pauseLimitMs : [],
  );
  if (limits.length > 0) return { pauseLimitMs: Math.min(...limits) };
  if (cluster && !isDefaultPauseLimit(cluster)) return { pauseLimitMs: cluster.pauseLimitMs };
  return { pauseLimitMs: backupDefaults.pauseLimitMs, lastResortMs: lastResortPauseMs };
}

/** A volume in the cluster's target also follows a policy that the user chose for the cluster. */
export const hasDefaultRetention = (cluster: ClusterBackup | undefined, settings: VolumeBackup): boolean =>
  isDefaultKeep(settings) &&
  (settings.ofCluster === undefined || cluster === undefined || isDefaultKeep(cluster));
