/** Derives the progress of a drain's volume moves from the volume records. */

import type { DrainMove } from '../../../model/cell-spec.ts';
import type { CellId } from '../../../model/ids.ts';
import { type Volume, wasActive } from '../../../model/volume.ts';
import { isMirrored } from '../../../model/volume-protection.ts';
import { volumeIdOf, volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { progressText } from '../../../wording/volumes/volume-copy-text.ts';

export interface MoveProgress {
  readonly phase: 'queued' | 'moving' | 'failed' | 'protecting' | 'done';
  readonly text: string;
}

export const volumesOfMove = (state: ClusterState, { volumes }: DrainMove): Volume[] =>
  volumes.flatMap((name) => volumeOf(state, volumeIdOf(name)) ?? []);

export function moveProgress(state: ClusterState, host: CellId, move: DrainMove): MoveProgress {
  const volumes = volumesOfMove(state, move);
  const job = volumes.find((volume) => volume.job?.id === move.job)?.job;
  if (job !== undefined) return { phase: 'moving', text: progressText(job) };

  const end = volumes.map(({ ended }) => ended?.['move']).find((one) => one?.id === move.job);
  if (end !== undefined && end.outcome !== 'done') return { phase: 'failed', text: end.text };
  if (end === undefined && volumes.some(({ home }) => home === host)) {
    const busy = volumes.find((volume) => volume.job !== undefined && volume.job.kind !== 'copy');
    return {
      phase: 'queued',
      text: busy ? `waiting for another operation on ${volumeText(busy)}` : 'queued',
    };
  }

  if (volumes.some(awaitsProtection)) return { phase: 'protecting', text: 'creating a new standby copy' };
  return { phase: 'done', text: end?.text ?? 'already moved' };
}

/** False if something prevents the failover, which the status then reports. */
const awaitsProtection = ({ failover }: Volume): boolean =>
  failover !== undefined &&
  failover.isReady !== true &&
  (failover.obstacle === undefined || failover.obstacle.isPending === true);

/**
 * The original that this move copied and verified. A mirror's old copy may have files that were not replicated, and an
 * adopted one belongs to Docker.
 */
export function verifiedOriginal(volume: Volume, host: CellId, { job }: DrainMove): string | undefined {
  const end = volume.ended?.['move'];
  if (end?.id !== job || end.outcome !== 'done' || isMirrored(volume)) return undefined;

  const set = volume.sets.find((one) => wasActive(one) && one.epoch === volume.epoch - 1);
  return set?.cellId === host && set.id !== volume.adopted?.set ? set.id : undefined;
}
