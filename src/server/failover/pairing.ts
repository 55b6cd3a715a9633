/** Chooses the failover pair for a volume whose home is up. */

import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { disarmed, type FailoverPair } from '../../model/volume-failover.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { unfenceableOn } from '../mounts/fencing.ts';

type Peer = FailoverPair['home'];

/** Returns the same object while its pair is valid, or while no other pair is possible. */
export function withCurrentPair(state: ClusterState, volume: Volume, drawId: () => string): Volume {
  const { failover, id: volumeId, epoch, data } = volume;
  // A task's record ends with its host's lease, but its container may keep running.
  if (failover && unfenceableOn(state, volume).length > 0)
    return failover.pair ? { ...volume, failover: disarmed(failover) } : volume;

  const home = peerOf(state, volume.home);
  const standby = peerOf(state, standbyCopyOf(volume)?.cellId);
  if (!failover || volume.mirror || !home || !standby || home.cellId === standby.cellId) return volume;

  // Once a standby host has consented to a failover, it permanently rejects the old pair.
  const { pair: old } = failover;
  const isSpent = state.cells.get(standby.cellId)?.value.failover?.consents.includes(old?.id ?? '');
  const isSameData = old?.volumeId === volumeId && old.epoch === epoch && old.data === data;
  if (isSameData && !isSpent && isSamePeer(old.home, home) && isSamePeer(old.standby, standby)) return volume;

  const restoredAt = state.restored?.value.at ?? 0;
  const pair = { id: drawId(), volumeId, epoch, data, restoredAt, home, standby };
  return { ...volume, failover: { ...disarmed(failover), pair } };
}

function peerOf({ cells }: ClusterState, host: CellId | undefined): Peer | undefined {
  const presence = host && cells.get(host)?.value;
  if (presence?.failover === undefined) return undefined;
  return { cellId: presence.cellId, address: presence.address, publicKey: presence.failover.publicKey };
}

const isSamePeer = (a: Peer, b: Peer): boolean =>
  a.cellId === b.cellId && a.address === b.address && a.publicKey === b.publicKey;
