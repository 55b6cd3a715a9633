/** Timers and caps of volumes, their copies, and files that travel. */
import { lingerMs } from '../../../src/agent/forward/relays.ts';
import { treeDeadlineMs } from '../../../src/agent/host/volume-directories.ts';
import { streamsMax } from '../../../src/agent/links/copy-forward.ts';
import { deadlineMs as backupCommandMs } from '../../../src/agent/volumes/backups/command.ts';
import { clonesMax } from '../../../src/agent/volumes/core/copy-runs.ts';
import { avoidMs, dialDeadlineMs } from '../../../src/agent/volumes/direct-line.ts';
import { copyWaitMs } from '../../../src/agent/volumes/lease.ts';
import { draftKeptMs, snapshotPauseMs } from '../../../src/agent/volumes/update-snapshots.ts';
import { clusterLimits } from '../../../src/api/status/cluster-limits.ts';
import { restFactor } from '../../../src/api/volumes/standby.ts';
import { pauseBytesPerSecond } from '../../../src/api/volumes/standby-pause.ts';
import { oldCopiesMax } from '../../../src/api/volumes/volume-jobs.ts';
import { keptDays, keptMax } from '../../../src/model/image-data.ts';
import { rehearsalLimits } from '../../../src/model/rehearsal.ts';
import { foundSetsMax } from '../../../src/model/volume-disk.ts';
import { repeatedForwardMs } from '../../../src/server/copy-forward.ts';
import { reportMs } from '../../../src/server/rehearsals/clean.ts';
import { patienceMs as drillWaitMs } from '../../../src/server/rehearsals/drills.ts';
import { logLimits } from '../../../src/server/rehearsals/run.ts';
import { snapshotsKept } from '../../../src/server/volumes/core/volume-snapshots.ts';
import { workWaitMs } from '../../../src/server/volumes/lease.ts';
import { moveKind } from '../../../src/server/volumes/move.ts';
import { absenceMs, graceMs, standbyKind } from '../../../src/server/volumes/standby.ts';
import { count, type Topic, time } from './topic.ts';

export const dataTopics: readonly Topic[] = [
  {
    title: 'Volumes',
    page: 'volumes.md',
    rows: [
      ['volumes of a cluster', count(clusterLimits.volume.max)],
      ['old copies of a volume', count(oldCopiesMax)],
      ['snapshots of a volume', count(snapshotsKept)],
      ['other users pause for a snapshot for at most', time(snapshotPauseMs)],
      ['a snapshot that was begun for an update waits for it', time(draftKeptMs)],
      ['moves at once. Others wait', count(moveKind.atOnce)],
      [
        'without snapshots, a plan estimates the pause of a refresh at',
        `1 s for ${count(pauseBytesPerSecond / 2 ** 20)} MiB`,
      ],
      ['refreshes of standby copies at once', count(standbyKind.atOnce)],
      ['the time until the next refresh is at least', `${count(restFactor)} times the last pause`],
      ['`skep status` warns when that delays a refresh by', time(graceMs.waiting)],
      ['another cell gets the standby copy when its cell is away for', time(absenceMs)],
      ['on XFS and btrfs, large files that a refresh sends only once, after its pause', count(clonesMax)],
      ['a move or a restore waits for tasks and `skep cp`', time(workWaitMs)],
      ['a pause waits for `skep cp`', time(copyWaitMs)],
      ['a copy goes through the leader when port 7404 does not answer within', time(dialDeadlineMs)],
      ['after a direct connection has broken, copies go that way for', time(avoidMs)],
      ['`--before` and `--after` of a backup may each take', time(backupCommandMs)],
      ['a cell may take this long to measure, copy or delete the files of a volume', time(treeDeadlineMs)],
      [
        'a cell keeps what a container has left in a `VOLUME`',
        `${keptDays} days, and up to ${keptMax} directories`,
      ],
      ['copies from an earlier cluster that Skep knows of, on each cell', count(foundSetsMax)],
    ],
  },
  {
    title: 'Rehearsals',
    page: 'rehearsals.md',
    rows: [
      [
        'copies at a time',
        `${rehearsalLimits.perApplication} of an application, ${rehearsalLimits.atOnce} in the cluster`,
      ],
      ['`--keep`', time(rehearsalLimits.keepMaxMs)],
      [
        'reports of each kind that stay for an application',
        `the last ${rehearsalLimits.reports}, for ${time(reportMs)}`,
      ],
      ['lines of a failed service in the report', count(logLimits.lines)],
      ['a scheduled drill waits for a host that is away', time(drillWaitMs)],
    ],
  },
  {
    title: 'Files and ports',
    page: 'files-and-ports.md',
    rows: [
      ['forwarded connections and copies at once on a cell', count(streamsMax)],
      ['a forward with new connections gets another event every', time(repeatedForwardMs)],
      ['its helper container stays after the last connection', time(lingerMs)],
    ],
  },
];
