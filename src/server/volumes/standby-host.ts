/** Chooses the host for a standby copy. */

import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { standbyHostOf, type Volume } from '../../model/volume.ts';
import { periodicSyncOf } from '../../model/volume-protection.ts';
import { rankCells, standbyCopyOf } from '../../rules/standby.ts';
import { companionHosts, groupCandidates, pinnedHostOf } from '../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { lrpsMounting } from '../../store/core/volumes.ts';
import { isBackingOff } from './group-membership.ts';
import type { RunningJob } from './running-job.ts';
import { tryPreparing } from './standby-preparer.ts';
import { whyNoTarget, whyOtherOwners, withEarlierStandbys } from './targets.ts';

/** Limits the candidates, because checking each cell requires an auction. */
const askedCellsMax = 8;

export const mayTake = (state: ClusterState, volume: Volume, cellId: CellId): boolean =>
  cellId !== volume.home &&
  (whyNoTarget(state, cellId) ?? whyOtherOwners(state, volume, cellId)) === undefined &&
  (state.cellSpecs.get(cellId)?.value.cordon === undefined || cellId === standbyCopyOf(volume)?.cellId);

function rankedHosts(state: ClusterState, volume: Volume): CellId[] {
  const cells = [...state.cells.values()]
    .filter(({ value }) => mayTake(state, volume, value.cellId))
    .map(({ value: { cellId, zone, volumeDisk } }) => ({ cellId, zone, freeMb: volumeDisk?.freeMb ?? 0 }));
  return rankCells(
    volume,
    (volume.home && state.cells.get(volume.home)?.value.zone) ?? '',
    cells,
    companionHosts(state, volume),
  );
}

/** Chooses the standby cell, preferring one that could run the volumes' services. */
export async function chooseCell(
  { context, volumes, call }: RunningJob<'copy'>,
  volume: Volume,
): Promise<CellId> {
  const { replica, explainer } = context;
  const { state } = replica;
  const ranked = rankedHosts(state, volume);

  const { cell: requested, obstacle, failed } = volume.standby || {};
  const mustMove = volume.failover !== undefined && obstacle !== undefined;
  const current = ranked.find((cellId) => cellId === standbyCopyOf(volume)?.cellId);
  // A copy that syncs moves only to a host that has the images. Otherwise a registry outage would keep it moving.
  const mayStay = volume.failover !== undefined && current !== undefined && failed?.cellId !== current;
  for (const cellId of ranked.slice(0, askedCellsMax)) {
    if (cellId === requested || (cellId === current && !mustMove)) return cellId;
    if (
      cellId === current ||
      explainer?.obstacleOn(state, withEarlierStandbys(state, volumes, cellId), cellId)
    )
      continue;
    if (!mayStay || (await tryPreparing(context, cellId, lrpsMounting(state, volumes), call.signal)))
      return cellId;
  }

  const chosen = mayStay ? current : ranked[0];
  if (chosen !== undefined) return chosen;
  throw new SkepError('InsufficientResources', 'no other host can store the standby copy', {
    hint: 'see: skep hosts',
  });
}

/** The standby host of the application's other volumes, if the job's copies should move there to join them. */
export async function findGroupHost({
  context,
  volumes,
  call,
}: RunningJob<'copy'>): Promise<CellId | undefined> {
  const {
    replica: { state },
    explainer,
    clock,
  } = context;
  const [volume] = volumes;
  const all = groupCandidates(state, volume)
    .filter((set) => pinnedHostOf(set) === undefined)
    .flat();
  const mustStay = (volume: Volume) =>
    periodicSyncOf(volume)?.failed !== undefined || isBackingOff(volume, all, clock.now());
  if (all.length <= volumes.length || pinnedHostOf(volumes) !== undefined || volumes.some(mustStay))
    return undefined;

  const hosts = hostsInUse(state, volume, all);
  const canRun = (host: CellId, group: readonly Volume[]) =>
    explainer?.obstacleOn(state, withEarlierStandbys(state, group, host), host) === undefined;
  const best =
    hosts.find(({ host }) => canRun(host, all)) ??
    hosts.find(({ host, copied }) => canRun(host, [...volumes, ...copied]));

  const current = standbyHostOf(volume);
  if (best === undefined || best.host === current) return undefined;
  const isPrepared =
    current === undefined ||
    (await tryPreparing(context, best.host, lrpsMounting(state, volumes), call.signal));
  return isPrepared ? best.host : undefined;
}

/** The hosts that have copies of these volumes, those with the most data first. Every volume gets the same order. */
function hostsInUse(state: ClusterState, volume: Volume, all: readonly Volume[]) {
  const zoneOf = (host: CellId | undefined) => host && state.cells.get(host)?.value.zone;
  const ranked = rankedHosts(state, volume);
  const inOtherZones = ranked.filter((host) => zoneOf(host) !== zoneOf(volume.home));
  const working = all.filter((volume) => periodicSyncOf(volume)?.obstacle === undefined);

  return (inOtherZones.length > 0 ? inOtherZones : ranked)
    .map((host) => {
      const copied = working.filter(
        (volume) => (standbyHostOf(volume) ?? volume.spares?.[0]?.cellId) === host,
      );
      const gib = Math.floor(copied.reduce((sum, { bytes = 0 }) => sum + bytes, 0) / 2 ** 30);
      return { host, copied, gib };
    })
    .filter(({ copied }) => copied.length > 0)
    .sort((a, b) => b.gib - a.gib || b.copied.length - a.copied.length || (a.host < b.host ? -1 : 1));
}
