/** Determines when a cluster backup is due, and which volumes it is still waiting for. */

import { nextRun } from '../../../api/schedules/calendar.ts';
import { someOf } from '../../../base/core/text.ts';
import { isFailure } from '../../../model/backup-manifest.ts';
import type { BackupRun, ClusterBackup } from '../../../model/cluster-backup.ts';
import { isFuture, latestPast } from '../../../model/stored-time.ts';
import type { Volume } from '../../../model/volume.ts';
import { jobLabels } from '../../../model/volume-job.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { isRecovering } from '../../../store/core/recovery.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { linkedVolumes, volumeOf } from '../../../store/core/volumes.ts';
import { coveredVolumes, isCovered } from './coverage.ts';
import { backupPartners } from './partners.ts';

const retryMs = 3_600_000;
/** How long a run waits for a volume that is busy with other work. */
const busyMs = 3_600_000;
const checkEveryMs = 7 * 86_400_000;

/** Returns the next run. Missed runs are caught up once, and failures are retried after an hour. */
export function dueRun(backup: ClusterBackup, now: number): { at: number; repeats?: number } | undefined {
  const { since, ended, last } = backup;
  // A backup of one application does not replace a scheduled run that fell due in the meantime.
  const coveredUntil = ended?.application === undefined ? ended?.at : undefined;
  const at = nextRun(backup, latestPast(now, since, ended?.since, coveredUntil));
  if (at === undefined) return undefined;
  if (isFuture(ended?.at ?? since, now)) return { at: now };

  const hasFailed = ended?.failure !== undefined || last?.gaps.some(isFailure) === true;
  return ended && hasFailed && ended.at + retryMs < at
    ? { at: ended.at + retryMs, repeats: ended.since }
    : { at };
}

/** Whether the run must wait for the restore of an earlier backup to finish. */
export const awaitsRestore = (state: ClusterState, { step, by }: BackupRun): boolean =>
  step === 'open' && by === undefined && isRecovering(state);

/** Nightly runs end at varying times, so the check is due a few hours before a full week. */
export const isCheckDue = ({ checked, run, faults }: ClusterBackup, now: number): boolean =>
  Boolean(faults?.length) ||
  run?.mustCheck === true ||
  checked?.faults.length !== 0 ||
  now - latestPast(now, checked.at) > checkEveryMs - 12 * 3_600_000;

/** The volume and those mounted with it, which are backed up in a single pause. */
export const groupOf = (state: ClusterState, volume: Volume): Volume[] =>
  linkedVolumes(state, [volume]).flatMap((id) => {
    const one = volumeOf(state, id);
    return one !== undefined && one.home === volume.home && one.isNew !== true && isCovered(state, one)
      ? one
      : [];
  });

function hasHadItsTurn({ id, repeats, application }: BackupRun, { backup, domain }: Volume): boolean {
  if (backup?.inRun?.id === id) return true;
  const at = backup?.inRun?.failure === undefined ? backup?.forCluster?.at : undefined;
  if (at === undefined) return false;
  return (application ?? domain) !== domain || at >= (repeats ?? Infinity);
}

function lackOfData({ cells }: ClusterState, { isNew, home }: Volume): string | undefined {
  if (isNew === true || home === undefined) return 'the volume has no data yet';
  return cells.has(home) ? undefined : `its host ${home} is down`;
}

/** Why the run cannot back up the volume now. */
function obstacleOf(state: ClusterState, run: BackupRun, volume: Volume): string | undefined {
  const lack = lackOfData(state, volume);
  if (lack !== undefined) return lack;
  const busy = groupOf(state, volume).find(({ job }) => job && (job.kind !== 'backup' || job.run !== run.id));
  return busy?.job && `volume ${volumeText(busy)} has a ${jobLabels[busy.job.kind]} in progress`;
}

/** The volumes that a job should now back up along with this one, or undefined if no job is needed. */
export function dueGroup(
  state: ClusterState,
  volume: Volume,
): { run: BackupRun; volumes: Volume[] } | undefined {
  const { run, repository } = state.clusterBackup?.value ?? {};
  if (run?.step !== 'volumes' || !isCovered(state, volume) || hasHadItsTurn(run, volume)) return undefined;
  if (obstacleOf(state, run, volume) !== undefined) return undefined;

  // A retry repeats the application's other volumes too, or their backups would no longer match.
  const isDue = (other: Volume) => isCovered(state, other) && other.backup?.inRun?.id !== run.id;
  const partners = backupPartners(state, volume, isDue).filter((other) => isCovered(state, other));
  const volumes = [...groupOf(state, volume), ...partners];
  const isReady = ({ backup }: Volume) =>
    backup !== undefined && (backup.ofCluster ?? repository) === repository;
  return volumes.every(isReady) ? { run, volumes } : undefined;
}

/** Skips volumes whose home is down, and waits at most `busyMs` for a busy volume. */
export function awaitedVolumes(state: ClusterState, run: BackupRun, now: number): Volume[] {
  return coveredVolumes(state).filter((volume) => {
    if (volume.job?.kind === 'backup' && volume.job.run === run.id) return true;
    if (hasHadItsTurn(run, volume) || lackOfData(state, volume) !== undefined) return false;
    return now - latestPast(now, run.since) < busyMs || obstacleOf(state, run, volume) === undefined;
  });
}

/** Why the run has no new backup of a volume, or undefined if it has one. */
export function failureOf(state: ClusterState, run: BackupRun, volume: Volume): string | undefined {
  if (hasHadItsTurn(run, volume)) return volume.backup?.inRun?.failure;
  return obstacleOf(state, run, volume) ?? 'the volume was not ready when the other volumes were backed up';
}

/** Describes what the run is currently doing. */
export function activityText(state: ClusterState, run: BackupRun, now: number): string {
  switch (run.step) {
    case 'open':
      return awaitsRestore(state, run) ? 'waiting for the restore to finish' : 'opening the target';
    case 'volumes': {
      const texts = awaitedVolumes(state, run, now).map((volume) => {
        const doing = obstacleOf(state, run, volume) ?? volume.job?.progress?.text ?? 'queued';
        return `${volumeText(volume)} (${doing})`;
      });
      return texts.length === 0 ? 'finished backing up volumes' : `backing up ${someOf(texts, 3)}`;
    }
    case 'store':
      return `backing up ${state.clusterBackup?.value.bindMounts ? 'bind mounts, ' : ''}images and the cluster state`;
    case 'tidy':
      return 'removing old backups and running an integrity check if one is due';
  }
}
