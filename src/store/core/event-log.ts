/**
 * A bounded in-memory copy of the latest events, oldest first. Concurrent events arrive in any order, so the map is
 * sorted lazily on read.
 */
import type { ClusterEvent } from '../../model/event.ts';
import { LastRequests } from './requests.ts';

export class EventLog {
  readonly #events = new Map<string, ClusterEvent>();
  /** The event IDs, kept sorted. */
  readonly #ids: string[] = [];
  readonly #max: number;
  /** Whether the map is sorted like the ids. */
  #inOrder = true;
  /** The latest store backup event for each server. Retained even after it is evicted from the log. */
  readonly lastBackups = new Map<string, ClusterEvent>();
  readonly requests = new LastRequests();

  /** @param max the number of events to retain. The oldest are evicted first */
  constructor(max: number) {
    this.#max = max;
  }

  /** The live map, sorted by id. */
  get events(): ReadonlyMap<string, ClusterEvent> {
    if (!this.#inOrder) this.#order();
    return this.#events;
  }

  /** Adds or replaces an event. Returns false if the log is full and the event is older than all others. */
  put(id: string, event: ClusterEvent): boolean {
    const isBackup = event.type === 'backup.saved' || event.type === 'backup.failed';
    if (isBackup && event.at >= (this.lastBackups.get(event.subject)?.at ?? 0))
      this.lastBackups.set(event.subject, event);
    if (!this.#events.has(id)) this.#insert(id);
    this.#events.set(id, event);
    this.requests.note(event);
    while (this.#ids.length > this.#max) this.#drop(this.#ids.shift() ?? '');
    return this.#events.has(id);
  }

  delete(id: string): void {
    if (this.#drop(id)) this.#ids.splice(this.#place(id), 1);
  }

  #drop(id: string): boolean {
    this.requests.forget(this.#events.get(id));
    return this.#events.delete(id);
  }

  #insert(id: string): void {
    const at = this.#place(id);
    if (at === this.#ids.length) this.#ids.push(id);
    else {
      this.#ids.splice(at, 0, id);
      this.#inOrder = false;
    }
  }

  /** A map keeps the order of insertion, so all events are inserted again. */
  #order(): void {
    const known = new Map(this.#events);
    this.#events.clear();
    for (const id of this.#ids) {
      const event = known.get(id);
      if (event !== undefined) this.#events.set(id, event);
    }
    this.#inOrder = true;
  }

  /** Returns the ID's index or insertion point. */
  #place(id: string): number {
    const last = this.#ids.at(-1);
    if (last === undefined || last < id) return this.#ids.length;
    let low = 0;
    let high = this.#ids.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ids[middle] ?? '') < id) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
