/** Reports containers outside Skep that write to a volume, such as the Compose project that it was migrated from. */

import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord, someOf } from '../../base/core/text.ts';
import { spanOf } from '../../base/core/words.ts';
import { defaults } from '../../model/defaults.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';

export function outsideWriterProblems({ cells }: ClusterState, { home, data }: Volume): VolumeProblem[] {
  const writers = (home && cells.get(home)?.value.outsideWriters) ?? [];
  const names = writers.flatMap(({ set, container }) => (set === data ? container : []));
  if (names.length === 0) return [];
  return [
    {
      severity: 'error',
      text: `it is also mounted for writing by ${someOf(names, 3)}, which Skep does not manage. This can corrupt its data, copies and backups`,
      hint: `make that mount read-only. A second database must not shut down gracefully, so run this on ${home}: docker kill ${names.map(shellWord).join(' ')}`,
    },
  ];
}

export function exposedProblems({ cells }: ClusterState, volume: Volume): VolumeProblem[] {
  const { home, data } = volume;
  const exposed = home && cells.get(home)?.value.exposedVolumes?.find(({ set }) => set === data);
  if (!exposed) return [];
  return [
    {
      severity: 'error',
      text: `Compose can open its data on ${home}, and Docker can prune it: ${exposed.reason}`,
      hint: 'fix the cause and restart its services, or move the volume to another host',
    },
  ];
}

/** Skep cannot pause or stop such a container, so a move or an export could miss its writes. */
export function refuseOutsideWriters(state: ClusterState, volume: Volume): void {
  const [problem] = outsideWriterProblems(state, volume);
  if (problem === undefined) return;
  throw new SkepError('InvalidStateTransition', `cannot copy volume ${volumeText(volume)}: ${problem.text}`, {
    hint: `${problem.hint}. Then try again in ${spanOf(defaults.cellSweepMs)}`,
  });
}
