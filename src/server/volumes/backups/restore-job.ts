/** Restores and imports. Both fill a new set while the service runs. Then they stop it, and switch to that set. */

import { z } from 'zod';
import { atText } from '../../../api/moments.ts';
import { refusePastLimit } from '../../../api/status/cluster-limits.ts';
import { refuseMoreOldCopies, withJob } from '../../../api/volumes/volume-jobs.ts';
import { setName } from '../../../api/volumes/volume-text.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import { capabilities } from '../../../model/capabilities.ts';
import type { CellId } from '../../../model/ids.ts';
import { newVolume, switchData, type Volume } from '../../../model/volume.ts';
import type { JobOf } from '../../../model/volume-job.ts';
import { type VolumeId, volumeText } from '../../../model/volume-use.ts';
import { clipReason } from '../../../model/workload.ts';
import type { Put } from '../../../store/bbs.ts';
import { backupKeysKey, volumeKey } from '../../../store/core/keys.ts';
import { refuseOlderHosts } from '../../../store/core/older-hosts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { cellForData } from '../../../store/core/volume-ways.ts';
import { linkedVolumes, volumeOf } from '../../../store/core/volumes.ts';
import type { ApiContext, Call } from '../../context.ts';
import { noSuchCell } from '../../lookup.ts';
import { decodeRecord, put, putEvent, write } from '../../write.ts';
import { discardGivenUp } from '../change.ts';
import { joinedDirectories } from '../image-data.ts';
import type { JobKind } from '../jobs.ts';
import { takeLease } from '../lease.ts';
import type { RunningJob } from '../running-job.ts';
import { askAboutBackups, refuseDriver, storedRepository } from './repository.ts';

type Kind = 'restore' | 'import';
type Running = RunningJob<'restore'> | RunningJob<'import'>;

/** `lacks`: directories that have joined the old data. `owners`: why they may be wrong. An older cell does not say. */
const completedSchema = z.object({
  lacks: z.array(z.string()).optional(),
  owners: z.string().max(300).optional(),
});

/** The record of the volume, or the one that it gets when the job begins. */
export function volumeOrNew({ replica, clock, rng }: ApiContext, id: VolumeId): Volume {
  refuseOlderHosts(replica.state, capabilities.volumes);
  const volume = volumeOf(replica.state, id) ?? newVolume(id, clock.now(), () => randomName(rng));
  refuseDriver(volume);
  return volume;
}

/** Chooses the cell for new data: the wanted one, the home, or else the best one. Throws when it cannot take it. */
export function receivingCell(state: ClusterState, volume: Volume, wanted: CellId | undefined): CellId {
  const named = wanted ?? volume.home;
  if (named === undefined) {
    const best = cellForData(state, volume);
    if (best !== undefined) return best;
    throw new SkepError('InsufficientResources', 'no host is accepting new workloads', {
      hint: 'specify a host with --host HOST',
    });
  }

  const another = { field: 'cell', hint: 'choose another host with --host HOST' };
  if (state.cells.get(named)?.value.rootless !== undefined)
    throw new SkepError(
      'InvalidStateTransition',
      `the agent on host ${named} is not running as root, so it cannot store volumes`,
      another,
    );
  if (state.cells.has(named)) return named;
  if (named !== volume.home) throw noSuchCell(state, named);
  throw new SkepError('Unavailable', `volume ${volumeText(volume)} is on ${named}, which is down`, another);
}

/**
 * Throws when the volume would leave another one with which it is mounted, because their user could run nowhere. Those
 * on a home that is away are restored one after the other.
 */
export function refuseApart(state: ClusterState, volume: Volume, to: CellId): void {
  if (to === volume.home) return;
  for (const id of linkedVolumes(state, [volume])) {
    const { home, name } = volumeOf(state, id) ?? volume;
    if (name === volume.name || home === undefined || home === to || !state.cells.has(home)) continue;
    const message = `volume ${volumeText(volume)} is mounted together with ${volumeText(id)}, which is on ${home}`;
    throw new SkepError('InvalidRequest', message, {
      field: 'cell',
      hint: `use the same host: --host ${home}`,
    });
  }
}

/** Throws when a limit leaves no room for a restore or an import. */
export function refuseLimits(state: ClusterState, volume: Volume): void {
  refusePastLimit('volume', state.volumes.all.size, volumeOf(state, volume) === undefined ? 1 : 0);
  refuseMoreOldCopies(volume);
}

export function refuseUnlessNew(volume: Volume): void {
  if (volume.isNew !== true)
    throw new SkepError('ResourceExists', `volume ${volumeText(volume)} already contains data`);
}

/**
 * Gives the volume its restore or import job, and creates the record if there is none.
 * @param seen the volume as the operator was asked about it
 */
export async function beginNewData(
  context: ApiContext,
  call: Call,
  seen: Volume,
  job: JobOf<Kind>,
  more: readonly Put[] = [],
) {
  const key = volumeKey(seen);
  const subject = volumeText(seen);
  await write(context, call, [key], ([record]) => {
    const volume = decodeRecord('volume', record) ?? (seen.isNew === true ? seen : undefined);
    if (volume?.id !== seen.id || volume.epoch !== seen.epoch)
      throw new SkepError(
        'ResourceConflict',
        `the data in volume ${subject} was replaced by another operation: nothing was changed`,
      );
    if (job.kind === 'import' && job.ifNew === true) refuseUnlessNew(volume);

    // Nothing may begin on an empty directory while the real data is on its way.
    const hold = volume.isNew === true ? { hold: { text: holdText(job), since: job.since } } : {};
    const next = { ...withJob(volume, job), ...hold };
    const discards = discardGivenUp(volume, next, job.since);

    const message = clipReason(`requested ${sourceText(job)} on ${job.to}`);
    const line = putEvent(context, call, { type: 'volume.changed', subject, message });
    return { puts: [put(key, next), ...discards, ...more, line], result: undefined };
  });
}

const holdText = (job: JobOf<Kind>): string =>
  job.kind === 'import' ? 'data is being imported' : `backup ${job.backup.id} is being restored`;

const sourceText = (job: JobOf<Kind>): string =>
  job.kind === 'import' ? 'the imported data' : `backup ${job.backup.id} (created ${atText(job.backup.at)})`;

export const setOf = ({ id: volumeId, domain, name, epoch }: Volume, id: string) => ({
  id,
  volumeId,
  domain,
  name,
  epoch,
});

export const importJob: JobKind<'import'> = {
  atOnce: 64,
  run: (job) => activateRestoredCopy(job, job.job.set),
};

export const restoreJob: JobKind<'restore'> = {
  // sshd drops logins when more than ten wait.
  atOnce: 8,
  async run(job) {
    const set = job.job.set ?? (await fetchBackup(job));
    await activateRestoredCopy(job, set);
  },
};

/**
 * Has the cell fetch the backup into a new set, and returns the id of that set. Each try has its own, so the cell of a
 * deposed leader cannot write into the active copy.
 */
async function fetchBackup(job: RunningJob<'restore'>): Promise<string> {
  const { context, signal } = job;
  const [volume] = job.volumes;
  const { to, backup, isForeign } = job.job;
  const repository = await storedRepository(context, isForeign ? 'restore' : 'backup', volume, signal);
  const set = randomName(context.rng);

  try {
    const joined = joinedDirectories(context.replica.state, volume);
    const ask = {
      action: 'fetchBackup',
      set: setOf(volume, set),
      repository,
      backupId: backup.id,
      joined,
    } as const;
    refuseMissing(job, (await askAboutBackups(job, to, ask, completedSchema)).lacks);
    await job.save((one) => ({ ...one, job: one.job?.kind === 'restore' ? { ...one.job, set } : one.job }));
    return set;
  } finally {
    if (isForeign) await forgetKeys(job, volume);
  }
}

/** Throws when the new data lacks a `VOLUME` that the old data holds, unless the operator has allowed that. */
function refuseMissing({ job }: Running, lacks: readonly string[] = []): void {
  if (lacks.length === 0 || job.allowMissing === true) return;
  throw new SkepError(
    'InvalidStateTransition',
    `${sourceText(job)} contains no data for the image's VOLUME path ${clipReason(lacks.join(', '))}, so that directory would be empty. The volume was not changed`,
    { hint: `to continue anyway, rerun 'skep volume ${job.kind}' with --allow-missing` },
  );
}

/** Deletes the keys of a foreign repository. A server that no longer leads leaves them for the next one. */
async function forgetKeys({ context, call }: RunningJob<'restore'>, volume: Volume): Promise<void> {
  if (call.signal.aborted) return;
  await write(context, call, [], () => ({
    deletes: [backupKeysKey('restore', volume)],
    result: undefined,
  })).catch((error: unknown) => context.log.warn('volume.keys_not_deleted', { reason: messageOf(error) }));
}

/** Stops the users of the volume, has the cell complete the new set, and makes that the active copy. */
async function activateRestoredCopy(running: Running, set: string): Promise<void> {
  const { context, job } = running;
  // Only the records of instances know these, so they are read before the instances stop.
  const joined = joinedDirectories(context.replica.state, running.volumes[0]);
  await takeLease(running, { text: holdText(job) });

  const [volume] = running.volumes;
  const ask = {
    action: 'completeSet',
    set: setOf(volume, set),
    joined,
    mustBeWhole: job.allowMissing !== true,
  } as const;
  const completed = await askAboutBackups(running, job.to, ask, completedSchema);
  refuseMissing(running, completed.lacks);

  const at = context.clock.now();
  const after = switchData(volume, { id: set, cellId: job.to }, at);
  const text = `${sourceText(job)} is now active on ${job.to}${oldCopyText(volume, after)}${warningsText(volume, completed)}`;
  await running.finish((stored) => switchToRestored(stored, job, set, at), text, 'volume.restored');
}

/** The record with the restored or imported set as its active copy. */
function switchToRestored(volume: Volume, job: JobOf<Kind>, set: string, at: number): Volume {
  if (job.kind === 'import' && job.ifNew === true) refuseUnlessNew(volume);
  const backup = job.kind === 'restore' ? job.backup : undefined;
  const hadData = volume.isNew !== true;

  // Nobody knows how old an archive is.
  const madeAt = backup?.at ?? (hadData ? 0 : at);
  const restored = { at, epoch: volume.epoch + 1, backup, aside: hadData ? volume.data : undefined };
  return {
    ...switchData(volume, { id: set, cellId: job.to, at: madeAt, hostnames: backup?.hostnames }, at),
    restored,
  };
}

function oldCopyText(before: Volume, after: Volume): string {
  const old = after.sets.find(({ id }) => id === before.data);
  return old ? `; the previous data is retained on ${old.cellId} as ${setName(after, old)}` : '';
}

function warningsText(volume: Volume, { lacks = [], owners }: z.infer<typeof completedSchema>): string {
  const missing =
    lacks.length === 0
      ? ''
      : `. Warning: it contains no data for the image's VOLUME path ${clipReason(lacks.join(', '))}, so that directory will be empty. To roll back: skep volume use ${volumeText(volume)}`;
  return owners === undefined ? missing : `${missing}. Warning: ${owners}`;
}
