/** Finds restore points from one moment for volumes that are mounted together. */

import type { AppPoint } from '../../../api/volumes/point-routes.ts';
import type { RestorePoint } from '../../../api/volumes/restore-points.ts';
import { pointName } from '../../../api/volumes/restore-points.ts';
import { SkepError } from '../../../base/core/errors.ts';
import type { DataSet, Volume } from '../../../model/volume.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { ApiContext, Call } from '../../context.ts';
import { listPoints } from '../../volumes/points/list.ts';
import { allManifests, openTarget } from '../target.ts';
import { foundInPoint } from './host-points.ts';
import type { FoundPoint } from './points.ts';
import { backupPoints, copyPoint } from './points.ts';

const isSameMoment = (a: DataSet, b: DataSet): boolean =>
  a.kind === b.kind &&
  (a.before && b.before
    ? a.before.lrpEpoch === b.before.lrpEpoch && a.before.to === b.before.to
    : a.at === b.at);

const copiesAt = (volumes: readonly Volume[], set: DataSet): FoundPoint[] =>
  volumes.flatMap((volume) => {
    const own = volume.sets.findLast((candidate) => isSameMoment(candidate, set));
    return own ? copyPoint(volume, own) : [];
  });

/**
 * Returns a point for each volume, in order.
 * @param isExact the user named the first volume's point, so an earlier backup is no substitute
 */
export async function groupPoints(
  context: ApiContext,
  call: Call,
  volumes: readonly [Volume, ...Volume[]],
  { point }: FoundPoint,
  isExact: boolean,
): Promise<FoundPoint[]> {
  const moments = await momentsFrom(context, call, volumes, point);

  const complete = moments.slice(0, isExact ? 1 : undefined).find(({ length }) => length === volumes.length);
  if (complete !== undefined) return complete;
  throw new SkepError(
    'ResourceNotFound',
    `at least one of ${volumes.map(volumeText).join(', ')} has no data from the same moment as ${pointName(point)}`,
    {
      hint: 'choose another backup, or remove --group to restore one volume',
    },
  );
}

async function momentsFrom(
  context: ApiContext,
  call: Call,
  volumes: readonly [Volume, ...Volume[]],
  point: RestorePoint,
): Promise<FoundPoint[][]> {
  if (point.kind === 'point') {
    const { points } = await listPoints(context, volumes[0].domain, call.signal);
    const partsOf = (one: AppPoint) => volumes.filter(({ name }) => !one.lacks.includes(name));
    return points
      .filter(({ id }) => id === point.id)
      .map((one) => partsOf(one).map(({ id }) => foundInPoint(one, id)));
  }

  const set = volumes[0].sets.find(({ id }) => id === point.id);
  return set === undefined ? await backupMoments(context, call, volumes, point) : [copiesAt(volumes, set)];
}

/** For the given backup and each earlier one, the backups that were made in the same pause. */
async function backupMoments(
  context: ApiContext,
  call: Call,
  volumes: readonly Volume[],
  from: RestorePoint,
): Promise<FoundPoint[][]> {
  const lists: FoundPoint[][] = [];
  for (const volume of volumes)
    lists.push((await backupPoints(context, volume, call, from.cellId).next()).value ?? []);
  const [own = []] = lists;
  const start = own.findIndex(({ point }) => point.id === from.id);

  // Older releases did not tag groups, so only the manifests identify them.
  const needsManifests =
    context.replica.state.clusterBackup !== undefined && from.backup?.group === undefined;
  const opened = needsManifests ? await openTarget(context, call.signal) : undefined;
  const manifests = opened ? await allManifests(context, opened.target, opened.snapshots, call.signal) : [];

  return (start < 0 ? [] : own.slice(start)).map(({ point: { id, backup } }) => {
    const listed = manifests.flatMap(({ volumes: entries }) => {
      const entry = entries.find((entry) => entry.backup.id === id && entry.failure === undefined);
      return entries.flatMap((candidate) =>
        entry?.mountedWith.includes(candidate.name) && candidate.failure === undefined
          ? candidate.backup.id
          : [],
      );
    });
    const isTogether = ({ point }: FoundPoint) =>
      [id, ...listed].includes(point.id) ||
      (backup?.group !== undefined && point.backup?.group === backup.group);
    return lists.flatMap((list) => list.find(isTogether) ?? []);
  });
}
