/** Reports each retained standby copy until someone deletes or activates it. */

import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { advice, type Way } from '../../base/core/advice.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { retainedCopies, retainedMax } from '../../rules/retained-copies.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { setName } from '../../wording/volumes/volume-text.ts';
import { hasSet } from './targets.ts';

const causes = {
  emptied: 'most of its data disappeared between two syncs. The previous standby copy',
  damaged: 'its standby copy was damaged and has been replaced. The damaged copy',
  takeover: 'it failed over to a damaged standby copy. The copy from the previous sync',
};

export const retainedCopyProblems = (state: ClusterState, volume: Volume): VolumeProblem[] =>
  volume.sets.flatMap((set) => {
    const { id, cellId, retainedFor } = set;
    if (retainedFor === undefined) return [];

    const name = setName(volume, set);
    const isAvailable = hasSet(state, set);
    const review: Way = isAvailable
      ? {
          text: 'list the files that only it has',
          command: ['volume', 'files', name, '--changed'],
          onlyReads: true,
        }
      : { text: `bring ${cellId} and its disk back online to read that copy` };
    const activate: Way = { text: 'switch to it', command: ['volume', 'use', volumeText(volume), id] };
    const discard: Way = {
      text: 'delete it',
      command: ['volume', 'rm', name],
      loses: 'the files that only it has',
    };
    const ways = isAvailable && set.damage === undefined ? [review, activate, discard] : [review, discard];

    const isAtLimit = retainedCopies(volume, retainedFor).length >= retainedMax;
    const limit = isAtLimit ? '. Skep may not retain further copies until you delete one' : '';
    const text = `${causes[retainedFor]} is retained on ${cellId} as ${name}${limit}`;
    return { severity: 'warning', text, oldCopy: id, ...advice(...ways) };
  });
