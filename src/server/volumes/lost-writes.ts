/** Reports the writes that an automatic failover left behind. */

import { withTimes } from '../../api/moments.ts';
import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { advice, type Way } from '../../base/core/advice.ts';
import { someOf } from '../../base/core/text.ts';
import type { DataSet, Volume } from '../../model/volume.ts';
import { isMirrored } from '../../model/volume-protection.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { usersOf } from '../../store/core/volumes.ts';
import { lostPeriodText } from '../../wording/volumes/takeover-text.ts';
import { setName } from '../../wording/volumes/volume-text.ts';

/** Clients print problems without converting their times. */
const utcText = (at: number): string => `${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC`;

type Period = NonNullable<DataSet['lostWrites']>;

const namesMax = 5;

/** Names the application's volumes that did not go back to the same instant. */
function mismatchText(state: ClusterState, volume: Volume, lost: Period): string {
  if (!state.applications.has(volume.domain)) return '';

  const mismatches = [...state.volumes.all.values()].flatMap(({ value: other }) => {
    const isRelated =
      other.domain === volume.domain && other.id !== volume.id && other.createdAt < lost.until;
    if (!isRelated || other.isNew === true || usersOf(state, other).every(({ readOnly }) => readOnly))
      return [];

    const name = volumeText(other);
    if (isMirrored(other)) return `${name} (a mirrored database, which keeps every commit)`;

    // Gaps outlast the old copies, which the user may already have deleted.
    const gap = other.gaps?.find(({ from, until }) => from < lost.until && lost.from < until);
    if (gap === undefined) return `${name} (which was not rolled back)`;
    return gap.from === lost.from ? [] : `${name} (which went back to ${utcText(gap.from)})`;
  });
  return mismatches.length === 0
    ? ''
    : `. For that period, it may not match ${someOf(mismatches.sort(), namesMax)}`;
}

/** Each one lasts until someone deletes the old copy or switches back to it. */
export const lostWriteProblems = (state: ClusterState, volume: Volume): VolumeView['problems'] =>
  volume.sets.flatMap((set) => {
    if (set.lostWrites === undefined) return [];

    const name = setName(volume, set);
    const review: Way[] = state.cells.has(set.cellId)
      ? [
          {
            text: 'list the affected files',
            command: ['volume', 'files', name, '--changed'],
            onlyReads: true,
          },
          {
            text: 'download them, although a power failure may have truncated some',
            command: ['volume', 'get', name, '/', 'recovered', '--changed'],
            onlyReads: true,
          },
        ]
      : [{ text: `bring ${set.cellId} back online to recover the writes that reached its disk` }];
    const discard: Way = {
      text: 'delete the old copy',
      command: ['volume', 'rm', name],
      loses: 'those writes',
    };

    const text = `it failed over from ${set.cellId}. Writes ${withTimes(lostPeriodText(set.lostWrites), utcText)} exist only in old copy ${name}${mismatchText(state, volume, set.lostWrites)}`;
    return { severity: 'warning', text, oldCopy: set.id, ...advice(...review, discard) };
  });
