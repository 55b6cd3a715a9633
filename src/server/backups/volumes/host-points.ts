/** Uses the restore points that hosts keep as the source of a restore. */

import type { AppPoint, PointList } from '../../../api/volumes/point-routes.ts';
import type { PointChoice } from '../../../api/volumes/restore-points.ts';
import { SkepError } from '../../../base/core/errors.ts';
import type { CellId } from '../../../model/ids.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { failoverTarget } from '../../../store/core/failover.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { ApiContext } from '../../context.ts';
import { listPoints } from '../../volumes/points/list.ts';

/** One volume of a point. Hosts read it like any inactive copy, with the point's ID in place of the copy's. */
export const foundInPoint = ({ id, at, cellId, volumes }: AppPoint, volumeId: string) => ({
  point: { id, kind: 'point' as const, at, cellId },
  source: { volumeId, setId: id },
  volumeId,
  hostnames: volumes.find((volume) => volume.id === volumeId)?.hostnames,
});

/**
 * The point's own host, if it can clone the point and is ready to run the application. No data then crosses the network.
 * Otherwise undefined, and the volumes are restored on their home.
 */
export function hostForPoint(
  state: ClusterState,
  { cellId, lacks }: AppPoint,
  volumes: readonly Volume[],
): CellId | undefined {
  const canClone = state.cells.get(cellId)?.value.volumeDisk?.canSnapshot === true;
  const isReady = volumes.every((volume) => failoverTarget(state, volume) === cellId);
  return canClone && isReady && lacks.length === 0 && !state.cellSpecs.get(cellId)?.value.drain
    ? cellId
    : undefined;
}

/** Throws unless a host has listed the point, and it can be restored. */
export function pointNamed({ points, silent }: PointList, application: string, id: string): AppPoint {
  const point = points.find((one) => one.id === id);
  const hint = `to list the restore points: skep backup ls ${application}`;
  if (point === undefined) {
    const unasked = silent.map(({ cellId, why }) => `. It may be on ${cellId} (${why})`).join('');
    throw new SkepError('ResourceNotFound', `${application} has no restore point ${id}${unasked}`, { hint });
  }
  if (point.problem === undefined) return point;
  throw new SkepError('InvalidStateTransition', `cannot use restore point ${id}: ${point.problem}`, { hint });
}

/** A volume's data in the named point, or in its latest intact point at or before the given time. */
export async function findHostPoint(
  context: ApiContext,
  volume: Volume,
  { point: id, at = Infinity }: PointChoice,
  signal: AbortSignal,
) {
  const list = await listPoints(context, volume.domain, signal);
  const hasVolume = ({ lacks }: AppPoint) => !lacks.includes(volume.name) && volume.isNew !== true;
  if (id === undefined) {
    const latest = list.points.find((one) => one.at <= at && one.problem === undefined && hasVolume(one));
    return latest && foundInPoint(latest, volume.id);
  }

  const point = pointNamed(list, volume.domain, id);
  if (hasVolume(point)) return foundInPoint(point, volume.id);
  throw new SkepError(
    'ResourceNotFound',
    `restore point ${id} does not include volume ${volumeText(volume)}`,
  );
}
