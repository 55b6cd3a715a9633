/** With application-wide failover, new volumes go to one host, so that they can share a recovery point. */

import type { Revision } from '../../model/application-record.ts';
import type { CellId } from '../../model/ids.ts';
import type { CommonHome } from '../../model/storage.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { ApiContext, Call } from '../context.ts';
import { changeVolumes } from '../volumes/change.ts';
import type { ServiceChange } from './compare-services.ts';
import { withVolumeFailover } from './failover.ts';

export interface Deployment {
  readonly state: ClusterState;
  readonly target: Revision;
  readonly services: readonly ServiceChange[];
  readonly preferredHost?: CellId | undefined;
}

export function commonHomeOf(
  { explainer }: ApiContext,
  { state, target, services }: Deployment,
): CommonHome | undefined {
  if (!target.failover) return undefined;

  const names = withVolumeFailover(state, target).volumes.flatMap(({ name, failover }) =>
    failover ? name : [],
  );
  const lrps = services.flatMap(({ action, next, before }) =>
    action === 'remove' ? [] : (next ?? before ?? []),
  );
  return explainer?.commonHome(
    state,
    lrps.filter((lrp) => volumeMounts(lrp).some(({ volume }) => names.includes(volume))),
  );
}

/** Call this once the volumes have records. */
export async function saveCommonHome(context: ApiContext, call: Call, deployment: Deployment): Promise<void> {
  const home = commonHomeOf(context, deployment);
  if (home === undefined) return;

  const volumes = home.volumes.filter((id) => volumeOf(context.replica.state, id) !== undefined);
  await changeVolumes(context, call, volumes, {
    change: (volume) => (volume.home === undefined ? { ...volume, preferredHome: home.cellId } : volume),
  });
}
