/**
 * Which cells this server hears now. The leader asks this before it places something, so that no work goes to a host
 * that has just died. Such a host sends nothing, but its connection seems alive for ten seconds. So cells that were
 * silent lately get a ping and half a second to answer. It costs nothing while nothing is placed.
 */
import type { Clock } from '../../base/clock.ts';
import type { Socket } from '../../base/socket.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId, Millis } from '../../model/ids.ts';

/** Limits the pings while something is placed all the time. A ping and its answer take 50 to 100 µs of the server. */
const pingsPerSecond = 1_000;
const leastFreshMs = 200;
/** A cell that does not answer is asked again this often while it is connected. */
const askAgainMs = 1_000;
/** The wait has steps, and each step reads what arrived. So a busy server does not blame the cells. */
const stepMs = 50;
const stepsMax = 10;
/** A cell without a connection still counts as heard for so long: it may be connecting again. An election takes longer. */
const absentAfterMs = 300;
/** How long cells need to connect to a server that has just started. */
export const newServerGraceMs = 4_000;
/** A cell that is present for so long without a connection here renews its lease at another server, so it is alive. */
const livesElsewhereAfterMs = 2 * defaults.presenceTtlMs;

/** A cell that was heard within this time is not asked: 0.2 s with few cells, 1.25 s with 1,250. */
function freshMsFor(cellCount: number): Millis {
  return Math.max(leastFreshMs, (1_000 * cellCount) / pingsPerSecond);
}

interface Line {
  readonly socket: Socket;
  heardAt: Millis;
  /** When the ping was sent that has no answer yet. */
  askedAt: Millis | undefined;
}

export class CellContactTracker {
  readonly #clock: Clock;
  readonly #startedAt: Millis;
  readonly #lines = new Map<CellId, Line>();
  /** Since when each cell that is present has had no connection here. */
  readonly #absentSince = new Map<CellId, Millis>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedAt = clock.monotonic();
  }

  opened(cellId: CellId, socket: Socket): void {
    this.#lines.set(cellId, { socket, heardAt: this.#clock.monotonic(), askedAt: undefined });
    this.#absentSince.delete(cellId);
  }

  /** The cell sent something, so it need not be asked for a while. */
  heard(cellId: CellId): void {
    const line = this.#lines.get(cellId);
    if (line === undefined) return;
    line.heardAt = this.#clock.monotonic();
    line.askedAt = undefined;
  }

  /** @param isGoodbye the agent said that it stops, so it is not just reconnecting */
  ended(cellId: CellId, isGoodbye = false): void {
    const silentSince = this.#lines.get(cellId)?.askedAt;
    const now = this.#clock.monotonic();
    this.#lines.delete(cellId);
    this.#absentSince.set(cellId, isGoodbye ? now - absentAfterMs : (silentSince ?? now));
  }

  /** The cells among `present` that are not heard. Throws the reason of the signal. */
  async unheard(
    present: Iterable<CellId>,
    { signal }: { readonly signal: AbortSignal },
  ): Promise<ReadonlySet<CellId>> {
    const cells = new Set(present);
    for (const cellId of this.#absentSince.keys()) if (!cells.has(cellId)) this.#absentSince.delete(cellId);
    await this.#untilAnswered(this.#askAll(cells), signal);
    const now = this.#clock.monotonic();
    return new Set([...cells].filter((cellId) => !this.#hears(cellId, now)));
  }

  /** Returns the answers to new pings. For older ones it has waited once already. */
  #askAll(cells: ReadonlySet<CellId>): Promise<void>[] {
    const now = this.#clock.monotonic();
    const freshMs = freshMsFor(cells.size);
    return [...cells].flatMap((cellId): Promise<void>[] => {
      const line = this.#lines.get(cellId);
      if (line === undefined) return [];
      const { askedAt } = line;
      const isDue = askedAt === undefined ? now - line.heardAt >= freshMs : now - askedAt >= askAgainMs;
      if (!isDue) return [];
      const answered = this.#ask(line, now);
      return askedAt === undefined ? [answered] : [];
    });
  }

  async #ask(line: Line, now: Millis): Promise<void> {
    line.askedAt = now;
    if (!(await line.socket.ping())) return;
    line.heardAt = this.#clock.monotonic();
    line.askedAt = undefined;
  }

  async #untilAnswered(answers: readonly Promise<void>[], signal: AbortSignal): Promise<void> {
    if (answers.length === 0) return;
    let isOver = false;
    const all = Promise.all(answers).then(() => {
      isOver = true;
    });
    for (let step = 0; step < stepsMax && !isOver; step++) {
      await Promise.race([all, this.#clock.sleep(stepMs, signal)]);
    }
  }

  #hears(cellId: CellId, now: Millis): boolean {
    const line = this.#lines.get(cellId);
    if (line !== undefined) return line.askedAt === undefined;
    // Only cells that never connected get extra time after the start of the server.
    const since = this.#absentSince.get(cellId) ?? Math.max(now, this.#startedAt + newServerGraceMs);
    this.#absentSince.set(cellId, since);
    const absentMs = now - since;
    return absentMs < absentAfterMs || absentMs > livesElsewhereAfterMs;
  }
}
