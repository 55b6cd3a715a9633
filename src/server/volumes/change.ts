/** Updates several volume records in one transaction. */

import type { EventType } from '../../model/event.ts';
import type { Volume } from '../../model/volume.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import { droppedCopies } from '../../rules/volume-jobs.ts';
import type { Put, StoredRecord } from '../../store/bbs.ts';
import { discardKey, volumeKey } from '../../store/core/keys.ts';
import type { ApiContext, Call } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { noSuchVolume } from './lookup.ts';

export interface VolumeLine {
  readonly type: EventType;
  readonly message: string;
}

/** Other records that change in the same transaction. */
export interface Alongside {
  readonly keys: readonly string[];
  /** May throw, and may be called more than once. */
  decide(records: readonly (StoredRecord | undefined)[]): {
    readonly puts: readonly Put[];
    readonly deletes: readonly string[];
  };
}

export interface VolumeChange {
  /** Returns the same object to make no change. May throw, and may be called more than once. */
  readonly change: (volume: Volume) => Volume;
  /** The event to log for each volume that changes. */
  readonly line?: VolumeLine | ((volume: Volume) => VolumeLine | undefined) | undefined;
  readonly alongside?: Alongside | undefined;
}

/** Updates the volumes and instructs cells to delete any copies that the change drops. Returns the updated records. */
export async function changeVolumes(
  context: ApiContext,
  call: Call,
  ids: readonly VolumeId[],
  { change, line, alongside }: VolumeChange,
): Promise<Volume[]> {
  const keys = [...ids.map(volumeKey), ...(alongside?.keys ?? [])];
  const { result } = await write(context, call, keys, (records) => {
    const puts: Put[] = [];
    const result = ids.map((id, place) => {
      const before = decodeRecord('volume', records[place]);
      if (before === undefined) throw noSuchVolume(context.replica.state, id);
      const after = change(before);
      if (after === before) return before;

      puts.push(put(volumeKey(id), after), ...discardGivenUp(before, after, context.clock.now()));
      const event = typeof line === 'function' ? line(before) : line;
      if (event !== undefined) {
        const message = clipReason(event.message);
        puts.push(putEvent(context, call, { type: event.type, subject: volumeText(id), message }));
      }
      return after;
    });

    const others = alongside?.decide(records.slice(ids.length));
    return { puts: [...puts, ...(others?.puts ?? [])], deletes: others?.deletes, result };
  });
  return result;
}

/** Returns deletion requests for the standby copies and spares that a change drops. */
export const discardGivenUp = (before: Volume, after: Volume, at: number): Put[] =>
  droppedCopies(before, after).map((set) =>
    put(discardKey(set.cellId, set.id), { v: 1, ...set, volumeId: before.id, at }),
  );
