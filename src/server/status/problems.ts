/** Collects all of the cluster's problems. Each module detects its own. */

import type { FoundProblem } from '../../api/status/problem.ts';
import type { Millis } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { engineProblems, recordProblems, serverProblems } from '../../wording/status/cluster-problems.ts';
import { alertProblems } from '../alerts/problems.ts';
import { originalProblems } from '../applications/original-problems.ts';
import { verdictProblems } from '../applications/verdict/reports.ts';
import { watchProblems } from '../auto-update/view.ts';
import { clusterBackupProblems } from '../backups/core/problems.ts';
import type { ApiContext } from '../context.ts';
import { followProblems } from '../gitops/core/problems.ts';
import { diskProblems, hostProblems } from '../hosts/core/host-problems.ts';
import {
  drainProblems,
  lostCellProblems,
  reachProblems,
  unsupportedHostProblems,
  zoneProblems,
} from '../hosts/problems.ts';
import { failedDrainProblems, upkeepProblems } from '../hosts/upkeep-problems.ts';
import { sinkProblems } from '../log-sinks/core/problems.ts';
import { sinksSeen } from '../log-sinks/handlers.ts';
import { meshProblems, trulyUnreached } from '../mesh/path-handlers.ts';
import { writerProblems } from '../mounts/writers.ts';
import { loopbackProblems } from '../networking/service-lacks.ts';
import { withOutage } from '../outages/outage.ts';
import { formerServerProblems } from '../quorum/former-servers.ts';
import { storeBackupProblems, storeFullProblems } from '../quorum/problems.ts';
import { followedLeader, isLeaderless, type ServerHealth } from '../quorum/server-health.ts';
import { withoutCopies } from '../rehearsals/problems.ts';
import { addressProblems, certificateProblems, loginProblems } from '../routes/problems.ts';
import { scheduleProblems } from '../schedules/problems.ts';
import { updateProblems } from '../updates/problems.ts';
import { cannotFenceProblems } from '../volumes/failover-problems.ts';
import { poolProblems } from '../volumes/pools.ts';
import { allVolumeProblems } from '../volumes/problems.ts';
import { missedStartProblems } from '../workloads/missed-starts.ts';
import {
  callbackProblems,
  instanceProblems,
  lrpProblems,
  memoryProblems,
  placementProblems,
  taskProblems,
} from '../workloads/problems.ts';

/** Lists causes before their effects. Makes no requests, so it works without quorum. */
export const findProblems = (context: ApiContext, state: ClusterState, health: ServerHealth, now: Millis) =>
  withoutCopies(state, (real) => allProblems(context, real, health, now));

function allProblems(
  context: ApiContext,
  state: ClusterState,
  { servers, statuses, reason }: ServerHealth,
  now: Millis,
): FoundProblem[] {
  const { server, replica, figures, dispatcher, troubledHosts, monitor, mesh } = context;
  const cells = [...state.cells.values()].map(({ value }) => value);
  const refused = dispatcher.refusedHosts();
  return [
    ...hostProblems(troubledHosts()),
    ...storeFullProblems(statuses),
    ...serverProblems({
      server,
      stale: replica.staleReason ?? '',
      hasLeader: state.leader !== undefined && !isLeaderless(statuses),
      servers: statuses === undefined ? [] : servers,
      untold: reason,
      followed: followedLeader(statuses, servers),
      silentSince: state.quorum?.value.silentSince,
    }),
    ...formerServerProblems(state, now),
    ...meshProblems(state, mesh),
    ...unsupportedHostProblems(refused),
    ...zoneProblems(state, now),
    ...loopbackProblems(state),
    ...addressProblems(state),
    ...[...engineProblems(cells), ...lostCellProblems(state, now, refused)].map((lost) =>
      isLeaderless(statuses) ? lost : withOutage(context, state, lost, now),
    ),
    ...reachProblems(state, trulyUnreached(state, mesh, dispatcher.unreached())),
    ...poolProblems(state),
    ...diskProblems(
      cells.flatMap(({ cellId, volumeDisk }) => {
        const host = figures.ofHost(cellId);
        if (volumeDisk?.pool?.state === 'mounted' && host?.fullestDisk?.mountPoint === volumeDisk.folder)
          return [];
        return { cellId, percent: host?.diskPercent ?? 0, ...host?.fullestDisk };
      }),
    ),
    ...placementProblems(state),
    ...missedStartProblems(state, now),
    ...updateProblems(state),
    ...watchProblems(state, now),
    ...followProblems(state, now),
    ...drainProblems(state),
    ...upkeepProblems(state),
    ...failedDrainProblems(state),
    ...instanceProblems(state),
    ...lrpProblems(state, now),
    ...memoryProblems(state, figures),
    ...taskProblems(state, now),
    ...callbackProblems(state, now),
    ...scheduleProblems(state, now),
    ...recordProblems([...state.corrupt.keys()]),
    ...loginProblems(state),
    ...certificateProblems(state, now),
    ...originalProblems(state),
    ...writerProblems(state),
    ...cannotFenceProblems(state),
    ...allVolumeProblems(state, now),
    ...verdictProblems(context),
    ...alertProblems(state),
    ...sinkProblems(sinksSeen({ dispatcher }, state), now),
    ...storeBackupProblems(state),
    ...clusterBackupProblems(state, now),
    ...monitor.problems(state, now),
  ];
}
