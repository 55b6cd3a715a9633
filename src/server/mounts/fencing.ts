/** Finds the workloads that a failover fence could not stop. */

import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { boundDirectory } from '../../model/host-mounts.ts';
import type { ProcessGuid, TaskGuid } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import type { Mounting } from '../../model/volume-use.ts';
import { volumesOf, volumeText } from '../../model/volume-use.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountersOf, volumeOf } from '../../store/core/volumes.ts';

export type Workload = Mounting & Pick<DesiredLrpSpec, 'networkMode'> & { readonly guid: string };

/** A fence blocks a container's own address, so it cannot stop these workloads. */
export function whyUnfenceable(state: Pick<ClusterState, 'volumes'>, work: Workload): string | undefined {
  if (work.networkMode === 'host') return `${work.guid} uses host networking, so Skep cannot fence it`;

  const isExternal = (volume: Volume | undefined) => volume?.driver !== undefined && !boundDirectory(volume);
  const shared = volumesOf(work).find(
    (use) => use.mount.readOnly !== true && isExternal(volumeOf(state, use)),
  );
  return (
    shared && `${work.guid} also writes to the external volume ${volumeText(shared)}, which Skep cannot fence`
  );
}

export const unfenceableOn = (state: ClusterState, volume: Volume): string[] =>
  workloadsOn(state, volume).flatMap((work) => whyUnfenceable(state, work) ?? []);

/** Uses the definitions that are running, which an update may not have replaced yet. */
const workloadsOn = (state: ClusterState, volume: Volume): Workload[] =>
  mountersOf(state, volume).flatMap(({ guid, instance }): Workload | [] => {
    if (instance === undefined) return state.tasks.get(guid as TaskGuid)?.value ?? [];

    const actual = state.actual.get(guid as ProcessGuid)?.get(instance.index)?.[instance.slot]?.value;
    return (actual && lrpOf(state, actual)) ?? [];
  });
