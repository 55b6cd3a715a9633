/** Detects volume problems and suggests fixes. */

import { type Draft, type FoundProblem, problem, withFewLines } from '../../api/status/problem.ts';
import type { ProblemCode } from '../../api/status/problem-codes.ts';
import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { advice, type Way } from '../../base/core/advice.ts';
import { formatMb, someOf } from '../../base/core/text.ts';
import { calmSpan } from '../../base/core/words.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import { type Volume, wasActive } from '../../model/volume.ts';
import { isFull } from '../../model/volume-disk.ts';
import { volumeText } from '../../model/volume-use.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import { isEngineDown } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { waysWithoutHome } from '../../store/core/volume-ways.ts';
import { usersOf, volumeOf } from '../../store/core/volumes.ts';
import { backupProblems, hasFailedBackup } from '../../wording/volumes/backup-text.ts';
import { setName } from '../../wording/volumes/volume-text.ts';
import { restoredSettingsProblems } from '../backups/volumes/restored-settings.ts';
import { backupDueAt } from '../backups/volumes/schedule.ts';
import { blockedProblems, fallbackProblems, mirrorProblems } from '../failover/mirror/problems.ts';
import {
  earlierData,
  type Found,
  formerMirrorText,
  foundLabel,
  foundSets,
  laterSet,
} from '../mounts/found.ts';
import { outsideProblems } from '../mounts/image-data.ts';
import { changedByUpdate } from '../mounts/undo-plan.ts';
import { fencedProblems, homeDownProblem, unprotectedProblems } from './failover-problems.ts';
import { separationProblems } from './group-membership.ts';
import { handoverProblems } from './handover-problems.ts';
import { laterStateProblem } from './later-state.ts';
import { laterWriterProblems } from './later-writers.ts';
import { lostWriteProblems } from './lost-writes.ts';
import { exposedProblems, outsideWriterProblems } from './outside-writers.ts';
import { prunedProblems } from './pools.ts';
import { retainedCopyProblems } from './retained-problems.ts';
import { standbyProblems } from './standby.ts';

export const waysNow = (state: ClusterState, volume: Volume, now: Millis): Way[] =>
  waysWithoutHome(state, volume, (at) => `${calmSpan(now - at)} ago`);

/** Whether the active copy is unavailable because its home is down or has lost the data. */
export function isOutOfReach({ cells }: ClusterState, { home, data }: Volume): boolean {
  if (home === undefined) return false;
  return !cells.has(home) || cells.get(home)?.value.volumeDisk?.missing?.includes(data) === true;
}

/** Matches how long `skep host reboot` waits for a host. */
const rebootMs = 15 * 60_000;

/** Reports a volume whose restore failed, or that had no backup when all hosts were lost. */
function lostDataProblems(volume: Volume): VolumeProblem[] {
  const { hold, job, backup, ended } = volume;
  const failure = ended?.['restore'];
  if (hold === undefined || job !== undefined || failure?.outcome !== 'failed') return [];

  const name = volumeText(volume);
  const restore: Way = { text: 'restore a backup', command: ['volume', 'restore', name] };
  const empty: Way = {
    text: 'start with an empty volume',
    command: ['volume', 'cancel', name],
    loses: 'all its data',
  };
  const ways = backup?.last === undefined ? [empty] : [restore, empty];
  return [{ severity: 'error', text: `the volume cannot be mounted: ${failure.text}`, ...advice(...ways) }];
}

function homeProblems(state: ClusterState, volume: Volume, now: Millis): VolumeProblem[] {
  const { home } = volume;
  if (home === undefined) return lostDataProblems(volume);
  const name = volumeText(volume);
  const disk = state.cells.get(home)?.value.volumeDisk;
  const copy = standbyCopyOf(volume);
  const offer = copy !== undefined && state.cells.has(copy.cellId) && { canTakeOver: true };
  if (!state.cells.has(home)) {
    const severity = usersOf(state, volume).length > 0 ? 'error' : 'warning';
    const text = `its host ${home} is down`;
    const orderedAt = state.cellSpecs.get(home)?.value.drain?.upkeep?.orderedAt;
    // Suggest waiting, because every option without the home cell loses data.
    if (orderedAt !== undefined && now - orderedAt < rebootMs)
      return [{ severity, text, hint: 'wait for the host to finish rebooting' }];
    const manual = { severity, text, ...advice(...waysNow(state, volume, now)), ...offer } as const;
    return [homeDownProblem(state, volume, manual, now)];
  }
  if (disk?.problem !== undefined) {
    const text = `${home} cannot read ${disk.folder}: ${disk.problem}`;
    return [{ severity: 'error', text, hint: `repair or mount that disk on ${home}` }];
  }
  if (isOutOfReach(state, volume)) {
    const ways = waysNow(state, volume, now).with(0, {
      text: `mount the disk containing the data at ${disk?.folder}`,
    });
    return [{ severity: 'error', text: `its data is missing on ${home}`, ...advice(...ways), ...offer }];
  }
  if (!isFull(disk)) return [];

  const text = `the ${disk?.pool?.state === 'mounted' ? 'storage pool' : 'disk'} on its host ${home} is full: ${formatMb(disk?.freeMb ?? 0)} free`;
  return [
    {
      severity: 'error',
      text,
      hint: `free up space in ${disk?.folder}, or run: skep volume move ${name} HOST`,
    },
  ];
}

function foundProblems(state: ClusterState, volume: Volume): VolumeProblem[] {
  const found = foundSets(state, volume);
  const data = earlierData(found, volume);
  if (data !== undefined) {
    const text = `${data.cellId} has data for this volume from a previous cluster, so the volume cannot be mounted`;
    return [
      {
        severity: 'error',
        text,
        ...advice(
          { text: 'to reuse the data', command: ['volume', 'use', volumeText(volume), data.id] },
          {
            text: 'to start empty',
            command: ['volume', 'add', volumeText(volume), '--empty'],
            loses: 'access to that data',
          },
        ),
      },
    ];
  }
  const later = laterStateProblem(state, volume);
  return later === undefined ? [] : [later];
}

/** Reported for as long as the record of the rolled-back update exists. */
function returnProblems(state: ClusterState, volume: Volume): VolumeProblem[] {
  return (volume.writers ?? []).flatMap(({ lrp }) => {
    const rollout = state.rollouts.get(lrp as ProcessGuid)?.value;
    const problem = rollout && changedByUpdate(state, volume, rollout);
    return problem === undefined ? [] : [{ severity: 'warning' as const, ...problem }];
  });
}

/** A started backup gets more time, because it may be queued or large. */
const backupLateMs = { waiting: 3_600_000, begun: 6 * 3_600_000 };

function lateBackupProblems(volume: Volume, now: Millis): VolumeProblem[] {
  const { backup, job } = volume;
  const dueAt = hasFailedBackup(volume) ? undefined : backupDueAt(volume, now);
  if (dueAt === undefined || now - dueAt < backupLateMs[job?.kind === 'backup' ? 'begun' : 'waiting'])
    return [];

  const last =
    backup?.last === undefined
      ? 'no backup exists yet'
      : `the latest backup is ${calmSpan(now - backup.last.at)} old`;
  const text = `its backup is ${calmSpan(now - dueAt)} overdue, and ${last}`;

  return [
    {
      severity: 'warning',
      text,
      ...advice({
        text: 'see why the backup is delayed',
        command: ['volume', 'show', volumeText(volume)],
        onlyReads: true,
      }),
    },
  ];
}

function drillProblems(volume: Volume): VolumeProblem[] {
  const { backup, lastDrill } = volume;
  if (backup === undefined || lastDrill?.hasPassed !== false) return [];
  const ways: Way[] = [{ text: 'try again', command: ['volume', 'drill', volumeText(volume)] }];
  if (lastDrill.rehearsal !== undefined)
    ways.unshift({
      text: 'view the report',
      command: ['rehearsal', 'show', lastDrill.rehearsal],
      onlyReads: true,
    });

  return [
    {
      severity: 'error',
      text: `its last restore drill failed: ${lastDrill.text}`,
      ...advice(...ways),
    },
  ];
}

/** Returns the volume's problems, most severe first. */
function codedProblems(
  state: ClusterState,
  volume: Volume,
  now: Millis,
): (readonly [ProblemCode, VolumeProblem])[] {
  const address = volume.home && state.cells.get(volume.home)?.value.address;
  const handover = handoverProblems(state, volume);
  const coded = (code: ProblemCode, all: readonly VolumeProblem[]) =>
    all.map((problem) => [code, problem] as const);
  return [
    ...coded('volume.home', homeProblems(state, volume, now)),
    ...coded('volume.home', handover),
    ...coded('volume.conflict', foundProblems(state, volume)),
    ...coded('volume.fenced', fencedProblems(state, volume)),
    ...coded('volume.outside-writer', outsideWriterProblems(state, volume)),
    ...coded('volume.exposed', exposedProblems(state, volume)),
    ...coded('volume.blocked', blockedProblems(state, volume)),
    ...coded('volume.newer', laterWriterProblems(state, volume)),
    ...coded('volume.changed', returnProblems(state, volume)),
    ...coded('volume.pruned', prunedProblems(volume, now)),
    ...coded('volume.incomplete', outsideProblems(state, volume)),
    ...coded('volume.failed-over', lostWriteProblems(state, volume)),
    ...coded('volume.retained', retainedCopyProblems(state, volume)),
    ...coded('volume.unprotected', handover.length > 0 ? [] : unprotectedProblems(state, volume)),
    ...coded('volume.fallback', fallbackProblems(volume)),
    ...coded('volume.separated', separationProblems(state, volume)),
    ...coded('volume.mirror', mirrorProblems(state, volume)),
    ...coded('volume.standby', standbyProblems(state, volume, now)),
    ...coded('volume.drill', drillProblems(volume)),
    ...coded('volume.backup-late', lateBackupProblems(volume, now)),
    ...coded('volume.backup-settings', restoredSettingsProblems(state, volume)),
    ...backupProblems(volume, address).map(
      (problem) =>
        [problem.severity === 'error' ? 'volume.backup' : 'volume.backup-target', problem] as const,
    ),
  ];
}

export const volumeProblems = (state: ClusterState, volume: Volume, now: Millis): VolumeProblem[] =>
  codedProblems(state, volume, now).map(([, problem]) => problem);

export function foundProblem(set: Found): VolumeProblem {
  const { cellId, folder, epoch, id } = set;
  const name = volumeText(set);
  const mirror = formerMirrorText(set);
  return {
    severity: 'warning',
    text: mirror
      ? `${cellId} has ${mirror}, in ${folder}`
      : `${cellId} has ${foundLabel(set)} from epoch ${epoch} in ${folder} that is not recorded in the cluster state`,
    ...advice(
      {
        text: mirror ? 'switch to it, keeping the current data as an old copy' : 'switch to it',
        command: ['volume', 'use', name, id],
        loses: 'any writes missing from that copy',
      },
      { text: 'delete it', command: ['volume', 'rm', `${name}@${id}`], loses: 'that data' },
    ),
  };
}

const shownMax = 5;

/** Returns all volume problems for the cluster's problem list. */
export function allVolumeProblems(state: ClusterState, now: Millis): FoundProblem[] {
  const problems: FoundProblem[] = [];
  const takeovers: FoundProblem[] = [];
  for (const { value: volume } of state.volumes.all.values()) {
    const lostAt = volume.home === undefined ? undefined : state.roster?.value.cells[volume.home]?.lostAt;
    for (const [code, finding] of codedProblems(state, volume, now)) {
      const name = volumeText(volume);
      const ofHome = code === 'volume.home' && {
        since: lostAt,
        short: `volume ${name} ${homeShort(state, volume)}`,
      };
      const draft = {
        ...draftOf(code, name, finding),
        ...ofHome,
        ...(code === 'volume.pruned' && { since: volume.pruned?.at }),
        ...(finding.oldCopy && { subject: `${name}:${finding.oldCopy}` }),
      };
      problems.push(problem(code, draft));
      if (finding.canTakeOver === true && finding.severity === 'error')
        takeovers.push(problem('volume.takeover', { ...draft, short: `volume ${name} can fail over` }, []));
    }
  }

  for (const set of foundSets(state)) {
    // Skip it if the disks are ahead of the store: the hint would suggest deleting what may be the newest data.
    const volume = volumeOf(state, set);
    if (volume !== undefined && laterSet(state, volume) !== undefined) continue;
    const name = volumeText(set);
    const subject = `${name}:${set.cellId}:${set.id}`;
    problems.push(
      problem('volume.unknown', { ...draftOf('volume.unknown', name, foundProblem(set)), subject }),
    );
  }

  const rank = ({ severity, code }: FoundProblem) =>
    severity === 'error' ? 2 : Number(code === 'volume.failed-over' || code === 'volume.retained');
  problems.sort((a, b) => rank(b) - rank(a));
  const more = (count: number): string => `${count} more volume problems: skep volumes`;
  return [...takeovers, ...withFewLines(problems, shownMax, more)];
}

/** Phone notifications show only this text, so it must state the problem. */
const shortOf: Readonly<Partial<Record<ProblemCode, (volume: string) => string>>> = {
  'volume.conflict': (volume) => `${volume} has conflicting copies`,
  'volume.outside-writer': (volume) => `${volume} has a second writer`,
  'volume.exposed': (volume) => `Docker can delete ${volume}`,
  'volume.newer': (volume) => `${volume} was written by a newer image`,
  'volume.backup': (volume) => `backup of ${volume} failed`,
  'volume.drill': (volume) => `restore drill for ${volume} failed`,
  'volume.backup-late': (volume) => `backup of ${volume} is overdue`,
  'volume.backup-settings': (volume) => `${volume} has unconfirmed backup settings`,
  'volume.backup-target': (volume) => `${volume} needs another backup target`,
  'volume.incomplete': (volume) => `backups of ${volume} are incomplete`,
  'volume.pruned': (volume) => `snapshots of ${volume} were deleted`,
  'volume.fenced': (volume) => `${volume} is fenced`,
  'volume.blocked': (volume) => `writes to ${volume} are blocked`,
  'volume.fallback': (volume) => `${volume} is no longer mirrored`,
  'volume.mirror': (volume) => `mirror of ${volume} needs attention`,
  'volume.failed-over': (volume) => `${volume} failed over`,
  'volume.retained': (volume) => `${volume} or its standby copy lost data`,
  'volume.unprotected': (volume) => `${volume} is unprotected`,
  'volume.separated': (volume) => `${volume} left its recovery group`,
  'volume.standby': (volume) => `standby copy of ${volume} needs attention`,
};

/** A short summary of the `volume.home` problem. The cases match `homeProblems`. */
function homeShort(state: ClusterState, volume: Volume): string {
  const { home } = volume;
  if (home === undefined) return 'has no data';
  if (!state.cells.has(home)) return `is on ${home}, which is down`;
  if (state.cells.get(home)?.value.volumeDisk?.problem !== undefined) return `cannot be read on ${home}`;
  if (isOutOfReach(state, volume)) return `is missing on ${home}`;
  return isEngineDown(state, home) ? `is on ${home}, where Docker is down` : 'is on a full disk';
}

const draftOf = (code: ProblemCode, name: string, { severity, text, hint, ways }: VolumeProblem): Draft => ({
  subject: name,
  severity,
  short: shortOf[code]?.(`volume ${name}`) ?? `volume ${name} needs attention`,
  text: `volume ${name}: ${text}`,
  hint,
  ways,
});

/** Old copies are not urgent, so `skep status` lists them as notes. */
export function oldCopyNotes(state: ClusterState): string[] {
  const aside = [...state.volumes.all.values()].flatMap(({ value: volume }) =>
    volume.sets
      .filter((set) => wasActive(set) && !set.lostWrites && laterSet(state, volume) === undefined)
      .map((set) => `${setName(volume, set)} on ${set.cellId}`),
  );
  if (aside.length === 0) return [];
  return [
    `old volume copies are retained until you delete them with 'skep volume rm': ${someOf(aside, shownMax)}`,
  ];
}
