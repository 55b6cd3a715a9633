/** Performs all writes of one leadership term, each guarded by the fence. Events are buffered until `flush`. */

import type { Clock } from '../base/clock.ts';
import type { Rng } from '../base/core/rng.ts';
import { defaultDomain, defaults } from '../model/defaults.ts';
import type { ClusterEvent, EventType } from '../model/event.ts';
import type { Bbs } from '../store/bbs.ts';
import { encode } from '../store/core/codec.ts';
import { domainKey, eventPrefix, strayPrefix } from '../store/core/keys.ts';
import type { Fence, Mutation, Put } from '../store/core/records.ts';
import { keepsStrays } from '../store/core/restore-plan.ts';
import type { ClusterState } from '../store/core/state.ts';
import { newEventKey } from '../store/new-event-key.ts';
import { thinEvents } from './core/thin-events.ts';
import { RunningWrites } from './running-writes.ts';

export interface TermWriterOptions {
  readonly bbs: Bbs;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly fence: Fence;
  /** Called before each write, because the watch may deliver the change before the store responds. */
  readonly expect: (mutations: readonly Mutation[]) => void;
  /** Can annotate each event before it is written. */
  readonly traced?: (event: ClusterEvent) => ClusterEvent;
  readonly signal: AbortSignal;
}

const batchMax = defaults.txnMaxItems;
/** Keeps the store busy while this server does other work. */
const batchesAtOnce = 6;
/**
 * Maximum events of one type per `flush`. Otherwise losing many cells would evict everything else from the event log.
 */
const ownLinesMax = 500;

export class TermWriter {
  readonly #options: TermWriterOptions;
  readonly #lines: Put[] = [];
  /** Event counts by type since the last flush. */
  readonly #noted = new Map<EventType, number>();
  /** The size and the oldest event of the event log when it was last searched for repeated events. */
  #searched = '';
  #revision: number;

  constructor(options: TermWriterOptions) {
    this.#options = options;
    this.#revision = options.fence.revision;
  }

  /**
   * The highest revision that this term has written. The brain waits for the replica to reach it, to avoid repeating
   * decisions.
   */
  get revision(): number {
    return this.#revision;
  }

  /**
   * After a write with an unknown outcome, adopts the store's latest revision, which includes the write if it
   * succeeded. Throws `Unavailable`.
   */
  async learnRevision(): Promise<void> {
    const { bbs, fence, signal } = this.#options;
    const { revision } = await bbs.read([fence.key], { signal });
    this.#revision = Math.max(this.#revision, revision);
  }

  /**
   * Makes one write for each item. It prepares the next writes while the store works. Returns the items that were
   * written. Throws `Fenced` and `Unavailable`.
   */
  async commit<T>(items: readonly T[], mutationOf: (item: T) => Mutation): Promise<T[]> {
    const committed: T[] = [];
    const write = async (batch: readonly T[], mutations: readonly Mutation[]): Promise<void> => {
      (await this.#commit(mutations)).forEach((outcome, place) => {
        if (!outcome.committed) return;
        this.#revision = Math.max(this.#revision, outcome.revision);
        committed.push(batch[place] as T);
      });
    };
    const writes = new RunningWrites(batchesAtOnce);
    try {
      for (let from = 0; from < items.length; ) {
        const mutations = nextBatch(items, from, mutationOf);
        const batch = items.slice(from, from + mutations.length);
        from += batch.length;
        await writes.begin(() => write(batch, mutations));
      }
    } finally {
      await writes.end();
    }
    return committed;
  }

  /** Buffers events until `flush`. Events beyond the per-type limit are only counted. */
  note(events: readonly ClusterEvent[]): void {
    for (const event of events) {
      const count = this.#noted.get(event.type) ?? 0;
      this.#noted.set(event.type, count + 1);
      if (count < ownLinesMax) this.#line(this.#options.traced?.(event) ?? event);
    }
  }

  /** How many more events of this type the next flush will write, so that callers can skip building the rest. */
  roomFor(type: EventType): number {
    return Math.max(0, ownLinesMax - (this.#noted.get(type) ?? 0));
  }

  /** Counts events that the caller skipped because of the limit. */
  noteMore(type: EventType, count: number): void {
    if (count > 0) this.#noted.set(type, (this.#noted.get(type) ?? 0) + count);
  }

  /** Writes the buffered events. Safe to retry, because their keys do not change. */
  async flush(): Promise<void> {
    const at = this.#options.clock.now();
    for (const [type, count] of this.#noted) {
      if (count <= ownLinesMax) continue;
      const message = `${count - ownLinesMax} similar events omitted`;
      this.#line({ v: 1, type, at, subject: 'brain', message });
    }
    this.#noted.clear();
    while (this.#lines.length > 0) {
      const batch = this.#lines.slice(0, batchMax);
      await this.#commit(batch.map((line) => ({ compare: [], puts: [line] })));
      this.#lines.splice(0, batch.length);
    }
  }

  #line(event: ClusterEvent): void {
    const key = newEventKey(event.at, this.#options.rng);
    this.#lines.push({ key, value: encode('event', event) });
  }

  /** Deletes events beyond the retention limit, and thins out repeated ones before the log is full. */
  async trimEvents(state: ClusterState): Promise<void> {
    const { size } = state.events;
    const [oldest] = state.events.keys();
    const { bbs, fence, clock, rng, signal } = this.#options;
    if (oldest !== undefined && size >= defaults.eventsMax)
      await bbs.deleteRange(eventPrefix, eventPrefix + oldest, { fence, signal });
    if (size < defaults.eventsCrowded || this.#searched === `${size} ${oldest}`) return;

    this.#searched = `${size} ${oldest}`;
    const thinnings = thinEvents(state.events, clock.now());
    await this.commit(thinnings, ({ note }) => ({
      compare: [],
      puts: [{ key: newEventKey(note.at, rng), value: encode('event', note) }],
    }));
    const dropped = thinnings.flatMap((thinning) => thinning.dropped);
    await this.commit(dropped, (id) => ({ compare: [], puts: [], deletes: [eventPrefix + id] }));
  }

  /** Deletes the stray records once their retention period has ended. */
  async trimStrays(state: ClusterState): Promise<void> {
    if (state.strays.size + state.strayEnds.size === 0) return;
    const { bbs, fence, clock, signal } = this.#options;
    if (!keepsStrays(state, clock.now()))
      await bbs.deleteRange(strayPrefix, `${strayPrefix}~`, { fence, signal });
  }

  async ensureDefaultDomain(state: ClusterState): Promise<void> {
    const key = domainKey(defaultDomain);
    if (state.domains.has(defaultDomain) || state.corrupt.has(key)) return;
    const updatedAt = this.#options.clock.now();
    const value = encode('domain', { v: 1, name: defaultDomain, ttlSeconds: 0, updatedAt });
    await this.commit([key], () => ({ compare: [{ key, revision: 0 }], puts: [{ key, value }] }));
  }

  #commit(mutations: readonly Mutation[]) {
    const { bbs, fence, expect, signal } = this.#options;
    expect(mutations);
    return bbs.commit(mutations, { fence, signal });
  }
}

/** Batches are limited by record count, because etcd renews no leases while applying them. */
function nextBatch<T>(items: readonly T[], from: number, mutationOf: (item: T) => Mutation): Mutation[] {
  const mutations: Mutation[] = [];
  for (let records = 0; records < batchMax && from + mutations.length < items.length; ) {
    const mutation = mutationOf(items[from + mutations.length] as T);
    mutations.push(mutation);
    records += Math.max(1, mutation.puts.length);
  }
  return mutations;
}
