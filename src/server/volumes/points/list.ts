/** Lists restore points by asking the hosts that keep them. */

import type { AppPoint, PointList } from '../../../api/volumes/point-routes.ts';
import type { CellId } from '../../../model/ids.ts';
import type { HostPoint } from '../../../model/restore-point.ts';
import type { Volume } from '../../../model/volume.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumesIn } from '../../../store/core/volumes.ts';
import { askCells, toEach } from '../../ask-cell.ts';
import { type ApiContext, currentState, type Handler } from '../../context.ts';
import { existingApplication } from '../../records/applications.ts';

/** A busy standby host is worth waiting for, because its points exist nowhere else. */
const askDeadlineMs = 10_000;

export async function listPoints(context: ApiContext, name: string, signal: AbortSignal): Promise<PointList> {
  const state = await currentState(context, signal);
  const volumes = volumesIn(state, name).filter(({ driver, isNew }) => driver === undefined && !isNew);
  if (volumes.length === 0) return { points: [], silent: [] };

  const holders = [...state.cells].flatMap(([host, { value }]) => (value.volumeDisk?.points ? host : []));
  const questions = toEach(holders, { volumeIds: volumes.map(({ id }) => id) });
  const { answers, silent } = await askCells(context, 'restorePoints', questions, signal, askDeadlineMs);

  const points = answers.flatMap(({ cellId, answer }) =>
    answer.map((point) => viewOf(point, cellId, name, volumes)),
  );
  return {
    points: points.sort((a, b) => b.at - a.at),
    silent: [...downHosts(state, volumes), ...silent.map(({ cellId, why }) => ({ cellId, why }))],
  };
}

/** Any host that is down may once have been the standby host. */
function downHosts({ roster, cells }: ClusterState, volumes: readonly Volume[]): PointList['silent'] {
  if (!volumes.some((volume) => volume.standby || standbyCopyOf(volume))) return [];
  const hosts = Object.keys(roster?.value.cells ?? {}) as CellId[];
  return hosts.filter((host) => !cells.has(host)).map((cellId) => ({ cellId, why: 'the host is down' }));
}

/** Matches volumes by ID, because they may have been renamed, even into another application. */
function viewOf(point: HostPoint, cellId: CellId, name: string, volumes: readonly Volume[]): AppPoint {
  const { id, at, revision, services, damage } = point;
  const partOf = (volume: Volume) => point.volumes.find((part) => part.id === volume.id);
  return {
    id,
    at,
    cellId,
    ...(point.application === name ? { revision, services } : { services: [] }),
    volumes: volumes.flatMap((volume) => {
      const part = partOf(volume);
      return part ? { ...part, name: volume.name } : [];
    }),
    lacks: volumes.filter((volume) => !partOf(volume)).map((volume) => volume.name),
    ...(damage !== undefined && { problem: `it is damaged (${damage})` }),
  };
}

const listRestorePoints: Handler<'listRestorePoints'> = async (context, { params: { name } }, { signal }) => {
  existingApplication(await currentState(context, signal), name);
  return await listPoints(context, name, signal);
};

export const pointHandlers = { listRestorePoints };
