/** The record lists the deleted volumes that have backups, so that a deployment can warn without reading the target. */

import type { ClusterBackup } from '../../../model/cluster-backup.ts';
import type { VolumeId } from '../../../model/volume-use.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { restorableWarning } from '../../../wording/volumes/backup-text.ts';

const namesMax = 200;

export function withDeletedVolumes(backup: ClusterBackup, volumes: readonly VolumeId[]): ClusterBackup {
  const names = new Set([...volumes.map(volumeText), ...(backup.deletedVolumes ?? [])]);
  return { ...backup, deletedVolumes: [...names].slice(0, namesMax) };
}

/**
 * @param created the volumes that a deployment would create, either empty or populated from a directory
 * @param refill the volumes whose data it would replace, even if they were restored first
 */
export const restorableWarnings = (
  { clusterBackup }: ClusterState,
  created: readonly VolumeId[],
  refill: readonly string[],
): string[] =>
  created
    .filter(
      (id) => !refill.includes(id.name) && clusterBackup?.value.deletedVolumes?.includes(volumeText(id)),
    )
    .map(restorableWarning);
