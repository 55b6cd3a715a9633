/** Starts and finishes volume jobs. */
import { SkepError } from '../base/core/errors.ts';
import type { Discard, Volume } from '../model/volume.ts';
import { unfinishedCopies } from '../model/volume.ts';
import { type JobEnd, jobLabels, type VolumeJob } from '../model/volume-job.ts';
import { volumeText } from '../model/volume-use.ts';
import { clipReason } from '../model/workload.ts';

/**
 * Removes the volume's job. Drops a standby sync, which repeats anyway, or a move that is only waiting for instances to
 * start. Throws for other jobs.
 */
export function withoutJob(volume: Volume): Volume {
  const { job, ...idle } = volume;
  if (job === undefined || job.kind === 'copy' || (job.kind === 'move' && job.switched)) return idle;
  const text = volumeText(volume);
  throw new SkepError('ResourceConflict', `volume ${text} has a ${jobLabels[job.kind]} in progress`, {
    hint: `check its progress: skep volume show ${text}; or cancel it: skep volume cancel ${text}`,
  });
}

/** Keeps the record small, since it lists every set. */
export const oldCopiesMax = 100;

/** Throws if the volume has reached the old copy limit. Takeovers skip this check, because a service is waiting. */
export function refuseMoreOldCopies(volume: Volume): void {
  const { length } = volume.sets.filter(({ kind }) => kind === 'aside');
  if (length < oldCopiesMax) return;
  const text = volumeText(volume);
  throw new SkepError(
    'InvalidRequest',
    `volume ${text} has ${length} old copies (the limit is ${oldCopiesMax})`,
    {
      hint: `list the copies with 'skep volume show ${text}', and remove any you no longer need: skep volume rm ${text}@EPOCH`,
    },
  );
}

function addsAside({ sets }: Volume, job: VolumeJob): boolean {
  if (job.kind === 'switch') return !sets.some(({ id, kind }) => id === job.set.id && kind === 'aside');
  return job.kind === 'undo' ? job.snapshot !== undefined : job.kind !== 'copy' && job.kind !== 'backup';
}

/** Returns the volume with the job attached. Throws if the volume is busy. */
export function withJob(volume: Volume, job: VolumeJob): Volume {
  if (addsAside(volume, job)) refuseMoreOldCopies(volume);
  return { ...withoutJob(volume), job };
}

/**
 * Ends the job and releases its hold. A new volume stays held after a failed restore, so that it does not start empty.
 */
export function jobEnded(volume: Volume, end: Omit<JobEnd, 'id'>): Volume {
  const { job, hold: _lifted, ...rest } = volume;
  if (job === undefined) return volume;
  const lacksData = job.kind === 'restore' && end.outcome === 'failed' && volume.isNew === true;
  const text = `its restore failed. Retry the restore, or start with an empty volume: skep volume cancel ${volumeText(volume)}`;
  const since = job.kind === 'upgrade' && { since: job.since };
  return {
    ...rest,
    ...(lacksData && { hold: { text, since: end.at } }),
    ended: { ...volume.ended, [job.kind]: { ...end, ...since, id: job.id, text: clipReason(end.text) } },
  };
}

/** The standby copies and spares that a change drops. They were never active, so their cells may delete them. */
export function droppedCopies(before: Volume, after: Volume): Pick<Discard, 'id' | 'cellId' | 'isCopy'>[] {
  const kept = new Set([after.data, ...[...after.sets, ...unfinishedCopies(after)].map(({ id }) => id)]);
  const { retired } = before.mirror ?? before.fallback ?? {};
  if (retired?.isLastCopy) kept.add(retired.id);
  const copies = [...before.sets.filter(({ kind }) => kind === 'standby'), ...unfinishedCopies(before)];
  return copies.filter(({ id }) => !kept.has(id)).map(({ id, cellId }) => ({ id, cellId, isCopy: true }));
}
