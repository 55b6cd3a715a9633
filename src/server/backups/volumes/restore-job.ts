/**
 * Restore and import jobs. Both fill a new data set while the service runs, then stop the service and switch to that
 * set.
 */

import { z } from 'zod';
import { atText } from '../../../api/moments.ts';
import { refusePastLimit } from '../../../api/status/cluster-limits.ts';
import type { AskOf } from '../../../api/volumes/backup-asks.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import type { CellId } from '../../../model/ids.ts';
import { isPointId } from '../../../model/restore-point.ts';
import { newVolume, switchData, type Volume } from '../../../model/volume.ts';
import type { Backup } from '../../../model/volume-backup.ts';
import type { JobOf } from '../../../model/volume-job.ts';
import { type VolumeId, volumeText } from '../../../model/volume-use.ts';
import { clipReason } from '../../../model/workload.ts';
import { jobEnded, refuseMoreOldCopies, withJob } from '../../../rules/volume-jobs.ts';
import type { Put } from '../../../store/bbs.ts';
import { backupKeysKey, volumeKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { cellForData } from '../../../store/core/volume-ways.ts';
import { linkedVolumes, volumeOf } from '../../../store/core/volumes.ts';
import { setName } from '../../../wording/volumes/volume-text.ts';
import type { ApiContext, Call } from '../../context.ts';
import { noSuchCell } from '../../lookup.ts';
import { joinedDirectories } from '../../mounts/image-data.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';
import { discardGivenUp } from '../../volumes/change.ts';
import type { JobKind } from '../../volumes/jobs.ts';
import { takeLease } from '../../volumes/lease.ts';
import type { RunningJob } from '../../volumes/running-job.ts';
import { decodeRecord, put, putEvent, write } from '../../write.ts';
import { recordReadFailure } from '../faults.ts';
import { relayCopy } from './relay-copy.ts';
import { refuseDriver, storedRepository } from './repository.ts';

type Kind = 'restore' | 'import';
type Running = RunningJob<'restore'> | RunningJob<'import'>;

/**
 * `lacks`: `VOLUME` directories that were merged into the old data but are missing from the new. `owners`: why file
 * ownership may be wrong.
 */
const completedSchema = z.object({
  lacks: z.array(z.string()).optional(),
  owners: z.string().max(300).optional(),
});

/** Returns the volume's record, or the record that will be created when the job starts. */
export function volumeOrNew({ replica, clock, rng }: ApiContext, id: VolumeId): Volume {
  const volume = volumeOf(replica.state, id) ?? newVolume(id, clock.now(), () => randomName(rng));
  refuseDriver(volume);
  return volume;
}

/**
 * Chooses the cell for new data: the requested cell, else the home, else the best candidate. Throws if that cell cannot
 * store the data.
 */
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
 * Throws if the volume would be separated from one it is mounted with, because their service could then run nowhere.
 * Volumes whose home is down are exempt, so they can be restored one by one.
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

/** Throws if a restore or import would exceed a limit. */
export function refuseLimits(state: ClusterState, volume: Volume): void {
  refusePastLimit('volume', state.volumes.all.size, volumeOf(state, volume) === undefined ? 1 : 0);
  refuseMoreOldCopies(volume);
}

export function refuseUnlessNew(volume: Volume): void {
  if (volume.isNew !== true)
    throw new SkepError('ResourceExists', `volume ${volumeText(volume)} already contains data`);
}

export interface NewData {
  /** The volume as it was when the operator confirmed the operation. */
  readonly seen: Volume;
  readonly job: JobOf<Kind>;
}

/** Assigns the restore or import job to the volumes, creating any missing records. */
export async function beginNewData(
  context: ApiContext,
  call: Call,
  orders: readonly NewData[],
  more: readonly Put[] = [],
) {
  const begin = ({ seen, job }: NewData, stored: Volume | undefined): Put[] => {
    const subject = volumeText(seen);
    const volume = stored ?? (seen.isNew === true ? seen : undefined);
    if (volume?.id !== seen.id || volume.epoch !== seen.epoch)
      throw new SkepError(
        'ResourceConflict',
        `the data in volume ${subject} was replaced by another operation: nothing was changed`,
      );
    if (job.kind === 'import' && job.ifNew === true) refuseUnlessNew(volume);

    // Hold a new volume, so that nothing starts on an empty directory before the data arrives.
    const hold = volume.isNew === true ? { hold: { text: holdText(job), since: job.since } } : {};
    const next = { ...withJob(volume, job), ...hold };
    const message = clipReason(`requested ${sourceText(job)} on ${job.to}`);
    const line = putEvent(context, call, { type: 'volume.changed', subject, message });
    return [put(volumeKey(seen), next), ...discardGivenUp(volume, next, job.since), line];
  };

  await write(
    context,
    call,
    orders.map(({ seen }) => volumeKey(seen)),
    (records) => ({
      puts: [
        ...orders.flatMap((order, place) => begin(order, decodeRecord('volume', records[place]))),
        ...more,
      ],
      result: undefined,
    }),
  );
}

/** Volumes that share a job each have their own source and destination in it. */
const jobOf = (volume: Volume) => volume.job as JobOf<Kind>;

const copyOf = (job: JobOf<Kind>) => (job.kind === 'import' ? job.copy : job.point);

function holdText(job: JobOf<Kind>): string {
  if (job.kind === 'import') return 'data is being imported';
  return `${job.point ? `restore point ${job.point.id}` : `backup ${job.backup?.id}`} is being restored`;
}

function sourceText(job: JobOf<Kind>): string {
  if (job.kind === 'restore' && job.backup)
    return `backup ${job.backup.id} (created ${atText(job.backup.at)})`;

  const copy = copyOf(job);
  if (copy === undefined) return 'the imported data';
  return isPointId(copy.id)
    ? `restore point ${copy.id} (taken ${atText(copy.at)})`
    : `the data of copy ${copy.id}`;
}

export const setOf = ({ id: volumeId, domain, name, epoch }: Volume, id: string) => ({
  id,
  volumeId,
  domain,
  name,
  epoch,
});

export const importJob: JobKind<'import'> = { atOnce: 64, run };

// sshd drops connections when more than ten logins are pending.
export const restoreJob: JobKind<'restore'> = { atOnce: 8, run };

async function run(running: Running): Promise<void> {
  await fetchVolumes(running);
  const { switched, textOf } = await prepareSwitch(running);

  const at = running.context.clock.now();
  await running.save(
    (volume) => jobEnded(switched(volume), { at, outcome: 'done', text: textOf(volume) }),
    (volume) => ({ type: 'volume.restored', message: textOf(volume) }),
  );
}

export async function fetchVolumes(running: Running): Promise<void> {
  try {
    for (const volume of running.volumes) await fetchData(running, volume);
  } finally {
    await forgetKeys(running);
  }
}

/** Each attempt fills its own set, so a cell still working for a former leader cannot write to the active copy. */
async function fetchData(running: Running, volume: Volume): Promise<void> {
  const job = jobOf(volume);
  const set = setOf(volume, randomName(running.context.rng));
  const copy = copyOf(job);

  if (job.kind === 'restore' && job.set !== undefined) return;
  if (copy !== undefined) await relayCopy(running, copy, job.to, set);
  else if (job.kind === 'restore' && job.backup)
    await fetchBackup(running, volume, { ...job, backup: job.backup }, set);
  else return;

  await running.save((stored) =>
    stored.id === volume.id ? { ...stored, job: { ...jobOf(stored), set: set.id } } : stored,
  );
}

async function fetchBackup(
  running: Running,
  volume: Volume,
  job: JobOf<'restore'> & { readonly backup: Backup },
  set: AskOf<'fetchBackup'>['set'],
): Promise<void> {
  const { context, call, signal } = running;
  const { to, backup, isForeign } = job;
  const repository = await storedRepository(context, isForeign ? 'restore' : 'backup', volume, signal);
  const joined = joinedDirectories(context.replica.state, volume);
  const ask = {
    action: 'fetchBackup',
    set,
    repository,
    backupId: backup.id,
    bytes: backup.bytes,
    joined,
  } as const;

  const { lacks } = await askAboutBackups(running, to, ask, completedSchema).catch(async (error: unknown) => {
    await recordReadFailure(context, call, repository, backup.volume, error);
    throw error;
  });
  refuseMissing(job, lacks);
}

/** Throws when the new data lacks a `VOLUME` that the old data holds, unless the operator has allowed that. */
function refuseMissing(job: JobOf<Kind>, lacks: readonly string[] = []): void {
  if (lacks.length === 0 || job.allowMissing === true) return;
  throw new SkepError(
    'InvalidStateTransition',
    `${sourceText(job)} contains no data for the image's VOLUME path ${clipReason(lacks.join(', '))}, so that directory would be empty. The volume was not changed`,
    {
      hint: `to continue anyway, rerun 'skep volume ${job.kind === 'import' && job.copy ? 'restore' : job.kind}' with --allow-missing`,
    },
  );
}

/**
 * Deletes the credentials of a foreign repository. A server that has lost leadership leaves them for the next leader.
 */
async function forgetKeys({ context, call, volumes }: Running): Promise<void> {
  const deletes = volumes.flatMap((volume) =>
    volume.job?.kind === 'restore' && volume.job.isForeign ? backupKeysKey('restore', volume) : [],
  );
  if (call.signal.aborted || deletes.length === 0) return;
  await write(context, call, [], () => ({
    deletes,
    result: undefined,
  })).catch((error: unknown) => context.log.warn('volume.keys_not_deleted', { reason: messageOf(error) }));
}

/** Stops the users of the volumes once, and has the hosts complete the new sets. Returns the change that activates them. */
export async function prepareSwitch(running: Running, beforeStop?: () => Promise<void>) {
  const { context, job: shared } = running;
  // Only instance records list these directories, so read them before the instances stop.
  const joined = running.volumes.map((volume) => joinedDirectories(context.replica.state, volume));
  await beforeStop?.();
  await takeLease(running, { text: holdText(shared) });

  const warnings = new Map<string, string>();
  for (const [place, volume] of running.volumes.entries()) {
    const job = jobOf(volume);
    const ask = {
      action: 'completeSet',
      set: setOf(volume, job.set ?? ''),
      joined: joined[place],
      mustBeWhole: job.allowMissing !== true,
    } as const;
    const completed = await askAboutBackups(running, job.to, ask, completedSchema);
    refuseMissing(job, completed.lacks);
    warnings.set(volume.id, warningsText(volume, completed));
  }

  const at = context.clock.now();
  const switched = (volume: Volume) => switchToRestored(volume, jobOf(volume), jobOf(volume).set ?? '', at);
  const textOf = (volume: Volume) =>
    `${sourceText(jobOf(volume))} is now active on ${jobOf(volume).to}${oldCopyText(volume, switched(volume))}${warnings.get(volume.id)}`;
  return { switched, textOf };
}

/** The record with the restored or imported set as its active copy. */
function switchToRestored(volume: Volume, job: JobOf<Kind>, set: string, at: number): Volume {
  if (job.kind === 'import' && job.ifNew === true) refuseUnlessNew(volume);
  const backup = job.kind === 'restore' ? job.backup : undefined;
  const hadData = volume.isNew !== true;

  // The age of an archive is unknown.
  const source = copyOf(job) ?? backup;
  const madeAt = source?.at ?? (hadData ? 0 : at);
  const restored = { at, epoch: volume.epoch + 1, backup, aside: hadData ? volume.data : undefined };
  return {
    ...switchData(volume, { id: set, cellId: job.to, at: madeAt, hostnames: source?.hostnames }, at),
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
