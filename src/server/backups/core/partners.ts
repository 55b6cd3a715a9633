/** Extends a backup to the application's other volumes on the host, so that a restore gets them from one instant. */

import type { Volume } from '../../../model/volume.ts';
import { groupCandidates } from '../../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../../store/core/state.ts';

/** A routine sync is worth waiting for. Any other job could delay the backup for hours. */
const isAvailable = ({ job, failover }: Volume): boolean =>
  job === undefined || (job.kind === 'copy' && failover?.isReady === true);

/** Does not include the volumes that are mounted together with this one. */
export const backupPartners = (
  state: ClusterState,
  volume: Volume,
  isDue: (other: Volume) => boolean,
): Volume[] =>
  groupCandidates(state, volume)
    .slice(1)
    .filter((set) => set.every(isAvailable) && set.some(isDue))
    .flat();
