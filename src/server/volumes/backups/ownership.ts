/**
 * What the backup of a volume asks of the cluster's target. A restored cluster writes to the same repositories, also to
 * those of volumes with a target of their own. So the owner of the cluster's target decides for all of them.
 */

import type { Tagged } from '../../../model/backup-manifest.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import {
  checkOwner,
  ForeignTarget,
  namedSnapshots,
  storedTarget,
  type Target,
} from '../../backups/target.ts';
import type { RunningJob } from '../running-job.ts';

type Job = RunningJob<'backup'>;

/**
 * Uses the cluster's target after a check that this cluster owns it. Undefined: the target does not answer, and no
 * volume of the job needs it.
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

/** Throws when another cluster owns the backups. */
export async function requireOwnership(job: Job): Promise<void> {
  if (job.context.replica.state.clusterBackup !== undefined) await whileOwner(job, () => Promise.resolve());
}

/**
 * The volume's backups that retention must keep: those in a cluster backup (or the next one), and those that a restore
 * skipped. Undefined: that is not known.
 */
export async function sparedBackups(job: Job, volume: Volume): Promise<string[] | undefined> {
  const { context, signal } = job;
  const { state } = context.replica;
  const skipped = volume.skippedBackups ?? [];
  if (state.clusterBackup === undefined) return volume.backup?.ofCluster === undefined ? skipped : undefined;
  // A run whose backup of it has failed names the one that was the last before this job.
  const next = volumeOf(state, volume)?.backup?.forCluster ?? volume.backup?.last;
  return await whileOwner(job, async (target, snapshots) => {
    const { volumes } = await namedSnapshots(context, target, snapshots, signal);
    const named = volumes.flatMap(({ volumeId, id }) => (volumeId === volume.id ? id : []));
    return [...new Set([...named, ...skipped, ...(next ? [next.id] : [])])];
  });
}
