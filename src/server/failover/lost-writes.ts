/** Reports the writes that an automatic failover left behind. */

import { withTimes } from '../../api/moments.ts';
import { lostPeriodText } from '../../api/volumes/takeover-text.ts';
import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { setName } from '../../api/volumes/volume-text.ts';
import { advice, type Way } from '../../base/core/advice.ts';
import type { Volume } from '../../model/volume.ts';
import type { ClusterState } from '../../store/core/state.ts';

/** Clients print problems without converting their times. */
const utcText = (at: number): string => `${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC`;

/** Each one lasts until someone deletes the old copy or switches back to it. */
export const lostWriteProblems = (state: ClusterState, volume: Volume): VolumeView['problems'] =>
  volume.sets.flatMap((set) => {
    if (set.lostWrites === undefined) return [];

    const name = setName(volume, set);
    const review: Way = state.cells.has(set.cellId)
      ? { text: 'list the affected files', command: ['volume', 'files', name, '--changed'], onlyReads: true }
      : { text: `bring ${set.cellId} back online to recover the lost writes` };
    const discard: Way = {
      text: 'delete the old copy',
      command: ['volume', 'rm', name],
      loses: 'those writes',
    };

    const text = `it failed over from ${set.cellId}. Writes ${withTimes(lostPeriodText(set.lostWrites), utcText)} exist only in old copy ${name}`;
    return { severity: 'warning', text, oldCopy: set.id, ...advice(review, discard) };
  });
