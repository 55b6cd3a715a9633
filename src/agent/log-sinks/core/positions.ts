/** Tracks one sink's progress through each log: which lines are confirmed, in flight or pending. */
import { z } from 'zod';
import { type SinkProgress, sinkProgressSchema } from '../../../api/log-sinks/sink-protocol.ts';
import type { LogEntry } from '../../logs/core/log-entry.ts';
import type { StoredLog } from '../../logs/core/stored-log.ts';

const byLog = z.array(z.tuple([z.string(), z.number().min(0)]));

export const savedPositionsSchema = sinkProgressSchema.pick({ refused: true, deleted: true }).extend({
  since: z.number(),
  confirmed: byLog,
  waiting: byLog,
  unsaid: z.number(),
});

interface Unconfirmed {
  readonly next: number;
  /** The timestamp of the log's first line. */
  readonly from: number;
  readonly hasDeleted: boolean;
}

/** The maximum time for a new sink to reach a cell. */
const slackMs = 10_000;

export class Positions {
  refused: SinkProgress['refused'];
  deleted: SinkProgress['deleted'];
  /**
   * Forwarding starts at each log's first line from this time. After that only positions are used, so clock jumps are
   * harmless.
   */
  #since: number;
  #confirmed = new Map<string, number>();
  readonly #unconfirmed = new Map<string, Unconfirmed>();
  /** For each log, the position up to which all lines predate the sink. */
  readonly #skipped = new Map<string, number>();
  readonly #advanced = new Set<string>();
  /** The time of the oldest line that has not been read. */
  #waiting = new Map<string, number>();
  /** Deleted logs not yet reported to the target, and how many of them the in-flight lines report. */
  #unsaid = 0;
  #saying = 0;

  constructor(since: number) {
    this.#since = since;
  }

  /** Restores saved state. Returns false, changing nothing, if the text is corrupt. */
  load(text: string): boolean {
    try {
      const saved = savedPositionsSchema.parse(JSON.parse(text));
      [this.refused, this.deleted] = [saved.refused, saved.deleted];
      [this.#since, this.#unsaid] = [saved.since, saved.unsaid];
      [this.#confirmed, this.#waiting] = [new Map(saved.confirmed), new Map(saved.waiting)];
      return true;
    } catch {
      return false;
    }
  }

  text(): string {
    const sent = [...this.#unconfirmed].map(([key, { from }]) => [key, from] as const);
    return JSON.stringify({
      refused: this.refused,
      deleted: this.deleted,
      since: this.#since,
      confirmed: [...this.#confirmed],
      waiting: [...new Map([...this.#waiting, ...sent])],
      unsaid: this.#unsaid,
    } satisfies z.infer<typeof savedPositionsSchema>);
  }

  /** Forgets the logs that the cell has deleted, and returns those that may have new lines for the sink. */
  due(logs: readonly StoredLog[], applications: readonly string[], now: number): StoredLog[] {
    // Otherwise a cell whose clock is behind would mistake new lines for old ones.
    if (now < this.#since) this.#since = now - slackMs;
    const all = new Map(logs.map((log) => [log.key, log]));
    const isWanted = ({ application = '' }: StoredLog): boolean =>
      applications.length === 0 || applications.includes(application);
    for (const key of this.#waiting.keys()) {
      const log = all.get(key);
      if (log !== undefined && isWanted(log)) continue;
      this.#waiting.delete(key);
      if (log !== undefined) continue;
      this.#unsaid += 1;
      this.#countDeleted(now);
    }
    for (const positions of [this.#confirmed, this.#skipped]) {
      for (const key of positions.keys()) if (!all.has(key)) positions.delete(key);
    }
    return logs.filter((log) => isWanted(log) && (this.#waiting.has(log.key) || !this.#isDone(log)));
  }

  #isDone({ key, isEnded, next, lastAt }: StoredLog): boolean {
    const { position, since = -Infinity } = this.startOf(key);
    return isEnded && (position >= next || lastAt < since);
  }

  startOf(key: string): { readonly position: number; readonly since?: number } {
    const position = this.#unconfirmed.get(key)?.next ?? this.#confirmed.get(key);
    return position === undefined
      ? { position: this.#skipped.get(key) ?? 0, since: this.#since }
      : { position };
  }

  /** Marks entries as in flight. The log may have more after them. */
  took(key: string, entries: readonly LogEntry[], next: number): void {
    const [first, last] = [entries[0], entries.at(-1)];
    if (first === undefined && this.startOf(key).since !== undefined) this.#skipped.set(key, next);
    if (first === undefined || last === undefined) return;
    const { from = first.at, hasDeleted = false } = this.#unconfirmed.get(key) ?? {};
    const isDeleted = entries.some((entry) => entry.kind === 'gap' && entry.reason === 'deleted');
    this.#unconfirmed.set(key, { next, from, hasDeleted: hasDeleted || isDeleted });
    this.#waiting.set(key, last.at);
  }

  /** @param at the time of the log's oldest unread line, or undefined if there is none */
  setWaiting(key: string, at: number | undefined): void {
    if (at === undefined) this.#waiting.delete(key);
    else this.#waiting.set(key, at);
  }

  isWaiting(key: string): boolean {
    return this.#waiting.has(key);
  }

  /** Returns the number of deleted logs that the next batch must report. */
  takeUnsaid(): number {
    const count = this.#unsaid - this.#saying;
    this.#saying = this.#unsaid;
    return count;
  }

  /** The logs whose confirmed position has changed since the last call. */
  takeAdvanced(): string[] {
    const keys = [...this.#advanced];
    this.#advanced.clear();
    return keys;
  }

  get hasUnconfirmed(): boolean {
    return this.#unconfirmed.size > 0 || this.#saying > 0;
  }

  /** The time of the oldest pending line, or Infinity if there is none. */
  get oldestWaiting(): number {
    return [...this.#waiting.values()].reduce((low, at) => Math.min(low, at), Infinity);
  }

  /** Marks all in-flight lines as delivered. */
  confirm(now: number): void {
    for (const [key, { next, hasDeleted }] of this.#unconfirmed) {
      this.#confirmed.set(key, next);
      this.#advanced.add(key);
      if (hasDeleted) this.#countDeleted(now);
    }
    this.#unconfirmed.clear();
    [this.#unsaid, this.#saying] = [this.#unsaid - this.#saying, 0];
  }

  /** Marks all in-flight lines as pending again. */
  rewind(): void {
    for (const [key, { from }] of this.#unconfirmed) this.#waiting.set(key, from);
    this.#unconfirmed.clear();
    this.#saying = 0;
  }

  #countDeleted(at: number): void {
    this.deleted = { count: (this.deleted?.count ?? 0) + 1, at };
  }
}
