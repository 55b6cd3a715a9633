/** Explains why a workload must wait while the cluster is recovered onto new hosts. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { instanceName } from '../../model/ids.ts';
import type { Storage } from '../../model/storage.ts';
import { awaitedService, awaitsHosts } from '../../store/core/recovery.ts';
import type { ClusterState } from '../../store/core/state.ts';

/** @param instance undefined for a task */
export function recoveryWait(state: ClusterState, instance: ActualLrp | undefined): Storage['wait'] {
  if (awaitsHosts(state))
    return {
      cause: { code: 'recovery' },
      change: "wait for the restore to finish. If 'skep host add --restore' has exited, run it again",
    };
  const service = instance && awaitedService(state, instance);
  if (instance === undefined || service === undefined) return undefined;
  return {
    cause: { code: 'recovery', wanted: [service] },
    change: `see why the dependency is not running: skep why ${service}. To skip waiting, stop the waiting instance so that Skep restarts it: skep stop ${instanceName(instance.guid, instance.index)}`,
  };
}
