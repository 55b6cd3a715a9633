/** The loops that the leader runs in addition to the brain. Used by both the daemon and the simulation. */

import { alerter } from './alerts/loop.ts';
import { applier } from './applications/applier.ts';
import { imageWatcher } from './auto-update/loop.ts';
import { autoscaler } from './autoscale/loop.ts';
import { clusterBackups } from './backups/loop.ts';
import { callbackSender } from './callbacks/loop.ts';
import { failoverLoop } from './failover/loop.ts';
import { follower } from './gitops/loop.ts';
import { drainLoop } from './hosts/drain-loop.ts';
import { jobKinds } from './job-kinds.ts';
import type { LeaderLoop } from './leader-loop.ts';
import { rehearser } from './rehearsals/loop.ts';
import { certificateKeeper } from './routes/https/keeper.ts';
import type { Issuing } from './routes/https/obtain.ts';
import { scheduleRunner } from './schedules/loop.ts';
import { preparer } from './updates/preparer.ts';
import { secretUpdater } from './updates/secret-updater.ts';
import { volumeJobs } from './volumes/jobs.ts';

export const leaderLoops: readonly LeaderLoop<Issuing>[] = [
  volumeJobs(jobKinds),
  failoverLoop,
  applier,
  preparer,
  rehearser,
  certificateKeeper,
  autoscaler,
  secretUpdater,
  alerter,
  scheduleRunner,
  imageWatcher,
  callbackSender,
  follower,
  clusterBackups,
  drainLoop,
];
