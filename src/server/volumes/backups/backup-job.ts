/** The leader's part of a backup: it asks the home, notes the result, and has the repository tidied. */

import { z } from 'zod';
import { type BackupPart, LostStream, type Made, madeSchema } from '../../../api/volumes/backup-asks.ts';
import { sizeText } from '../../../api/volumes/volume-text.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import type { Volume } from '../../../model/volume.ts';
import { type BackupSettings, backupSchema, type VolumeBackup } from '../../../model/volume-backup.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { clipReason } from '../../../model/workload.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { containersMounting, mountersOf, usersOf } from '../../../store/core/volumes.ts';
import { pauseLimitOf, withClusterTarget } from '../../backups/core/coverage.ts';
import { dueGroup } from '../../backups/core/run.ts';
import { ensureRepository } from '../../backups/target.ts';
import { sidecarService } from '../../lookup.ts';
import type { JobKind } from '../jobs.ts';
import type { RunningJob } from '../running-job.ts';
import { requireOwnership, sparedBackups } from './ownership.ts';
import { askAboutBackups, homeWithData, storedRepository, writersOf } from './repository.ts';
import { backupDueAt } from './schedule.ts';

const verifyEveryMs = 7 * 86_400_000;
const verifiedPercent = 10;
const restartDeadlineMs = 120_000;

export const backupJob: JobKind<'backup'> = {
  atOnce: 4,
  due(state, volume) {
    const group = dueGroup(state, volume);
    if (group !== undefined)
      return { at: group.run.since, job: { kind: 'backup', run: group.run.id }, volumes: group.volumes };
    const at = backupDueAt(volume);
    return at === undefined ? undefined : { at, job: { kind: 'backup' } };
  },
  note(state, volume, now) {
    const next = withClusterTarget(state, volume, now);
    return next === volume ? undefined : { volume: next };
  },
  run,
  failed(volume, error) {
    const { job, backup } = volume;
    // What fails after the backup was made does not take it away.
    if (job?.kind !== 'backup' || job.run === undefined || backup?.inRun?.id === job.run) return volume;
    return noting(volume, { inRun: { id: job.run, failure: clipReason(messageOf(error)) } });
  },
};

const noting = (volume: Volume, change: Partial<VolumeBackup>): Volume => ({
  ...volume,
  backup: volume.backup && { ...volume.backup, ...change },
});

/** The LRP in which the commands run, and the sidecar if `runIn` names one. Throws when that is not clear. */
export function commandsLrp(
  state: ClusterState,
  volume: Volume,
  { runIn }: BackupSettings,
): { readonly service: string | undefined; readonly sidecar?: string } {
  const named = runIn === undefined || state.desired.has(runIn) ? undefined : sidecarService(state, runIn);
  const owner = named && state.desired.get(named.service)?.value;
  if (named && owner && containersMounting(owner, volume).some(({ sidecar }) => sidecar === named.sidecar))
    return named;
  const users = usersOf(state, volume).filter(({ kind }) => kind === 'lrp');
  const names = users.filter(({ guid, readOnly }) => (runIn === undefined ? !readOnly : guid === runIn));
  if (names.length === 1 || (names.length === 0 && runIn === undefined)) return { service: names[0]?.guid };
  const message =
    runIn === undefined ? 'multiple services write to the volume' : `${runIn} does not mount the volume`;
  throw new SkepError('InvalidRequest', `${message}, so Skep cannot tell where to run the backup commands`, {
    field: 'runIn',
    hint: `specify one of ${users.map(({ guid }) => guid).join(', ') || 'its services'}: skep volume backup ${volumeText(volume)} --in SERVICE`,
  });
}

function runningInstances(state: ClusterState, volume: Volume) {
  return mountersOf(state, volume).flatMap(({ guid, cellId, instance }) => {
    const actual =
      instance && state.actual.get(guid as ProcessGuid)?.get(instance.index)?.[instance.slot]?.value;
    const lrp = actual?.state === 'RUNNING' && cellId === volume.home ? lrpOf(state, actual) : undefined;
    return lrp && instance ? [{ lrp, instanceGuid: instance.guid }] : [];
  });
}

/**
 * Finds the writers of a volume, and the instance for the commands of its backup. It looks at what runs, because
 * during an update an instance may still have the old definition, and that one wrote the data.
 */
function whoRuns(state: ClusterState, volume: Volume, settings: BackupSettings) {
  const running = runningInstances(state, volume);
  const writers = writersOf(
    state,
    volume,
    running.map(({ lrp }) => lrp),
  );
  const { before, after } = settings;
  if (!before && !after) return { writers, note: '' };
  const named = commandsLrp(state, volume, settings);
  const { instanceGuid, lrp } = running.find((one) => one.lrp.guid === named.service) ?? {};
  if (instanceGuid === undefined || lrp === undefined)
    return { writers, note: '; no instance was running, so the backup commands were skipped' };
  const sidecar = named.sidecar ?? containersMounting(lrp, volume)[0]?.sidecar;
  return { writers, commands: { instanceGuid, sidecar, before, after }, note: '' };
}

/** Runs the work, and once more if the agent of the home restarts in the middle. */
async function overRestart<T>(
  { context, signal }: RunningJob<'backup'>,
  home: CellId,
  work: () => Promise<T>,
): Promise<T> {
  const { dispatcher, clock } = context;
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof LostStream)) throw error;
    const giveUpAt = clock.monotonic() + restartDeadlineMs;
    do {
      await clock.sleep(1_000, signal);
      if (clock.monotonic() > giveUpAt) throw error;
    } while (!dispatcher.isConnected(home));
    return await work();
  }
}

type Job = RunningJob<'backup'>;

interface Part {
  readonly volume: Volume;
  readonly settings: VolumeBackup;
  readonly ask: BackupPart;
  /** What the event adds. */
  readonly note: string;
}

async function partOf({ context, signal }: Job, volume: Volume): Promise<Part> {
  const { backup: settings, id, data, epoch } = volume;
  if (settings === undefined) throw new SkepError('InvalidRequest', 'it has no backup target');
  const repository = await storedRepository(context, 'backup', volume, signal);
  const isOfCluster = settings.ofCluster !== undefined;
  if (isOfCluster && settings.isNew === true) await ensureRepository(context, repository, signal);
  const { note, ...who } = whoRuns(context.replica.state, volume, settings);
  // The rule of retention counts the backups of one name, so they keep theirs after a rename.
  const { domain, name } = volume.backedUpAs ?? volume;
  const mayCreate = settings.isNew === true && !isOfCluster;
  return {
    volume,
    settings,
    note,
    ask: {
      volume: { id, data, domain, name, epoch },
      repository,
      hostnames: volume.hostnames,
      ...who,
      mayCreate,
    },
  };
}

async function backUp(job: Job, home: CellId, parts: readonly Part[]): Promise<Made[]> {
  const pauseLimitMs = pauseLimitOf(job.context.replica.state.clusterBackup?.value, job.volumes);
  const [first, second] = parts;
  // An older cell knows only this ask.
  if (first !== undefined && second === undefined)
    return [await askAboutBackups(job, home, { action: 'backUp', ...first.ask, pauseLimitMs }, madeSchema)];
  const ask = { action: 'backUpTogether', parts: parts.map((one) => one.ask), pauseLimitMs } as const;
  return await askAboutBackups(job, home, ask, z.array(madeSchema).length(parts.length));
}

const isVerificationDue = ({ verifiedAt }: VolumeBackup, now: number): boolean =>
  verifiedAt === undefined || now - verifiedAt >= verifyEveryMs;

/** Backs up the volumes of the job, records their backups, and then removes old ones. */
async function run(job: Job): Promise<void> {
  const { context } = job;
  const home = homeWithData(context.replica.state, job.volumes[0]);
  await requireOwnership(job);

  const parts: Part[] = [];
  for (const volume of job.volumes) parts.push(await partOf(job, volume));
  const answers = await overRestart(job, home, () => backUp(job, home, parts));
  const made = parts.flatMap((part, place) => (answers[place] ? { ...part, ...answers[place] } : []));

  const now = context.clock.now();
  await recordBackups(job, home, made, now);

  const ends = [];
  for (const one of made) ends.push({ name: one.volume.name, ...(await tidy(job, home, one, now)) });
  const failures = ends.flatMap(({ failure }) => failure ?? []);
  if (failures.length > 0) throw new SkepError('Unavailable', failures.join('; '));

  const texts = ends.map(({ name, text }) => (ends.length > 1 ? `${name}: ${text}` : text));
  await job.finish((one) => one, texts.join('. '), 'volume.backup');
}

/** Stores each new backup as the last one of its volume. */
function recordBackups(job: Job, home: CellId, made: readonly (Part & Made)[], now: number): Promise<void> {
  const { run: runId } = job.job;
  return job.save((volume) => {
    const one = made.find((part) => part.volume.id === volume.id);
    if (one === undefined) return volume;
    return noting(volume, {
      last: one.backup,
      isNew: undefined,
      localTo: one.isLocal ? home : undefined,
      // So a verification that fails is followed by one that reads everything.
      ...(isVerificationDue(one.settings, now) && { verifiedAt: undefined }),
      ...(runId !== undefined && { forCluster: backupSchema.parse(one.backup), inRun: { id: runId } }),
    });
  });
}

/** Removes old backups of one volume, and verifies its repository if that is due. Returns how its backup has ended. */
async function tidy(job: Job, home: CellId, made: Part & Made, now: number) {
  const { volume, settings, ask, backup, afterFailure } = made;
  const percent = settings.verifiedAt === undefined ? 100 : verifiedPercent;
  const verifyPercent = isVerificationDue(settings, now) ? percent : undefined;

  let note = '';
  let tidyFailure: string | undefined;
  try {
    const spared = await sparedBackups(job, volume);
    if (spared === undefined)
      note = "; old backups were kept because the cluster's backup target is not responding";
    else {
      const { repository } = ask;
      const order = { volume: ask.volume, repository, keep: settings.keep, verifyPercent, spared };
      await askAboutBackups(job, home, { action: 'tidyBackups', ...order }, z.unknown());
      if (verifyPercent !== undefined) {
        await job.save((one) => (one.id === volume.id ? noting(one, { verifiedAt: now }) : one));
        note = `; verified ${verifyPercent}% of the repository`;
      }
    }
  } catch (error) {
    tidyFailure = `${verifyPercent ? 'verification' : 'removing old backups'} failed: ${messageOf(error)}`;
  }

  const failure = [tidyFailure, afterFailure].filter(Boolean).join(', and ');
  const pause = backup.pauseMs === 0 ? 'no pause' : `a pause of ${(backup.pauseMs / 1_000).toFixed(1)} s`;
  return {
    failure: failure === '' ? undefined : `backup ${backup.id} was created, but ${failure}`,
    text: `created backup ${backup.id} of ${sizeText(backup.bytes)} (${sizeText(backup.addedBytes)} new) with ${pause}${note}${made.note}`,
  };
}
