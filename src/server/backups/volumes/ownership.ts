/**
 * Ownership checks for volume backups. A restored cluster writes to the same repositories, including those of volumes
 * with their own target, so ownership of the cluster's target applies to all of them.
 */

import { messageOf } from '../../../base/core/errors.ts';
import type { Tagged } from '../../../model/backup-manifest.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import type { RunningJob } from '../../volumes/running-job.ts';
import { allManifests, checkOwner, ForeignTarget, storedTarget, type Target } from '../target.ts';
import { adoptVolumeSettings, needsRecording, recordVolumeSettings } from '../volume-settings.ts';
import { reapplySettings } from './saved-settings.ts';

type Job = Pick<RunningJob, 'context' | 'call' | 'signal' | 'volumes'>;

/**
 * Checks that this cluster owns its backup target, then calls `use`. Returns undefined if the target is unreachable and
 * none of the job's volumes needs it.
 */
async function whileOwner<T>(
  { context, call, signal, volumes }: Job,
  use: (target: Target, snapshots: readonly Tagged[]) => Promise<T>,
): Promise<T | undefined> {
  try {
    const target = await storedTarget(context, signal);
    return await use(target, await checkOwner(context, { ...call, signal }, target));
  } catch (error) {
    const cluster = context.replica.state.clusterBackup?.value;
    if (cluster?.foreignSince !== undefined) throw new ForeignTarget(cluster.target);
    const isNeeded = volumes.some(({ backup }) => backup?.ofCluster !== undefined);
    if (isNeeded || signal.aborted || error instanceof ForeignTarget) throw error;
    return undefined;
  }
}

/** Throws when another cluster owns the backups. Also reconciles the volumes' settings with the target's notes. */
export async function syncWithTarget(job: Job): Promise<void> {
  const { context, call, volumes } = job;
  if (context.replica.state.clusterBackup === undefined) {
    for (const volume of volumes) await reapplySettings(context, { ...call, signal: job.signal }, volume);
    return;
  }

  await whileOwner(job, async (_target, snapshots) => {
    await adoptVolumeSettings(context, call, snapshots);
    for (const volume of volumes.flatMap((id) => volumeOf(context.replica.state, id) ?? []))
      if (volume.backup !== undefined && needsRecording(volume, snapshots))
        await recordVolumeSettings(context, call, volume).catch((error: unknown) =>
          context.log.warn('backup.settings_not_noted', { reason: messageOf(error) }),
        );
  });
}

/**
 * Returns the backups that retention must keep: those in an existing or upcoming cluster backup, and those that a
 * restore skipped. Returns undefined if unknown.
 */
export async function sparedBackups(job: Job, volume: Volume): Promise<string[] | undefined> {
  const { context, call, signal } = job;
  const { state } = context.replica;
  const skipped =
    context.clock.now() < (volume.skippedUntil ?? Infinity) ? (volume.skippedBackups ?? []) : [];
  if (state.clusterBackup === undefined) return volume.backup?.ofCluster === undefined ? skipped : undefined;

  // If this volume's backup fails in a cluster run, the run references the latest backup from before this job.
  const next = volumeOf(state, volume)?.backup?.forCluster ?? volume.backup?.last;
  return await whileOwner({ context, call, signal, volumes: [volume] }, async (target, snapshots) => {
    const entries = (await allManifests(context, target, snapshots, signal)).flatMap(
      ({ volumes }) => volumes,
    );
    const named = entries.flatMap(({ id, backup }) => (id === volume.id ? backup.id : []));
    return [...new Set([...named, ...skipped, ...(next ? [next.id] : [])])];
  });
}
