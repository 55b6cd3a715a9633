/** Whether a volume is protected by automatic failover, for the status and for plans. */

import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { isAutomatic, protectionOf } from '../../model/volume-protection.ts';
import type { ClusterState } from './state.ts';
import { lrpsMounting } from './volumes.ts';

/** The host that would take over if the volume's home failed now. */
export function failoverTarget(state: ClusterState, volume: Volume | undefined): CellId | undefined {
  const protection = protectionOf(volume ?? {});
  if (!isAutomatic(protection)) return undefined;

  const { failover, pairedHost } = protection;
  const areBothUp = [volume?.home, pairedHost].every((host) => host !== undefined && state.cells.has(host));
  return failover.isReady === true && areBothUp ? pairedHost : undefined;
}

/** Whether draining the volume's host moves it to its mirror, once that is in sync. A failed move is not repeated. */
export function switchesOver(state: ClusterState, volume: Volume | undefined): boolean {
  const target = volume?.mirror?.followers.at(-1)?.cellId;
  if (volume?.home === undefined || target === undefined || !state.cells.has(target)) return false;

  const drainedAt = state.cellSpecs.get(volume.home)?.value.drain?.at ?? Infinity;
  const last = volume.ended?.['move'];
  const hasFailed = last !== undefined && last.outcome !== 'done' && last.at >= drainedAt;
  return !hasFailed && lrpsMounting(state, [volume]).some(({ instances }) => instances > 0);
}

/** Whether the host's agent is connected, but its container engine is not responding. */
export const isEngineDown = ({ cells }: ClusterState, host: CellId | undefined): boolean =>
  host !== undefined && cells.get(host)?.value.engine.ok === false;

/** The pair under which the volume is being moved off a host whose Docker is down. */
export const blockedPairOf = ({ job }: Volume): string | undefined =>
  job?.kind === 'move' && job.switched === undefined ? job.blockedPair : undefined;

export function pairIdOf(volume: Volume): string | undefined {
  const protection = protectionOf(volume);
  return protection.kind === 'copies' ? protection.failover.pair?.id : undefined;
}

/** Whether Docker is down on the home, and the volumes can leave without it. */
export const canHandOver = (state: ClusterState, volumes: readonly Volume[], home: CellId): boolean =>
  isEngineDown(state, home) && volumes.every((volume) => pairIdOf(volume) !== undefined);
