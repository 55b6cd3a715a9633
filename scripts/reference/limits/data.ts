/** Limits and timeouts for volumes, their copies and file transfers. */

import { lingerMs } from '../../../src/agent/forward/relays.ts';
import { treeDeadlineMs } from '../../../src/agent/host/tree-program.ts';
import { reconnectMs, stalledMaxMs } from '../../../src/agent/mirror/core/primary-step.ts';
import { inspectEveryMs } from '../../../src/agent/mirror/inspector.ts';
import { databasesMax } from '../../../src/agent/mirror/postgres/core/queries.ts';
import { followerTimeoutMs } from '../../../src/agent/mirror/postgres/core/scripts.ts';
import { upgradeTimeoutMs } from '../../../src/agent/mirror/postgres/upgrade/upgrade.ts';
import { lockedOutMs, outageAfterMs } from '../../../src/agent/mirror/primary.ts';
import { streamsMax } from '../../../src/agent/streams/copy-forward.ts';
import { deadlineMs as backupCommandMs } from '../../../src/agent/volumes/backups/command.ts';
import { checkRest } from '../../../src/agent/volumes/copy-checker.ts';
import { clonesMax } from '../../../src/agent/volumes/core/copy-runs.ts';
import { avoidMs, dialDeadlineMs } from '../../../src/agent/volumes/direct-line.ts';
import { copyWaitMs } from '../../../src/agent/volumes/lease.ts';
import { draftKeptMs, snapshotPauseMs } from '../../../src/agent/volumes/update-snapshots.ts';
import { clusterLimits } from '../../../src/api/status/cluster-limits.ts';
import { scanTimeoutMs } from '../../../src/api/volumes/copy-checks.ts';
import { lastResortPauseMs } from '../../../src/model/backup-limits.ts';
import { keptDays, keptMax } from '../../../src/model/image-data.ts';
import { rehearsalLimits } from '../../../src/model/rehearsal.ts';
import { pointLimits } from '../../../src/model/restore-point.ts';
import { foundSetsMax } from '../../../src/model/volume-disk.ts';
import { agentlessMaxMs, failoverDelayMs, permitMs, rebootDelayMs } from '../../../src/rules/failover.ts';
import { handoverDelayMs } from '../../../src/rules/handover.ts';
import { databaseSilenceMs } from '../../../src/rules/mirror.ts';
import { retainedMax } from '../../../src/rules/retained-copies.ts';
import { restFactor } from '../../../src/rules/standby.ts';
import { pauseBytesPerSecond } from '../../../src/rules/standby-pause.ts';
import { oldCopiesMax } from '../../../src/rules/volume-jobs.ts';
import { directoriesDeadlineMs } from '../../../src/server/backups/bind-mounts/back-up.ts';
import { fullTargetReportedMs } from '../../../src/server/backups/core/full-target.ts';
import { repeatedForwardMs } from '../../../src/server/copy-forward.ts';
import { fallbackAfterMs } from '../../../src/server/failover/mirror/fallback.ts';
import { recoveredAfterMs } from '../../../src/server/failover/mirror/restarts.ts';
import { markEveryMs } from '../../../src/server/failover/mirror/status.ts';
import { earlyPullTimeoutMs } from '../../../src/server/images/early-pull.ts';
import { snapshotsKept } from '../../../src/server/mounts/core/volume-snapshots.ts';
import { reportMs } from '../../../src/server/rehearsals/clean.ts';
import { patienceMs as drillWaitMs } from '../../../src/server/rehearsals/drills.ts';
import { logLimits } from '../../../src/server/rehearsals/run.ts';
import { workWaitMs } from '../../../src/server/volumes/lease.ts';
import { moveKind } from '../../../src/server/volumes/move.ts';
import { absenceMs, graceMs, standbyKind } from '../../../src/server/volumes/standby.ts';
import { startupMs } from '../../../src/server/volumes/targets.ts';
import { count, type Topic, time } from './topic.ts';

export const dataTopics: readonly Topic[] = [
  {
    title: 'Volumes',
    page: 'volumes.md',
    rows: [
      ['Volumes per cluster', count(clusterLimits.volume.max)],
      ['Old copies per volume', count(oldCopiesMax)],
      ['Snapshots per volume', count(snapshotsKept)],
      ['Maximum pause of other containers during a snapshot', time(snapshotPauseMs)],
      ['Retention of a snapshot prepared for a pending update', time(draftKeptMs)],
      ['Concurrent moves', count(moveKind.atOnce)],
      ['Estimated sync pause without snapshots', `1 s per ${count(pauseBytesPerSecond / 2 ** 20)} MiB`],
      [
        'Minimum interval between checks of a standby copy',
        `${time(checkRest.minMs)}, or ${count(checkRest.factor)} times the last scan if that is longer`,
      ],
      ['Timeout for checking or comparing a copy', time(scanTimeoutMs)],
      ['Retained standby copies per volume and cause', count(retainedMax)],
      [
        'Restore points',
        `one per ${time(pointLimits.everyMs)} for ${time(pointLimits.recentMs)}, then one per ${time(pointLimits.thinnedEveryMs)} for ${time(pointLimits.keptMs)}`,
      ],
      ['Free disk space below which restore points are deleted', `${count(pointLimits.freePercent)}%`],
      ['Concurrent standby syncs', count(standbyKind.atOnce)],
      [
        'Minimum interval between syncs, unless failover needs a shorter one',
        `${count(restFactor)} times the last pause`,
      ],
      ['Docker outage before volumes with failover move', time(handoverDelayMs)],
      ['Isolation before a host fences its services', time(permitMs)],
      ['Delay before an automatic failover', time(failoverDelayMs)],
      ['Time a host runs without its agent before failover is suspended', time(agentlessMaxMs)],
      ['Failover delay after a clean shutdown', time(rebootDelayMs)],
      ['Silence before a primary continues without its mirror', time(followerTimeoutMs + reconnectMs)],
      [
        'Database outage before a failover to its mirror, if the agent is up',
        time(databaseSilenceMs.agentUp),
      ],
      ['The same if only the kernel responds', time(databaseSilenceMs.agentDown)],
      ['Interval between inspections of a mirrored database', time(inspectEveryMs)],
      ["Interval between saves of a mirror's position", time(markEveryMs)],
      ['Wait for a connected mirror that is not catching up', time(stalledMaxMs)],
      ['Delay before a database that rejects Skep continues without its mirror', time(lockedOutMs)],
      ['Delay before a disqualified database switches to periodic copies', time(fallbackAfterMs.usual)],
      ['The same delay during a deployment', time(fallbackAfterMs.deploying)],
      ['Timeout for pulling an image before a plan', time(earlyPullTimeoutMs)],
      ['Timeout for the dump and restore of a PostgreSQL upgrade', time(upgradeTimeoutMs)],
      ['Delay before blocked writes are reported', time(outageAfterMs)],
      ["Uptime that resets a mirrored database's crash count", time(recoveredAfterMs)],
      ['Databases in a mirrored server', count(databasesMax)],
      ['Sync delay that triggers a warning', time(graceMs.waiting)],
      ['Delay before replacing a standby host that is down', time(absenceMs)],
      ['Time for a standby host to become ready after its agent starts', time(startupMs)],
      ['Large files per sync deferred until after the pause (XFS and btrfs)', count(clonesMax)],
      ['Maximum wait for tasks and `skep cp` before a move or restore', time(workWaitMs)],
      ['Maximum wait for `skep cp` before a pause', time(copyWaitMs)],
      ['Direct connection timeout, before relaying through the leader', time(dialDeadlineMs)],
      ['Period of relaying after a direct connection fails', time(avoidMs)],
      ['Longest backup pause, unless you set a limit', time(lastResortPauseMs)],
      ["Timeout for backing up a host's bind mounts", time(directoriesDeadlineMs)],
      ['Reporting period after a full backup target', time(fullTargetReportedMs)],
      ['Timeout for each backup hook', time(backupCommandMs)],
      ['Timeout for measuring, copying or deleting a volume', time(treeDeadlineMs)],
      ['Retention of orphaned anonymous volumes', `${keptDays} days, up to ${keptMax} per host`],
      ['Copies from an earlier cluster tracked per host', count(foundSetsMax)],
    ],
  },
  {
    title: 'Rehearsals',
    page: 'rehearsals.md',
    rows: [
      [
        'Concurrent test copies',
        `${rehearsalLimits.perApplication} per application, ${rehearsalLimits.atOnce} per cluster`,
      ],
      ['`--keep`', time(rehearsalLimits.keepMaxMs)],
      [
        'Reports retained per type and application',
        `the last ${rehearsalLimits.reports}, for ${time(reportMs)}`,
      ],
      ['Log lines in a failure report', count(logLimits.lines)],
      ['Maximum wait for a host before a scheduled drill', time(drillWaitMs)],
    ],
  },
  {
    title: 'Files and ports',
    page: 'cli-and-ui.md#copying-files',
    rows: [
      ['Concurrent forwarded connections and copies per host', count(streamsMax)],
      ['Interval between audit events for an active forward', time(repeatedForwardMs)],
      ['Helper container idle timeout', time(lingerMs)],
    ],
  },
];
