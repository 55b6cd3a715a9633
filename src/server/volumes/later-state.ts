/**
 * Reports that the disks are ahead of a restored store. The volume cannot be mounted or deleted from until an operator
 * resolves this.
 */
import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { laterSet, renamedSet } from '../mounts/found.ts';
import { stopCommands } from '../mounts/known-text.ts';

export function laterStateProblem(state: ClusterState, volume: Volume): VolumeProblem | undefined {
  const later = laterSet(state, volume);
  if (later === undefined) return undefined;
  const name = volumeText(volume);
  const problem = (seen: string, hint: string): VolumeProblem => ({
    severity: 'error',
    text: `the cluster state was restored, and ${later.cellId} ${seen}, so the volume cannot be mounted`,
    hint,
  });
  if (renamedSet([later], volume) === undefined)
    return problem('has a newer version of this volume', `choose the active copy: skep volume use ${name}`);

  const commands = [...stopCommands(state, volume), `skep volume rename ${name} ${later.labelled}`];
  return problem(
    `has this volume under the name ${later.labelled}`,
    `to repeat the rename: ${commands.join(' && ')}; or to keep this name: skep volume use ${name} ${later.id}`,
  );
}

export function refuseLaterState(state: ClusterState, volume: Volume): void {
  const { text, hint } = laterStateProblem(state, volume) ?? {};
  if (text !== undefined)
    throw new SkepError('InvalidStateTransition', `volume ${volumeText(volume)}: ${text}`, { hint });
}
