/** The rows that can be played, in the order in which all of them are. */

import type { RowDefinition } from '../row.ts';
import { alerts } from './alerts.ts';
import { composeApplication } from './application.ts';
import { busyHosts } from './busy.ts';
import { asymmetric, blips, cellLost, lostTwice, massLoss, zombie } from './cells.ts';
import { mariadbCopies, sqliteCopies } from './copies.ts';
import { diskFull, diskSlow } from './disks.ts';
import { forward } from './forward.ts';
import { imageData } from './image-data.ts';
import { metrics } from './metrics.ts';
import { plainNames } from './names.ts';
import { packets } from './packets.ts';
import { postgresLedger } from './postgres.ts';
import { oldReads } from './reads.ts';
import { longRequests, longRequestsWithHaproxy3 } from './requests.ts';
import { restored, restoredWithout } from './restore.ts';
import { edgeHostLost, loginMoves, routesMove, visitorsWait } from './routes.ts';
import { allKilled, leaderKilled, leaderPaused, majorityLost, minority, serverFlaps } from './servers.ts';
import { serviceHostLost, servicesMove } from './services.ts';
import { sidecars } from './sidecars.ts';
import { compacted, corruptRecords, memberReplaced, outOfSpace, slowConsumers, upgraded } from './store.ts';
import { storedLogs } from './stored-logs.ts';
import { story } from './story.ts';
import { badUpdates, replaced } from './updates.ts';

export { setUp } from './set-up.ts';

export const rows: readonly RowDefinition[] = [
  leaderKilled,
  leaderPaused,
  minority,
  majorityLost,
  memberReplaced,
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
  upgraded,
  restored,
  restoredWithout,
  replaced,
  badUpdates,
  servicesMove,
  serviceHostLost,
  packets,
  routesMove,
  edgeHostLost,
  visitorsWait,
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
  story,
  sidecars,
  forward,
];
