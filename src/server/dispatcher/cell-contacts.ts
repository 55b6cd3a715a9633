/**
 * Tracks which cells this server can reach. The leader checks before placing work, because the connection of a host
 * that just died looks alive for ten seconds. Cells with no recent traffic are pinged and have half a second to
 * respond. No pings are sent while there is nothing to place.
 */
import type { Clock } from '../../base/clock.ts';
import type { Socket } from '../../base/socket.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId, Millis } from '../../model/ids.ts';

/** Caps the ping rate during continuous placement. Each round trip costs the server 50 to 100 µs. */
const pingsPerSecond = 1_000;
const leastFreshMs = 200;
/** Ping interval for a connected but unresponsive cell. */
const askAgainMs = 1_000;
/**
 * Wait in steps and process incoming data between them, so a busy server does not mistake its own delay for
 * unresponsive cells.
 */
const stepMs = 50;
const stepsMax = 10;
/** Grace period for a disconnected cell, which may be reconnecting. Shorter than an election. */
const absentAfterMs = 300;
/** How long cells need to connect to a server that has just started. */
export const newServerGraceMs = 4_000;
/** A cell that stays present this long without a connection here must be renewing its lease through another server. */
const livesElsewhereAfterMs = 2 * defaults.presenceTtlMs;

/** How long after its last message a cell needs no ping: 0.2 s with few cells, 1.25 s with 1,250. */
function freshMsFor(cellCount: number): Millis {
  return Math.max(leastFreshMs, (1_000 * cellCount) / pingsPerSecond);
}

interface Line {
  readonly socket: Socket;
  heardAt: Millis;
  /** When the outstanding ping was sent. */
  askedAt: Millis | undefined;
}

export class CellContactTracker {
  readonly #clock: Clock;
  readonly #startedAt: Millis;
  readonly #lines = new Map<CellId, Line>();
  /** For each present cell with no connection to this server, when its absence began. */
  readonly #absentSince = new Map<CellId, Millis>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedAt = clock.monotonic();
  }

  opened(cellId: CellId, socket: Socket): void {
    this.#lines.set(cellId, { socket, heardAt: this.#clock.monotonic(), askedAt: undefined });
    this.#absentSince.delete(cellId);
  }

  /** Records a message from the cell, which defers the next ping. */
  heard(cellId: CellId): void {
    const line = this.#lines.get(cellId);
    if (line === undefined) return;
    line.heardAt = this.#clock.monotonic();
    line.askedAt = undefined;
  }

  /** @param isGoodbye the agent announced its shutdown, so it is not just reconnecting */
  ended(cellId: CellId, isGoodbye = false): void {
    const silentSince = this.#lines.get(cellId)?.askedAt;
    const now = this.#clock.monotonic();
    this.#lines.delete(cellId);
    this.#absentSince.set(cellId, isGoodbye ? now - absentAfterMs : (silentSince ?? now));
  }

  /** Returns the unreachable cells in `present`. Throws the signal's reason on abort. */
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

  /**
   * Pings the cells that are due. Returns promises for first pings only, since the other cells have already been waited
   * for.
   */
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
    // The startup grace period applies only to cells that have never connected.
    const since = this.#absentSince.get(cellId) ?? Math.max(now, this.#startedAt + newServerGraceMs);
    this.#absentSince.set(cellId, since);
    const absentMs = now - since;
    return absentMs < absentAfterMs || absentMs > livesElsewhereAfterMs;
  }
}
