/**
 * Rate-limits events from cell reports. The event log holds 10,000 entries, and starting 250,000 instances must not
 * evict everything else. Excess events of each type are replaced by one summary with their count.
 */

import type { Clock, Timer } from '../base/clock.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import type { ClusterEvent, EventType } from '../model/event.ts';
import type { CellId } from '../model/ids.ts';
import type { Put } from '../store/bbs.ts';
import { encode } from '../store/core/codec.ts';
import { newEventKey } from '../store/new-event-key.ts';
import type { CommitQueue } from './cell-commits.ts';

/** Maximum number of events per type within `windowMs`. */
const linesMax = 500;
const windowMs = 5_000;

export type CellLine = Pick<ClusterEvent, 'type' | 'subject' | 'message' | 'cause' | 'requestId'>;

export interface CellEvents {
  /** Returns the event's puts, to commit with the change it describes. Empty if the event is over the limit. */
  puts(cellId: CellId, line: CellLine): Put[];
  /** Discards pending summaries. */
  close(): void;
}

export interface CellEventsOptions {
  readonly commits: CommitQueue;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  /** This server's name, used as the subject of summary events. */
  readonly server: string;
}

/** Counts for one event type in the current window. */
interface Tally {
  own: number;
  more: number;
  readonly cells: Set<CellId>;
}

export function createCellEvents({ commits, clock, rng, log, server }: CellEventsOptions): CellEvents {
  let tallies = new Map<EventType, Tally>();
  let timer: Timer | undefined;

  function put(event: ClusterEvent): Put {
    return { key: newEventKey(event.at, rng), value: encode('event', event) };
  }

  async function sumUp(): Promise<void> {
    timer = undefined;
    const ended = tallies;
    tallies = new Map();
    for (const [type, { more, cells }] of ended) {
      if (more === 0) continue;
      const message = `${more} more events omitted from ${cells.size} hosts within ${windowMs / 1_000} s`;
      const summary = put({ v: 1, at: clock.now(), type, subject: server, message });
      try {
        await commits.commit({ compare: [], puts: [summary] });
      } catch (error) {
        log.warn('journal.summary_lost', { type, message, reason: messageOf(error) });
      }
    }
  }

  return {
    puts(cellId, line) {
      timer ??= clock.after(windowMs, () => void sumUp());
      const tally = tallies.get(line.type) ?? { own: 0, more: 0, cells: new Set<CellId>() };
      tallies.set(line.type, tally);
      if (tally.own < linesMax) {
        tally.own += 1;
        return [put({ v: 1, at: clock.now(), cellId, ...line })];
      }
      tally.more += 1;
      tally.cells.add(cellId);
      return [];
    },
    close: () => timer?.cancel(),
  };
}
