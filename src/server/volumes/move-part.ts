/** A move has one part for each mirrored database, and one for the other volumes of each source host. */

import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import type { RunningJob } from './running-job.ts';

/** A view of a move that covers only some of its volumes. */
export type PartialMove = Pick<RunningJob, 'context' | 'signal' | 'volumes' | 'save' | 'progress'> & {
  readonly from: CellId;
  readonly to: CellId;
};

/** The destination has all of a part's data. */
export interface Delivery {
  /** Returns the record with the destination as its home. */
  activate(volume: Volume): Volume;
  readonly message: string;
  /** Present after a switchover: files that are current only in the old copy. */
  readonly leftBehind?: string[];
}

export interface MovePart {
  /** Brings the destination up to date while the services are running. It can be repeated. */
  catchUp(): Promise<void>;
  /** Transfers the rest, once the services have stopped. */
  deliver(): Promise<Delivery>;
  close?(): void;
}

export const sourceOf = (move: RunningJob<'move'>, { job }: Volume): CellId =>
  job?.kind === 'move' ? job.from : move.job.from;

export function partialMove(
  move: RunningJob<'move'>,
  volumes: readonly [Volume, ...Volume[]],
  progress: PartialMove['progress'],
): PartialMove {
  const isMember = ({ id }: Volume) => volumes.some((volume) => volume.id === id);

  return {
    context: move.context,
    signal: move.signal,
    from: sourceOf(move, volumes[0]),
    to: move.job.to,
    get volumes() {
      return move.volumes.filter(isMember) as [Volume, ...Volume[]];
    },
    save: (change, ...rest) => move.save((volume) => (isMember(volume) ? change(volume) : volume), ...rest),
    progress,
  };
}
