/** Uses the restore points that hosts keep as the source of a restore. */

import type { AppPoint } from '../../../api/volumes/point-routes.ts';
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

/** The point with the given ID, or the latest intact one at or before the given time. Throws if the ID is not found. */
export async function findHostPoint(
  context: ApiContext,
  volume: Volume,
  { point: id, at = Infinity }: PointChoice,
  signal: AbortSignal,
) {
  const { points, silent } = await listPoints(context, volume.domain, signal);
  const point = points
    .filter(({ volumes }) => volumes.some((one) => one.id === volume.id))
    .find((one) => (id === undefined ? one.at <= at && one.problem === undefined : one.id === id));
  if (point !== undefined || id === undefined) return point && foundInPoint(point, volume.id);

  const unasked = silent.map(({ cellId, why }) => `. It may be on ${cellId}: ${why}`).join('');
  throw new SkepError(
    'ResourceNotFound',
    `volume ${volumeText(volume)} has no restore point ${id}${unasked}`,
    {
      hint: `to list the restore points: skep backup ls ${volume.domain}`,
    },
  );
}
