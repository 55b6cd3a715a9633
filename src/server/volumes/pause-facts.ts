/** Collects stored information about the pause that a standby sync needs. */

import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { PauseFacts } from '../../rules/standby-pause.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { poolFixFor } from '../mounts/pool-fix.ts';
import { whyNoTarget, whyOtherOwners } from './targets.ts';

/** @param volumes the volumes that share the pause. Advice refers to the first one with the smallest limit */
export function pauseFacts(
  state: ClusterState,
  volumes: readonly [Volume, ...Volume[]],
  limitMs: number,
): PauseFacts {
  const [volume] = volumes;
  const { pause, failed } = volume.standby || {};
  const sizes = volumes.flatMap(({ bytes }) => bytes ?? []);
  const bytes = sizes.length === 0 ? undefined : sizes.reduce((sum, size) => sum + size);
  const disk = volume.home && state.cells.get(volume.home)?.value.volumeDisk;

  // An adopted Docker volume stays in place, possibly on a different file system.
  const isAdopted = volumes.some(({ adopted, data }) => adopted?.set === data);
  return {
    volume: volumeText(volumes.find(({ standby }) => standby && standby.pauseLimitMs === limitMs) ?? volume),
    limitMs,
    bytes,
    canSnapshot: disk?.canSnapshot === true && isAdopted ? undefined : disk?.canSnapshot,
    pause,
    ...(volume.failover && { hasFailover: true }),
    expectedMs: failed?.expectedMs,
    poolFix: poolFixFor(state, volume.home),
    betterHome: betterHome(state, volume, bytes ?? 0),
  };
}

/** Of the other cells that support snapshots and can store the data, returns the one with the most free space. */
function betterHome(state: ClusterState, volume: Volume, bytes: number): CellId | undefined {
  const mayTake = (cellId: CellId): boolean =>
    cellId !== volume.home &&
    (whyNoTarget(state, cellId) ?? whyOtherOwners(state, volume, cellId)) === undefined &&
    state.cellSpecs.get(cellId)?.value.cordon === undefined;
  return [...state.cells.values()]
    .filter(({ value }) => value.volumeDisk?.canSnapshot === true && mayTake(value.cellId))
    .map(({ value }) => ({ cellId: value.cellId, freeMb: value.volumeDisk?.freeMb ?? 0 }))
    .filter(({ freeMb }) => freeMb * 2 ** 20 >= bytes)
    .sort((a, b) => b.freeMb - a.freeMb)[0]?.cellId;
}
