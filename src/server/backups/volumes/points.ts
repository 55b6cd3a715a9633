/** Finds the restore point that a request selects, including backups of deleted volumes. */

import { may } from '../../../api/access.ts';
import type { FileSource } from '../../../api/volumes/backup-asks.ts';
import type { PointChoice, RestorePoint } from '../../../api/volumes/restore-points.ts';
import { namedCopy, pointName } from '../../../api/volumes/restore-points.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { repositoryOfVolume } from '../../../model/backup-manifest.ts';
import type { CellId } from '../../../model/ids.ts';
import { isPointId } from '../../../model/restore-point.ts';
import type { DataSet, Volume } from '../../../model/volume.ts';
import type { Backup, Repository } from '../../../model/volume-backup.ts';
import { backupSchema } from '../../../model/volume-backup.ts';
import type { VolumeId } from '../../../model/volume-use.ts';
import { isSameVolume, volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { setName } from '../../../wording/volumes/volume-text.ts';
import type { ApiContext, Call } from '../../context.ts';
import { currentState } from '../../context.ts';
import { noSuchVolume } from '../../volumes/lookup.ts';
import { hasSet } from '../../volumes/targets.ts';
import { manifestsOf, openTarget } from '../target.ts';
import { findHostPoint } from './host-points.ts';
import { listing, refuseDriver, storedRepository } from './repository.ts';

export interface FoundPoint {
  readonly point: RestorePoint;
  readonly source: FileSource;
  /** The source volume. */
  readonly volumeId: string;
  /** Set for copies only. A backup stores its own hostnames. */
  readonly hostnames?: Volume['hostnames'];
  /** The repository's backups, newest first, if they were listed. */
  readonly backups?: readonly Backup[];
}

interface Origin {
  readonly volumeId: string;
  readonly repository: Repository;
  readonly isDeleted: boolean;
  /** The host that is most likely to reach the repository. */
  readonly home: string | undefined;
}

/** The volume's own repository, then those of deleted volumes with its name. Only admins may read the latter. */
async function* originsOf(
  context: ApiContext,
  id: VolumeId,
  { caller, signal }: Call,
): AsyncGenerator<Origin> {
  const { state } = context.replica;
  const volume = volumeOf(state, id);
  const seen = new Set<string>();
  if (volume?.backup !== undefined) {
    const repository = await storedRepository(context, 'backup', volume, signal);
    seen.add(repository.target);
    yield { volumeId: volume.id, repository, isDeleted: false, home: volume.backup.localTo ?? volume.home };
  }

  if (state.clusterBackup === undefined) return;
  const { target, snapshots } = await openTarget(context, signal);
  for await (const manifest of manifestsOf(context, target, snapshots, signal)) {
    const entry = manifest.volumes.find((entry) => isSameVolume(entry, id));
    const repository = entry && repositoryOfVolume(target.target, target.login, entry);
    if (entry === undefined || repository === undefined || seen.has(repository.target)) continue;

    const isDeleted = entry.id !== volume?.id;
    if (isDeleted && caller && !may(caller, 'admin'))
      throw new SkepError(
        'Unauthorized',
        `reading the backups of deleted volume ${volumeText(id)} requires the admin role`,
      );
    seen.add(repository.target);
    yield { volumeId: entry.id, repository, isDeleted, home: entry.home };
  }
}

/** Any host can read a remote repository, so fall back to another if the preferred host is down. */
export function readerFor({ cells }: ClusterState, preferred: string | undefined): CellId {
  const all = [...cells.values()].flatMap(({ value }) => (value.rootless === undefined ? value : []));
  const reader = all.find(({ cellId }) => cellId === preferred) ?? all[0];
  if (reader === undefined) throw new SkepError('Unavailable', 'no host is available to read the backup');
  return reader.cellId;
}

export function copyPoint(volume: Volume, set: DataSet): FoundPoint {
  const { id, kind, at, cellId, hostnames = volume.hostnames } = set;
  const name = kind === 'standby' ? `${volumeText(volume)}@standby` : setName(volume, set);
  return {
    hostnames,
    point: { id, kind, name, at, cellId },
    source: { volumeId: volume.id, setId: id },
    volumeId: volume.id,
  };
}

export const backupPoint = (
  { volumeId, repository, isDeleted }: Omit<Origin, 'home'>,
  cellId: CellId,
  backup: Backup,
): FoundPoint => ({
  point: { id: backup.id, kind: 'backup', at: backup.at, cellId, backup, ...(isDeleted && { isDeleted }) },
  source: { repository, backupId: backup.id },
  volumeId,
});

/** The backups under a volume's name, one repository at a time and newest first. */
export async function* backupPoints(
  context: ApiContext,
  id: VolumeId,
  call: Call,
  reader?: CellId,
): AsyncGenerator<FoundPoint[]> {
  for await (const origin of originsOf(context, id, call)) {
    const cellId = readerFor(context.replica.state, reader ?? origin.home);
    const { backups } = await listing(context, cellId, origin.repository, call);
    yield backups.map((backup) => backupPoint(origin, cellId, backup));
  }
}

/** The latest backup without listing the repository. After a restore of the cluster state, the record may be outdated. */
async function recordedBackup(context: ApiContext, volume: Volume | undefined, { signal }: Call) {
  const { state } = context.replica;
  if (volume?.backup?.last === undefined || state.restored !== undefined) return undefined;
  const { last, localTo = volume.home } = volume.backup;
  const repository = await storedRepository(context, 'backup', volume, signal);
  return backupPoint(
    { volumeId: volume.id, repository, isDeleted: false },
    readerFor(state, localTo),
    backupSchema.parse(last),
  );
}

export async function findPoint(
  context: ApiContext,
  id: VolumeId,
  choice: PointChoice & { readonly cell?: CellId | undefined },
  call: Call,
): Promise<FoundPoint> {
  const state = await currentState(context, call.signal);
  const volume = volumeOf(state, id);
  const { point: name, at } = choice;
  refuseDriver(volume);
  if (name !== undefined && at !== undefined)
    throw new SkepError('InvalidRequest', 'specify either a restore point or a time, not both', {
      field: 'at',
    });

  const named = volume && name !== undefined ? namedCopy(volume, name) : undefined;
  if (volume && named) {
    const found = copyPoint(volume, named);
    if (state.cells.has(named.cellId)) return found;
    throw new SkepError('Unavailable', `${pointName(found.point)} is on ${named.cellId}, which is down`);
  }

  const isHostPoint = name === undefined ? at !== undefined : isPointId(name);
  const hostPoint =
    volume && isHostPoint ? await findHostPoint(context, volume, choice, call.signal) : undefined;
  if (hostPoint !== undefined && name !== undefined) return hostPoint;

  const recorded = at === undefined ? await recordedBackup(context, volume, call) : undefined;
  if (recorded && (name ?? recorded.point.id) === recorded.point.id) return recorded;

  const listed = volume && at !== undefined ? latestCopy(state, volume, at) : undefined;
  const copy = hostPoint && hostPoint.point.at > (listed?.point.at ?? 0) ? hostPoint : listed;
  if (copy !== undefined)
    return await copyOrNewerBackup(copy, backupPoints(context, id, call, choice.cell), choice, call);

  for await (const backups of backupPoints(context, id, call, choice.cell)) {
    const backup = selectedBackup(backups, choice);
    if (backup !== undefined) return backup;
  }
  throw volume === undefined && (name ?? at) === undefined ? noSuchVolume(state, id) : noPoint(id, choice);
}

const selectedBackup = (backups: readonly FoundPoint[], { point: name, at = Infinity }: PointChoice) =>
  backups.find(({ point }) => (name === undefined ? point.at <= at : name.startsWith(point.id)));

/** Prefers a newer backup to the copy, but falls back to the copy if the backup target is unreachable. */
async function copyOrNewerBackup(
  copy: FoundPoint,
  repositories: AsyncGenerator<FoundPoint[]>,
  choice: PointChoice,
  { signal }: Call,
): Promise<FoundPoint> {
  try {
    const backup = selectedBackup((await repositories.next()).value ?? [], choice);
    return backup !== undefined && backup.point.at >= copy.point.at ? backup : copy;
  } catch (error) {
    signal.throwIfAborted();
    return { ...copy, point: { ...copy.point, backupsError: messageOf(error) } };
  }
}

function latestCopy(state: ClusterState, volume: Volume, until: number): FoundPoint | undefined {
  const [set] = volume.sets
    .filter((set) => set.at <= until && hasSet(state, set))
    .sort((a, b) => b.at - a.at);
  return set && copyPoint(volume, set);
}

function noPoint(id: VolumeId, { point, at }: PointChoice): SkepError {
  const text = volumeText(id);
  const what =
    point !== undefined
      ? `backup or copy "${point}"`
      : at === undefined
        ? 'backups'
        : 'backup or copy from that time or earlier';
  return new SkepError('ResourceNotFound', `volume ${text} has no ${what}`, {
    hint: `list its backups with 'skep volume backups ${text}', and its copies with 'skep volume show ${text}'`,
  });
}
