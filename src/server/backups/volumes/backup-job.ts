/** The leader's side of a backup: requests it from the volume's home cell, records the result and applies retention. */

import { z } from 'zod';
import { reportsDamage } from '../../../api/backups/damage.ts';
import { type BackupPart, LostStream, type Made, madeSchema } from '../../../api/volumes/backup-asks.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import { someOf } from '../../../base/core/text.ts';
import { splitExclusions } from '../../../model/backup-exclusions.ts';
import { volumePath } from '../../../model/backup-manifest.ts';
import type { ClusterBackup } from '../../../model/cluster-backup.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { isEarlierRelease, previousRelease } from '../../../model/release.ts';
import { isDamaged, partOfVolume } from '../../../model/restorable.ts';
import { latestPast } from '../../../model/stored-time.ts';
import type { Volume } from '../../../model/volume.ts';
import { type BackupSettings, backupSchema, type VolumeBackup } from '../../../model/volume-backup.ts';
import type { JobEnd } from '../../../model/volume-job.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { clipReason } from '../../../model/workload.ts';
import { jobEnded } from '../../../rules/volume-jobs.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { containersMounting, mountersOf, usersOf, volumeOf } from '../../../store/core/volumes.ts';
import { keepFlag } from '../../../wording/volumes/backup-text.ts';
import { sizeText } from '../../../wording/volumes/volume-text.ts';
import type { ApiContext } from '../../context.ts';
import { sidecarService } from '../../lookup.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';
import type { JobKind } from '../../volumes/jobs.ts';
import type { RunningJob } from '../../volumes/running-job.ts';
import { togetherWith } from '../../volumes/targets.ts';
import { withRoom } from '../bind-mounts/make-room.ts';
import { recordMissing } from '../check.ts';
import { hasDefaultRetention, pauseLimitsOf, withClusterTarget } from '../core/coverage.ts';
import { dueGroup } from '../core/run.ts';
import { recordDamage } from '../faults.ts';
import { changeClusterBackup, ensureRepository } from '../target.ts';
import { holdingChecks } from './check-holds.ts';
import { sparedBackups, syncWithTarget } from './ownership.ts';
import { homeWithData, storedRepository, writersOf } from './repository.ts';
import { isUnconfirmed } from './restored-settings.ts';
import { sealSettings } from './saved-settings.ts';
import { backupDueAt, scheduledGroup } from './schedule.ts';

const verifyEveryMs = 7 * 86_400_000;
const verifiedPercent = 10;
const restartDeadlineMs = 120_000;

export const backupJob: JobKind<'backup'> = {
  atOnce: 4,
  due(state, volume, now) {
    const group = dueGroup(state, volume);
    if (group !== undefined)
      return {
        at: Math.min(now, group.run.since),
        job: { kind: 'backup', run: group.run.id },
        volumes: group.volumes,
      };
    const at = backupDueAt(volume, now);
    return at === undefined
      ? undefined
      : { at, job: { kind: 'backup' }, volumes: scheduledGroup(state, volume, now) };
  },
  note(state, volume, now) {
    const next = withClusterTarget(state, volume, now);
    return next === volume ? undefined : { volume: next };
  },
  run,
  failed: withRunFailure,
};

function withRunFailure(volume: Volume, error: unknown): Volume {
  const { job, backup } = volume;
  // A failure after the backup was created does not invalidate it.
  if (job?.kind !== 'backup' || job.run === undefined || backup?.inRun?.id === job.run) return volume;
  return noting(volume, { inRun: { id: job.run, failure: clipReason(messageOf(error)) } });
}

const noting = (volume: Volume, change: Partial<VolumeBackup>): Volume => ({
  ...volume,
  backup: volume.backup && { ...volume.backup, ...change },
});

/**
 * Returns the LRP that runs the backup commands, and the sidecar if `runIn` names one. Throws if the LRP cannot be
 * determined.
 */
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
    hint: `specify one of ${users.map(({ guid }) => guid).join(', ') || 'its services'}: skep volume backup-config ${volumeText(volume)} --in SERVICE`,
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
 * Finds a volume's writers and the instance that runs its backup commands. Uses running instances, because during an
 * update the data may have been written by the old definition.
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
  const { instanceGuid, lrp } = running.find((instance) => instance.lrp.guid === named.service) ?? {};
  if (instanceGuid === undefined || lrp === undefined)
    return { writers, note: '; no instance was running, so the backup commands were skipped' };
  const sidecar = named.sidecar ?? containersMounting(lrp, volume)[0]?.sidecar;
  return { writers, commands: { instanceGuid, sidecar, before, after }, note: '' };
}

/** Runs `work`, retrying once if the home cell's agent restarts partway through. */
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
  /** The percentage of the repository to verify afterwards, or undefined to skip verification. */
  readonly verifyPercent: number | undefined;
  /** Text appended to the event message. */
  readonly note: string;
}

const hasDamage = ({ replica }: ApiContext, volume: Volume): boolean =>
  isDamaged(replica.state.clusterBackup?.value.faults, partOfVolume(volume));

function percentToVerify(context: ApiContext, volume: Volume): number | undefined {
  const [verifiedAt, now] = [volume.backup?.verifiedAt, context.clock.now()];
  if (verifiedAt === undefined || hasDamage(context, volume)) return 100;
  return now - latestPast(now, verifiedAt) >= verifyEveryMs ? verifiedPercent : undefined;
}

async function partOf({ context, signal }: Job, volume: Volume, group: string | undefined): Promise<Part> {
  const { backup: settings, id, data, epoch } = volume;
  if (settings === undefined) throw new SkepError('InvalidRequest', 'it has no backup target');
  const repository = await storedRepository(context, 'backup', volume, signal);
  const isOfCluster = settings.ofCluster !== undefined;

  // The user may have moved a damaged repository away.
  const mayBeMissing = settings.isNew === true || hasDamage(context, volume);
  if (isOfCluster && mayBeMissing) await ensureRepository(context, repository, signal);
  const { note, ...who } = whoRuns(context.replica.state, volume, settings);

  // Retention groups backups by name, so they keep the original name after a rename.
  const { domain, name } = volume.backedUpAs ?? volume;
  const mayCreate = mayBeMissing && !isOfCluster;
  return {
    volume,
    settings,
    note,
    verifyPercent: percentToVerify(context, volume),
    ask: {
      group,
      exclude: splitExclusions(settings.exclude).applied,
      settings: await sealSettings(context, volume, signal),
      volume: { id, data, domain, name, epoch },
      repository,
      hostnames: volume.hostnames,
      ...who,
      mayCreate,
    },
  };
}

async function backUp(job: Job, home: CellId, parts: readonly Part[]): Promise<Made[]> {
  const limits = pauseLimitsOf(
    job.context.replica.state.clusterBackup?.value,
    parts.map(({ volume }) => volume),
  );
  const [first, second] = parts;

  return await holdingChecks(job, async (asker) => {
    if (first !== undefined && second === undefined)
      return [await askAboutBackups(asker, home, { action: 'backUp', ...first.ask, ...limits }, madeSchema)];
    const ask = { action: 'backUpTogether', parts: parts.map((part) => part.ask), ...limits } as const;
    return await askAboutBackups(asker, home, ask, z.array(madeSchema).length(parts.length));
  });
}

function exclusionWarnings({ volume, settings }: Part): string[] {
  const { ignored } = splitExclusions(settings.exclude);
  if (ignored === undefined) return [];
  return [
    `ignored exclusions from an older release that could match the wrong files: ${someOf(ignored, 3)}. To apply them, set all exclusions again: skep volume backup-config ${volumeText(volume)} --exclude PATH`,
  ];
}

async function backUpInOnePause(job: Job, home: CellId, volumes: Job['volumes']): Promise<(Part & Made)[]> {
  const { context, call, signal } = job;
  await syncWithTarget({ context, call, signal, volumes });

  return await overRestart(job, home, async () => {
    const group = volumes.length > 1 ? randomName(context.rng) : undefined;
    const parts: Part[] = [];
    for (const volume of volumes)
      parts.push(await partOf(job, volumeOf(context.replica.state, volume) ?? volume, group));
    const answers = await backUp(job, home, parts);

    return parts.flatMap((part, place) => {
      const made = answers[place];
      return made
        ? { ...part, ...made, warnings: [...(made.warnings ?? []), ...exclusionWarnings(part)] }
        : [];
    });
  });
}

/** The smaller backups to try if these volumes cannot be backed up in one pause. */
function fallbacksOf({ context, job }: Job, volumes: Job['volumes']): Job['volumes'][] {
  const keyOf = (volume: Volume) =>
    togetherWith(context.replica.state, volume)
      .map(({ id }) => id)
      .sort()[0];
  const sets = [...Map.groupBy(volumes, keyOf).values()] as [Volume, ...Volume[]][];
  if (sets.length > 1) return sets;

  const hasSeveralTargets =
    volumes.length > 1 && volumes.some(({ backup }) => backup?.ofCluster === undefined);
  return hasSeveralTargets && job.run === undefined ? volumes.map((volume) => [volume]) : [];
}

/** A long common pause or one broken target must not leave every volume without a backup. Failures go into `ends`. */
async function backUpOrSplit(
  job: Job,
  home: CellId,
  volumes: Job['volumes'],
  ends: Map<string, End>,
): Promise<(Part & Made)[]> {
  try {
    const parts = volumes.flatMap(({ id, backup }) =>
      backup?.ofCluster === undefined ? [] : volumePath(id),
    );
    const call = { ...job.call, signal: job.signal };
    return await withRoom(job.context, call, parts, () => backUpInOnePause(job, home, volumes));
  } catch (error) {
    const fallbacks = fallbacksOf(job, volumes);
    if (fallbacks.length === 0 || job.signal.aborted) throw error;

    const made: (Part & Made)[] = [];
    for (const set of fallbacks)
      await backUpOrSplit(job, home, set, ends).then(
        (own) => made.push(...own),
        (cause: unknown) => {
          for (const { id } of set) ends.set(id, { outcome: 'failed', text: messageOf(cause) });
        },
      );
    return made;
  }
}

/** Backs up the volumes of the job, records their backups, and then removes old ones. */
async function run(job: Job): Promise<void> {
  const { context, volumes } = job;
  const home = homeWithData(context.replica.state, volumes[0]);
  const ends = new Map<string, End>();

  const made = await backUpOrSplit(job, home, volumes, ends);
  await recordBackups(job, home, made, ends);
  if (job.job.run === undefined) await coverFirstBackups(job, made);

  // A damaged repository does not fail the other volumes in the group.
  for (const part of made) ends.set(part.volume.id, await tidy(job, home, part, made));
  const endOf = ({ id }: Volume) => ends.get(id) as End;
  await job.save(
    (volume) => jobEnded(volume, { ...endOf(volume), at: context.clock.now() }),
    (volume) => ({
      type: endOf(volume).outcome === 'done' ? 'volume.backup' : 'volume.failed',
      message: endOf(volume).text,
    }),
  );
}

type End = Pick<JobEnd, 'outcome' | 'text'>;

/** A restore finds only the repositories that a cluster backup lists, so a volume's first backup starts one. */
async function coverFirstBackups({ context, call }: Job, made: readonly Part[]): Promise<void> {
  const isDue = (backup: ClusterBackup | undefined): boolean =>
    backup?.run === undefined &&
    made.some(
      ({ volume, settings }) =>
        settings.last === undefined && backup?.last?.parts?.includes(partOfVolume(volume)) === false,
    );
  if (!isDue(context.replica.state.clusterBackup?.value)) return;

  const run = { id: randomName(context.rng), since: context.clock.now(), step: 'open' } as const;
  await changeClusterBackup(context, call, (backup) => (isDue(backup) ? { ...backup, run } : backup));
}

/** Records each new backup as its volume's latest. */
function recordBackups(
  job: Job,
  home: CellId,
  made: readonly (Part & Made)[],
  ends: ReadonlyMap<string, End>,
): Promise<void> {
  const { run: runId } = job.job;
  return job.save((volume) => {
    const result = made.find((part) => part.volume.id === volume.id);
    if (result === undefined) return withRunFailure(volume, ends.get(volume.id)?.text);
    return noting(volume, {
      last: result.backup,
      isNew: undefined,
      warnings: result.warnings?.length ? result.warnings.map(clipReason) : undefined,
      localTo: result.isLocal ? home : undefined,
      // Cleared so that a failed verification is followed by a full one.
      ...(result.verifyPercent !== undefined && { verifiedAt: undefined }),
      ...(runId !== undefined && {
        forCluster: backupSchema.parse(result.backup),
        inRun: { id: runId, failure: result.dumpFailure },
      }),
    });
  });
}

/** Verifies the repository if that is due, and removes old backups. Returns a note for the result. */
async function applyRetention(
  job: Job,
  home: CellId,
  { volume, settings, ask, verifyPercent }: Part,
): Promise<string> {
  const { context, call } = job;
  const spared = await sparedBackups(job, volume);
  if (spared === undefined)
    return "; old backups were kept because the cluster's backup target is not responding";

  const { state } = context.replica;
  const isDefault = hasDefaultRetention(state.clusterBackup?.value, settings);
  // An agent of the previous release would ignore the default policy's safeguards.
  const mustWait = isDefault && isEarlierRelease(state.cells.get(home)?.value.version ?? previousRelease);
  const keepsAll = isUnconfirmed(state, settings);
  const order = {
    volume: ask.volume,
    repository: ask.repository,
    keep: keepsAll || mustWait ? { last: 10_000 } : settings.keep,
    safeguardsAt: isDefault ? context.clock.now() : undefined,
    verifyPercent,
    spared,
  };
  await askAboutBackups(job, home, { action: 'tidyBackups', ...order }, z.unknown());
  const kept = keepsAll
    ? `; old backups were kept because the cluster state was restored. Check the volume's backup settings, then confirm them: skep volume backup-config ${volumeText(volume)} --keep ${keepFlag(settings)}`
    : '';
  if (verifyPercent === undefined) return kept;

  if (verifyPercent === 100 && hasDamage(context, volume))
    await recordMissing(context, call, [partOfVolume(volume)]);
  await job.save((stored) =>
    stored.id === volume.id ? noting(stored, { verifiedAt: context.clock.now() }) : stored,
  );
  return `; verified ${verifyPercent}% of the repository${kept}`;
}

/** Applies retention and returns the outcome of one volume's backup. */
async function tidy(job: Job, home: CellId, made: Part & Made, all: readonly Part[]): Promise<End> {
  const { volume, backup, verifyPercent, dumpFailure, afterFailure, warnings = [] } = made;
  const failures = [dumpFailure && `it is partial because ${dumpFailure}`, afterFailure];

  const note = await applyRetention(job, home, made).catch(async (error: unknown) => {
    job.signal.throwIfAborted();
    if (!reportsDamage(error))
      return void failures.push(
        `${verifyPercent ? 'verification' : 'removing old backups'} failed: ${messageOf(error)}`,
      );
    failures.push(`${messageOf(error)}. Repair it with restic, or choose a new backup target`);
    await recordDamage(
      job.context,
      job.call,
      partOfVolume(volume),
      `volume ${volumeText(volume)}: ${messageOf(error)}`,
    );
  });

  const failure = failures.filter(Boolean).join(', and ');
  if (failure !== '') return { outcome: 'failed', text: `backup ${backup.id} was created, but ${failure}` };

  const pause = backup.pauseMs === 0 ? 'no pause' : `a pause of ${(backup.pauseMs / 1_000).toFixed(1)} s`;
  const others = job.volumes.filter(({ id }) => id !== volume.id);
  const apart = others.filter(
    ({ id }) =>
      !all.some((part) => part.volume.id === id && part.ask.group && part.ask.group === made.ask.group),
  );
  const [relation, named] =
    apart.length > 0 ? ['but not at the same moment as', apart] : ['together with', others];
  const together = others.length === 0 ? '' : `, ${relation} ${someOf(named.map(volumeText), 3)}`;
  const text = `created backup ${backup.id} of ${sizeText(backup.bytes)} (${sizeText(backup.addedBytes)} new) with ${pause}${together}${note}${made.note}`;
  return { outcome: 'done', text: [text, ...warnings].join('. Warning: ') };
}
