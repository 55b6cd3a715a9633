/** Maps every route to its handler. A missing handler is a compile error. */

import type { RouteName } from '../../api/endpoints.ts';
import { grantHandlers } from '../access/grant-handlers.ts';
import { alertHandlers } from '../alerts/handlers.ts';
import { composeProjectHandlers } from '../applications/compose-projects.ts';
import { foreignHandlers } from '../applications/foreign.ts';
import { handBackHandlers } from '../applications/hand-back.ts';
import { applicationHandlers } from '../applications/handlers.ts';
import { applicationMoveHandlers } from '../applications/move.ts';
import { enterHandlers } from '../auth/enter.ts';
import { joiningHandlers } from '../auth/joining.ts';
import { returningHandlers } from '../auth/returning.ts';
import { revokeHandlers } from '../auth/revoke.ts';
import { rotationHandlers } from '../auth/rotation.ts';
import { tokenHandlers } from '../auth/tokens.ts';
import { userHandlers } from '../auth/users.ts';
import { listWatchedImages } from '../auto-update/view.ts';
import { clusterBackupHandlers } from '../backups/handlers.ts';
import { compareVolumeCopy } from '../backups/volumes/changed-files.ts';
import { volumeBackupHandlers } from '../backups/volumes/handlers.ts';
import type { Handler } from '../context.ts';
import { failoverHandlers } from '../failover/handlers.ts';
import { followHandlers } from '../gitops/handlers.ts';
import { brainHandlers } from '../hosts/brain.ts';
import { cellHandlers } from '../hosts/cells.ts';
import { drainHandlers } from '../hosts/drain.ts';
import { drainOrderHandlers } from '../hosts/drain-order.ts';
import { inspectionHandlers } from '../hosts/inspection.ts';
import { peerHandlers } from '../hosts/peers.ts';
import { rebootHandlers } from '../hosts/reboot.ts';
import { removalHandlers } from '../hosts/removal.ts';
import { usageHandlers } from '../hosts/usage.ts';
import { imageHandlers } from '../images/handlers.ts';
import { registryHandlers } from '../images/registries.ts';
import { sinkHandlers } from '../log-sinks/handlers.ts';
import { meshHandlers } from '../mesh/handlers.ts';
import { pathHandlers } from '../mesh/path-handlers.ts';
import { metricHandlers } from '../metrics/history.ts';
import { serviceHandlers } from '../networking/handlers.ts';
import { portHandlers } from '../ports/try-ports.ts';
import { newerRecordHandlers } from '../quorum/newer-records.ts';
import { serverHandlers } from '../quorum/servers.ts';
import { storeHandlers } from '../quorum/store.ts';
import { appRestoreHandlers } from '../recovery/app-restore/handlers.ts';
import { recoveryHandlers } from '../recovery/handlers.ts';
import { rehearsalHandlers } from '../rehearsals/handlers.ts';
import { addressHandlers } from '../routes/address-handlers.ts';
import { routeHandlers } from '../routes/handlers.ts';
import { httpsHandlers } from '../routes/https/handlers.ts';
import { traceHandlers } from '../routes/trace.ts';
import { scheduleHandlers } from '../schedules/handlers.ts';
import { secretHandlers } from '../secrets/handlers.ts';
import { debugHandlers } from '../status/debug-state.ts';
import { questionHandlers } from '../status/questions.ts';
import { statusHandlers } from '../status/status.ts';
import { storyHandlers } from '../timeline/story.ts';
import { definitionHandlers } from '../updates/definitions.ts';
import { restartHandlers } from '../updates/restarts.ts';
import { steerHandlers } from '../updates/steer-update.ts';
import { updateHandlers } from '../updates/updates.ts';
import { viewHandlers } from '../views/handlers.ts';
import { besideHandlers } from '../volumes/beside.ts';
import { copyHandlers } from '../volumes/copy-handlers.ts';
import { volumeHandlers } from '../volumes/handlers.ts';
import { keptDataHandlers } from '../volumes/kept-data.ts';
import { pointHandlers } from '../volumes/points/list.ts';
import { renameHandlers } from '../volumes/rename-handlers.ts';
import { takeoverHandlers } from '../volumes/takeover.ts';
import { undoHandlers } from '../volumes/undo-handlers.ts';
import { domainHandlers } from '../workloads/domains.ts';
import { instanceHandlers } from '../workloads/instances.ts';
import { lrpHandlers } from '../workloads/lrps.ts';
import { taskHandlers } from '../workloads/tasks.ts';
import { requestChecker } from './check-request.ts';

export const operations: { readonly [N in RouteName]: Handler<N> } = {
  ...alertHandlers,
  ...pointHandlers,
  ...sinkHandlers,
  ...followHandlers,
  ...meshHandlers,
  ...foreignHandlers,
  ...composeProjectHandlers,
  ...applicationHandlers,
  ...handBackHandlers,
  ...rehearsalHandlers,
  ...enterHandlers,
  ...joiningHandlers,
  ...returningHandlers,
  ...revokeHandlers,
  ...rotationHandlers,
  ...tokenHandlers,
  ...userHandlers,
  ...grantHandlers,
  ...brainHandlers,
  ...cellHandlers,
  ...pathHandlers,
  ...portHandlers,
  ...drainHandlers,
  ...drainOrderHandlers,
  ...rebootHandlers,
  ...removalHandlers,
  ...peerHandlers,
  ...recoveryHandlers,
  ...usageHandlers,
  ...inspectionHandlers,
  ...metricHandlers,
  ...storyHandlers,
  ...imageHandlers,
  compareVolumeCopy,
  listWatchedImages,
  ...registryHandlers,
  ...domainHandlers,
  ...instanceHandlers,
  ...lrpHandlers,
  ...taskHandlers,
  ...newerRecordHandlers,
  ...serverHandlers,
  ...storeHandlers,
  ...addressHandlers,
  ...routeHandlers,
  ...httpsHandlers,
  ...traceHandlers,
  ...scheduleHandlers,
  ...secretHandlers,
  ...clusterBackupHandlers,
  ...serviceHandlers,
  ...debugHandlers,
  ...questionHandlers,
  ...statusHandlers,
  ...definitionHandlers,
  ...restartHandlers,
  ...steerHandlers,
  ...updateHandlers,
  ...viewHandlers,
  ...volumeBackupHandlers,
  ...copyHandlers,
  ...applicationMoveHandlers,
  ...failoverHandlers,
  ...volumeHandlers,
  ...keptDataHandlers,
  ...besideHandlers,
  ...renameHandlers,
  ...takeoverHandlers,
  ...undoHandlers,
  ...appRestoreHandlers,
  checkRequest: requestChecker((name) => operations[name]),
};
