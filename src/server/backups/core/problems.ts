/** Reports cluster backup problems, and what would be lost if all hosts failed. */

import { remediesFor } from '../../../api/backups/damage.ts';
import { type Check, check } from '../../../api/status/doctor-shapes.ts';
import { type FoundProblem, problem } from '../../../api/status/problem.ts';
import { advice, lookAt } from '../../../base/core/advice.ts';
import { plural, someOf } from '../../../base/core/text.ts';
import { calmSpan } from '../../../base/core/words.ts';
import { imagesPath, isFailure, storePath } from '../../../model/backup-manifest.ts';
import type { ClusterBackup } from '../../../model/cluster-backup.ts';
import { currentFaults } from '../../../model/cluster-backup.ts';
import { faultsAffecting, partOfVolume } from '../../../model/restorable.ts';
import { isFuture } from '../../../model/stored-time.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { lostBindMounts } from './bind-mounts.ts';
import { gapOfVolume, isEmpty, realVolumes } from './coverage.ts';
import { recentlyFull } from './full-target.ts';
import { dueRun } from './run.ts';

const hour = 3_600_000;
/** A running backup gets more time, because it may be large. */
const lateMs = { waiting: hour, begun: 6 * hour };
const again = advice({ text: 'fix the cause, then run', command: ['backup', 'now'] });

export function clusterBackupProblems(state: ClusterState, now: number): FoundProblem[] {
  const backup = state.clusterBackup?.value;
  if (backup === undefined) return [];
  if (backup.foreignSince !== undefined) return [foreignProblem(backup)];
  return [failedProblem, damagedProblem, incompleteProblem, fullProblem, lateProblem, localProblem].flatMap(
    (find) => find(backup, now) ?? [],
  );
}

const foreignProblem = ({ target, foreignSince }: ClusterBackup): FoundProblem =>
  problem('backup.foreign', {
    since: foreignSince,
    short: 'another cluster owns the backup target',
    text: `another cluster has taken over ${target}, probably during a restore. This cluster no longer creates or removes backups`,
    ...advice(
      { text: "if that cluster has replaced this one, power off this cluster's hosts" },
      { text: "run 'skep backup to TARGET' with another target, or with --take-over to reclaim this one" },
    ),
  });

function failedProblem({ ended }: ClusterBackup): FoundProblem | undefined {
  if (ended?.failure === undefined) return undefined;
  const text = `the last cluster backup failed: ${ended.failure}`;
  return problem('backup.failed', {
    since: ended.since,
    short: 'cluster backup failed',
    text,
    ...again,
  });
}

function damagedProblem(backup: ClusterBackup): FoundProblem | undefined {
  const faults = currentFaults(backup);
  if (faults.length === 0) return undefined;
  const [remedy] = remediesFor(backup);
  // A check can also fail without finding damage, for example if a host does not respond.
  const isConfirmed = backup.last !== undefined && faultsAffecting(backup.faults, backup.last).length > 0;
  return problem('backup.damaged', {
    since: backup.checked?.at,
    short: isConfirmed ? 'cluster backup is damaged' : 'cluster backup check failed',
    text: `the latest backup ${isConfirmed ? 'cannot be fully restored' : 'could not be verified'}: ${someOf(faults, 3, ';')}`,
    ...(remedy === undefined ? again : advice({ text: remedy })),
  });
}

function incompleteProblem({ last }: ClusterBackup): FoundProblem | undefined {
  const texts = last?.gaps.filter(isFailure).map(({ text }) => text) ?? [];
  if (texts.length === 0) return undefined;
  const text = `the latest cluster backup is incomplete: ${someOf(texts, 3, ';')}`;
  return problem('backup.incomplete', { short: 'cluster backup is incomplete', text, ...again });
}

function fullProblem(backup: ClusterBackup, now: number): FoundProblem | undefined {
  const full = recentlyFull(backup, now);
  if (full === undefined) return undefined;
  return problem('backup.full', {
    since: full.at,
    short: 'the backup target was full',
    text: `${backup.target} was full, so Skep deleted backups of ${someOf(full.bindMounts, 3)} to make room for the volumes`,
    ...advice({
      text: "give the target more space, or leave out a directory with 'skep backup to TARGET --exclude PATH'",
    }),
  });
}

/** Cached, because the status is polled every second and a time zone calculation takes a millisecond. */
const dueTimes = new WeakMap<ClusterBackup, number | undefined>();

function lateProblem(backup: ClusterBackup, now: number): FoundProblem | undefined {
  const { run, last } = backup;
  if (!dueTimes.has(backup)) dueTimes.set(backup, run?.since ?? dueRun(backup, now)?.at);
  const dueAt = dueTimes.get(backup);
  if (dueAt === undefined || now - dueAt < lateMs[run === undefined ? 'waiting' : 'begun']) return undefined;
  const before =
    last === undefined ? 'no backup exists yet' : `the latest backup is ${calmSpan(now - last.at)} old`;
  return problem('backup.late', {
    since: dueAt,
    short: 'cluster backup is overdue',
    text: `the cluster backup is ${calmSpan(now - dueAt)} overdue, and ${before}`,
    ...lookAt('backup', 'show'),
  });
}

function localProblem({ localTo, target }: ClusterBackup): FoundProblem | undefined {
  if (localTo === undefined) return undefined;
  return problem('backup.local', {
    short: 'cluster backups are stored locally',
    text: `cluster backups are stored in ${target} on cluster host ${localTo}: if that host is lost, the backups are lost too`,
    ...advice({ text: "run 'skep backup to TARGET' to store backups on another machine" }),
  });
}

/** Formats a duration as "up to …", rounding up. */
function upTo(ms: number): string {
  const minutes = Math.max(1, Math.ceil(ms / 60_000));
  if (minutes < 120) return `up to ${minutes} min`;
  return minutes <= 48 * 60
    ? `up to ${Math.ceil(minutes / 60)} h`
    : `up to ${Math.ceil(minutes / 1_440)} days`;
}

const withoutBackup = (volumes: readonly Volume[]): string[] =>
  volumes.length === 0
    ? []
    : [`${someOf(volumes.map(volumeText), 3)} ${volumes.length === 1 ? 'has' : 'have'} no backup`];

const hasLocalTarget = ({ backup }: Volume): boolean => backup?.localTo !== undefined;

/** The repository may have older backups of a volume that the latest cluster backup does not include. */
function describeMissing(volumes: readonly Volume[], broken: ReadonlySet<string>, lastAt: number): string[] {
  const {
    disabled,
    damaged,
    pending,
    local = [],
    added = [],
  } = Object.groupBy(volumes, (volume) => {
    if (volume.noBackup === true) return 'disabled';
    if (broken.has(partOfVolume(volume))) return 'damaged';
    if (hasLocalTarget(volume)) return 'local';
    return volume.createdAt > lastAt && volume.backup?.last === undefined ? 'added' : 'pending';
  });
  const names = (some: readonly Volume[]) => someOf(some.map(volumeText), 3);
  return [
    ...withoutBackup(added),
    ...withoutBackup(local).map((text) => `${text} on another machine`),
    ...(damaged ? [`the backup is damaged for ${names(damaged)}`] : []),
    ...(pending ? [`not in the latest cluster backup: ${names(pending)}`] : []),
    ...(disabled ? [`backups are disabled for ${names(disabled)}`] : []),
  ];
}

const lostBindMountsText = (paths: readonly string[], { bindMounts }: ClusterBackup): string =>
  `everything in ${someOf(paths, 3)} (${bindMounts ? 'not in the latest cluster backup' : 'to include bind mounts: skep backup to TARGET'})`;

interface Loss {
  readonly text: string;
  /** Some data would be lost entirely, and the user has not opted out of backing it up. */
  readonly isOpen: boolean;
}

/** Describes how much data would be lost if all hosts failed, and which volumes have no backup. */
export function lossOf(state: ClusterState, now: number): Loss {
  const withData = realVolumes(state).filter((one) => one.driver === undefined && !isEmpty(one));
  const backup = state.clusterBackup?.value;
  if (backup?.last === undefined || (backup.localTo ?? backup.foreignSince) !== undefined)
    return lossWithoutCluster(state, withData, now);
  const { last, faults } = backup;
  const broken = new Set(faultsAffecting(faults, last).map(({ part }) => part));
  if (broken.has(storePath))
    return { text: 'possibly everything, because the backup of the cluster state is damaged', isOpen: true };

  const isIncluded = (volume: Volume): boolean =>
    last.parts?.includes(partOfVolume(volume)) ??
    (volume.createdAt <= last.at && volume.backup?.forCluster !== undefined);
  const missing = withData.filter(
    (volume) =>
      volume.noBackup === true ||
      hasLocalTarget(volume) ||
      !isIncluded(volume) ||
      broken.has(partOfVolume(volume)),
  );
  const lost = lostBindMounts(state, backup);
  const others = last.gaps.flatMap(({ kind, name }) =>
    kind === 'off' || kind === 'volume' || lost.includes(name) ? [] : name,
  );
  const kept = withData.length - missing.length;
  const parts = [
    `${isFuture(last.at, now) ? 'an unknown period' : upTo(now - last.oldestAt)} of changes to the cluster state${kept === 0 ? '' : ` and ${plural(kept, 'volume')}`}`,
    ...describeMissing(missing, broken, last.at),
    ...(lost.length === 0 ? [] : [lostBindMountsText(lost, backup)]),
    ...([...broken].some((part) => part.startsWith('directories/'))
      ? ['the backup of a bind mount is damaged']
      : []),
    ...(broken.has(imagesPath) ? ['the image backups are damaged'] : []),
    ...(others.length === 0 ? [] : [`not backed up: ${someOf(others, 3)}`]),
  ];
  return {
    text: parts.join('; '),
    isOpen: broken.size + lost.length > 0 || missing.some((one) => gapOfVolume(one) === undefined),
  };
}

function lossWithoutCluster(state: ClusterState, volumes: readonly Volume[], now: number): Loss {
  const madeAt = ({ backup }: Volume) => (backup?.localTo === undefined ? backup?.last?.at : undefined);
  const where = volumes.some(hasLocalTarget) ? ' on another machine' : '';
  const times = volumes.flatMap((one) => madeAt(one) ?? []);
  const parts = [
    `all services and secrets (${whyNoBackup(state.clusterBackup?.value)})`,
    ...(times.length === 0
      ? []
      : [`${upTo(now - Math.min(...times))} of changes to ${plural(times.length, 'volume')}`]),
    ...withoutBackup(volumes.filter((one) => madeAt(one) === undefined)).map((text) => text + where),
  ];
  return { text: parts.join('; '), isOpen: true };
}

function whyNoBackup(backup: ClusterBackup | undefined): string {
  if (backup === undefined) return 'to set up backups: skep backup to TARGET';
  if (backup.foreignSince !== undefined) return 'another cluster owns the backup target';
  return backup.localTo === undefined
    ? 'the target has no backups yet'
    : `their backups are stored on ${backup.localTo}`;
}

/** Whether the cluster has data to lose. Drill clusters and empty clusters do not. */
export function hasSomethingToLose({
  clusterBackup,
  desired,
  volumes,
  schedules,
  recovery,
}: ClusterState): boolean {
  if (recovery?.value.drillOf !== undefined) return false;
  return clusterBackup !== undefined || desired.size + volumes.all.size + schedules.size > 0;
}

export function lossChecks(state: ClusterState, now: number): Check[] {
  if (!hasSomethingToLose(state)) return [];
  const { text, isOpen } = lossOf(state, now);
  const value = `if all hosts failed, you would lose ${text}`;
  return [
    isOpen
      ? check('backups.cluster', 'warn', value, lossRemedy(state))
      : check('backups.cluster', 'ok', value),
  ];
}

function lossRemedy(state: ClusterState): string {
  const backup = state.clusterBackup?.value;
  if (backup === undefined || (backup.localTo ?? backup.foreignSince) !== undefined)
    return 'skep backup to TARGET';

  if (backup.bindMounts === undefined && lostBindMounts(state, backup).length > 0)
    return 'skep backup to TARGET';

  const local = realVolumes(state).find(hasLocalTarget);
  return local === undefined
    ? 'skep backup now'
    : `skep volume backup-config ${volumeText(local)} --to TARGET`;
}
