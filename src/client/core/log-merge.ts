/**
 * Merges several logs by timestamp. A line is released once no other log can produce an older one: each has sent a
 * newer line, gone briefly quiet or taken too long to open.
 */

/** After this much silence, a log is assumed to have no older lines. */
const quietMs = 250;
/** How long to wait for a log to open. */
const openStallMs = 10_000;
/** The maximum number of queued lines per log, at which its reader must pause. */
const maxQueuedLines = 1_000;

export interface MergedLine {
  readonly stream: string;
  readonly at: number;
  readonly text: string;
  /** The next line continues this one. */
  readonly goesOn?: boolean | undefined;
  /** Lines before this one are missing. */
  readonly isAfterGap?: boolean | undefined;
  /** `note`: a remark about the log itself. */
  readonly channel: 'stdout' | 'stderr' | 'note';
}

interface Stream<Line> {
  readonly queue: Line[];
  /** Set while other streams must wait for this one, which may still deliver older lines. */
  readonly isAwaited: boolean;
  readonly addedAt: number;
  openedAt: number | undefined;
  lastArrivalAt: number;
  newestAt: number;
  stalled: boolean;
  ended: boolean;
}

interface Release<Line> {
  readonly lines: readonly Line[];
  /** Logs that took too long to open. Each is reported once. */
  readonly stalled: readonly string[];
  /** When to call `take` again even if no line arrives. If undefined, wait for a new line. */
  readonly againAt: number | undefined;
}

export class LogMerge<Line extends MergedLine = MergedLine> {
  readonly #streams = new Map<string, Stream<Line>>();

  /** @param isAwaited set for a search, which may go a long time without results */
  add(stream: string, now: number, isAwaited = false): void {
    this.#streams.set(stream, {
      queue: [],
      isAwaited,
      addedAt: now,
      openedAt: isAwaited ? now : undefined,
      lastArrivalAt: now,
      newestAt: Number.NEGATIVE_INFINITY,
      stalled: false,
      ended: false,
    });
  }

  opened(stream: string, now: number): void {
    const entry = this.#streams.get(stream);
    if (entry !== undefined) entry.openedAt ??= now;
  }

  push(line: Line, now: number): void {
    const entry = this.#streams.get(line.stream);
    if (entry === undefined) return;
    entry.openedAt ??= now;
    entry.lastArrivalAt = now;
    entry.newestAt = Math.max(entry.newestAt, line.at);
    entry.queue.push(line);
  }

  /** Marks the stream as ended. Its queued lines are still released. */
  end(stream: string): void {
    const entry = this.#streams.get(stream);
    if (entry === undefined) return;
    entry.ended = true;
    if (entry.queue.length === 0) this.#streams.delete(stream);
  }

  /** Whether the reader of this log must pause. */
  isFull(stream: string): boolean {
    return (this.#streams.get(stream)?.queue.length ?? 0) >= maxQueuedLines;
  }

  take(now: number): Release<Line> {
    const lines: Line[] = [];
    const stalled = this.#markStalled(now);
    for (;;) {
      const [name, oldest] = this.#oldest();
      const head = oldest?.queue[0];
      if (name === undefined || oldest === undefined || head === undefined) {
        return { lines, stalled, againAt: this.#nextStallAt() };
      }
      const againAt = this.#blockedUntil(name, head.at, now);
      if (againAt === Infinity) return { lines, stalled, againAt: this.#nextStallAt() };
      if (againAt !== undefined) return { lines, stalled, againAt };
      lines.push(head);
      oldest.queue.shift();
      if (oldest.ended && oldest.queue.length === 0) this.#streams.delete(name);
    }
  }

  #markStalled(now: number): string[] {
    const names: string[] = [];
    for (const [name, stream] of this.#streams) {
      if (stream.stalled || stream.openedAt !== undefined || now - stream.addedAt < openStallMs) continue;
      stream.stalled = true;
      names.push(name);
    }
    return names;
  }

  #nextStallAt(): number | undefined {
    let at: number | undefined;
    for (const stream of this.#streams.values()) {
      if (stream.stalled || stream.openedAt !== undefined) continue;
      at = Math.min(at ?? Number.POSITIVE_INFINITY, stream.addedAt + openStallMs);
    }
    return at;
  }

  #oldest(): [string, Stream<Line>] | [undefined, undefined] {
    let found: [string, Stream<Line>] | [undefined, undefined] = [undefined, undefined];
    let at = Number.POSITIVE_INFINITY;
    for (const [name, stream] of this.#streams) {
      const head = stream.queue[0];
      if (head === undefined || head.at >= at) continue;
      at = head.at;
      found = [name, stream];
    }
    return found;
  }

  /** The time until which another log may produce a line older than `at`, or undefined if none can. */
  #blockedUntil(mine: string, at: number, now: number): number | undefined {
    let until: number | undefined;
    for (const [name, stream] of this.#streams) {
      if (stream.isAwaited && !stream.ended && stream.queue.length === 0) return Infinity;
      const knows = stream.queue.length > 0 || stream.newestAt >= at;
      if (name === mine || stream.ended || stream.stalled || knows) continue;
      const quietAt =
        stream.openedAt === undefined
          ? stream.addedAt + openStallMs
          : Math.max(stream.openedAt, stream.lastArrivalAt) + quietMs;
      if (quietAt > now) until = Math.min(until ?? Number.POSITIVE_INFINITY, quietAt);
    }
    return until;
  }
}
