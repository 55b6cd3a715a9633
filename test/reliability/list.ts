/** All scenarios, in execution order. */

import { openApiRow } from './api/rows.ts';
import { threeBareHosts } from './app-failover/cluster.ts';
import { powerCutRows } from './app-failover/power-cuts.ts';
import { rebootWithMoves } from './app-failover/reboot.ts';
import { composeAgainRows } from './apps/compose-again.ts';
import { fromCompose } from './apps/from-compose.ts';
import { interruptedMigration } from './apps/interrupted-migration.ts';
import { postgresUpgrade } from './apps/postgres-upgrade.ts';
import { realApplications } from './apps/scenario.ts';
import type { ListedRow, Playable, Testbed } from './definition.ts';
import { newestEngineRow } from './engines/migration.ts';
import { containerdStore, podman4, podman5 } from './engines/rows.ts';
import { falseAlarms } from './failover/false-alarms.ts';
import { highAvailabilityGuide } from './failover/guide.ts';
import { failoverRows } from './failover/host-failures.ts';
import { followRow } from './follow/rows.ts';
import { hostAddRow } from './getting-started/host-add.ts';
import { gettingStartedRow } from './getting-started/rows.ts';
import { isolationRow } from './isolation/rows.ts';
import { longRunRow } from './long-run.ts';
import { drillByHand } from './lost/drill-by-hand.ts';
import { guideRecipes } from './lost/recipes.ts';
import { lostWithS3, thingsAreLost } from './lost/rows.ts';
import { smallRestores, smallRestoresFromRelease } from './lost/small-restores.ts';
import { meshUpkeepRow } from './mesh/host-add.ts';
import { meshRow } from './mesh/rows.ts';
import { mirrorOperations } from './mirror/operations.ts';
import { mirrorFaultRows } from './mirror/random-faults.ts';
import { pointsInPools, pointsOnExt4 } from './points/rows.ts';
import { pointSpeed } from './points/speed.ts';
import { loopFileCuts, loopFileKernels, loopFileLatency } from './pool/loop-file.ts';
import { poolOperations } from './pool/operations.ts';
import { wordpressInPool } from './pool/wordpress.ts';
import { drillRow } from './rehearsals/drill.ts';
import { rehearsalRow } from './rehearsals/migration.ts';
import { closedPortsRow, rentedHostsRow } from './rented/rows.ts';
import { resticRow } from './restic/rows.ts';
import { alerts } from './rows/alerts.ts';
import { composeApplication } from './rows/application.ts';
import { busyHosts } from './rows/busy.ts';
import { asymmetric, blips, cellLost, lostTwice, massLoss, zombie } from './rows/cells.ts';
import { mariadbCopies, sqliteCopies } from './rows/copies.ts';
import { diskFull, diskSlow } from './rows/disks.ts';
import { forward } from './rows/forward.ts';
import { history } from './rows/history.ts';
import { imageData } from './rows/image-data.ts';
import { metrics } from './rows/metrics.ts';
import { plainNames } from './rows/names.ts';
import { packets } from './rows/packets.ts';
import { postgresLedger } from './rows/postgres.ts';
import { oldReads } from './rows/reads.ts';
import { longRequests, longRequestsWithHaproxy3 } from './rows/requests.ts';
import { restored, restoredWithout } from './rows/restore.ts';
import { clientsWait, edgeHostLost, loginMoves, routesMove } from './rows/routes.ts';
import {
  allKilled,
  leaderKilled,
  leaderPaused,
  majorityLost,
  minority,
  serverFlaps,
} from './rows/servers.ts';
import { serviceHostLost, servicesMove } from './rows/services.ts';
import { setUp } from './rows/set-up.ts';
import { sidecars } from './rows/sidecars.ts';
import {
  compacted,
  corruptRecords,
  memberReplaced,
  outOfSpace,
  slowConsumers,
  upgraded,
} from './rows/store.ts';
import { storedLogs } from './rows/stored-logs.ts';
import { badUpdates, replaced } from './rows/updates.ts';
import { manyHostsRow } from './scale/many-hosts.ts';
import { soakRow } from './scale/soak.ts';
import { withCluster } from './session.ts';
import { sinksRow } from './sinks/rows.ts';
import * as testbeds from './testbeds.ts';
import { longAbsence } from './upkeep/absence.ts';
import { crashInChain, slowAgentRestart } from './upkeep/everyday.ts';
import { healthyDatabase } from './upkeep/healthy-database.ts';
import { upgradeFromRelease } from './upkeep/last-release.ts';
import { manualEtcdUpgrade } from './upkeep/manual-etcd-upgrade.ts';
import { protectedUpgrade } from './upkeep/protected-upgrade.ts';
import { recovered, restoredElsewhere } from './upkeep/recovery.ts';
import { hostReboot, hostRemoval } from './upkeep/rows.ts';
import { securityUpdates } from './upkeep/security-updates.ts';
import { meshVmRow } from './vm/mesh.ts';
import * as vm from './vm/rows.ts';
import { withInstalledVm } from './vm/session.ts';
import { watchedImagesRow } from './watched-images.ts';

const on = (testbed: Testbed, list: readonly Playable[]): ListedRow[] =>
  list.map((row) => ({ ...row, testbed }));

export const rows: readonly ListedRow[] = [
  ...on(
    testbeds.fiveHosts,
    [
      leaderKilled,
      leaderPaused,
      minority,
      majorityLost,
      cellLost,
      blips,
      zombie,
      asymmetric,
      serverFlaps,
      slowConsumers,
      compacted,
      massLoss,
      outOfSpace,
      diskFull,
      diskSlow,
      corruptRecords,
      lostTwice,
      allKilled,
      oldReads,
      replaced,
      badUpdates,
      servicesMove,
      serviceHostLost,
      packets,
      routesMove,
      edgeHostLost,
      clientsWait,
      longRequests,
      longRequestsWithHaproxy3,
      postgresLedger,
      mariadbCopies,
      sqliteCopies,
      composeApplication,
      busyHosts,
      imageData,
      loginMoves,
      plainNames,
      alerts,
      storedLogs,
      metrics,
      history,
      sidecars,
      forward,
    ].map(withCluster),
  ),
  ...on(testbeds.fiveEmptyHosts, [setUp]),
  ...on(testbeds.fiveBareHosts, [memberReplaced, upgraded, restored, restoredWithout].map(withCluster)),
  ...on(testbeds.ownBareHosts, [
    gettingStartedRow,
    hostAddRow,
    rentedHostsRow,
    closedPortsRow,
    hostReboot,
    hostRemoval,
    healthyDatabase,
    meshUpkeepRow,
    longAbsence,
    recovered,
    restoredElsewhere,
    thingsAreLost,
    lostWithS3,
    drillByHand,
    smallRestores,
    smallRestoresFromRelease,
    guideRecipes,
    upgradeFromRelease,
    protectedUpgrade,
    securityUpdates,
    crashInChain,
    slowAgentRestart,
    ...failoverRows,
    falseAlarms,
    highAvailabilityGuide,
    mirrorOperations,
    realApplications,
    fromCompose,
    interruptedMigration,
    postgresUpgrade,
    newestEngineRow,
    manualEtcdUpgrade,
    soakRow,
  ]),
  ...on(threeBareHosts, [rebootWithMoves, ...powerCutRows]),
  ...on(testbeds.ownHosts, [
    isolationRow,
    meshRow,
    followRow,
    rehearsalRow,
    drillRow,
    openApiRow,
    ...composeAgainRows,
  ]),
  ...on(testbeds.insideOneHost, [watchedImagesRow, sinksRow]),
  ...on(
    testbeds.sharedVm,
    [vm.installed, vm.upgraded, vm.acknowledged, vm.limits, vm.networkd].map(withInstalledVm),
  ),
  ...on(testbeds.ownHosts, [...mirrorFaultRows, manyHostsRow]),
  ...on({ ...testbeds.ownVm, quietHosts: [] }, [meshVmRow, ...loopFileKernels]),
  ...on(testbeds.ownBareHosts, [
    ...loopFileCuts,
    wordpressInPool,
    poolOperations,
    pointsOnExt4,
    pointsInPools,
    pointSpeed,
  ]),
  ...on(testbeds.thisMachine, [loopFileLatency]),
  ...on(testbeds.thisMachine, [resticRow, podman4, podman5, containerdStore, longRunRow]),
];
