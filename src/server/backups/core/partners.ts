/** Extends a backup to the application's other volumes on the host, so that a restore gets them from one instant. */

import type { Volume } from '../../../model/volume.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import { type MountSet, mountSetOf } from '../../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumesOn } from '../../../store/core/volumes.ts';

/** A routine sync is worth waiting for. Any other job could delay the backup for hours. */
const isAvailable = (volume: Volume): boolean =>
  volume.hold === undefined &&
  (volume.job === undefined || (volume.job.kind === 'copy' && standbyCopyOf(volume) !== undefined));

/** Does not include the volumes that are mounted together with this one. */
export function backupPartners(
  state: ClusterState,
  volume: Volume,
  isDue: (other: Volume) => boolean,
): Volume[] {
  const { home, domain } = volume;
  if (home === undefined || !state.applications.has(domain)) return [];

  const sets: MountSet[] = [mountSetOf(state, volume)];
  for (const other of volumesOn(state, home)) {
    const isListed = sets.some((set) => set.some(({ id }) => id === other.id));
    if (other.domain === domain && other.home === home && !isListed) sets.push(mountSetOf(state, other));
  }
  return sets
    .slice(1)
    .filter((set) => set.every(isAvailable) && set.some(isDue))
    .flat()
    .filter(({ isNew }) => isNew !== true);
}
