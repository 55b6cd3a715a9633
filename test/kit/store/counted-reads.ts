/**
 * Detects lost writes and stale reads that carry no warning. One writer increments each named counter, so a read shows
 * which acknowledged values it misses. All times come from one clock and delays only favour the server, so a slow
 * machine cannot cause a false failure.
 */
import { type Clock, pause } from '../../../src/base/clock.ts';

/** How stale a read may be without a warning. */
const freshMs = 1_000;
const gapMs = 20;

export interface Shown {
  readonly count: number;
  /** Why the value may be stale, or '' if the server reports it as current. */
  readonly warning: string;
}

export class CountedReads {
  /** Stale reads that were reported as current. */
  readonly lies: string[] = [];
  /** The age of the stalest such read. */
  oldestMs = 0;
  reads = 0;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  /** When each value was acknowledged, by counter name. */
  readonly #acknowledged = new Map<string, number[]>();

  constructor(clock: Clock, signal: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
  }

  /** Increments a counter until the signal aborts. `write` returns whether the value was acknowledged. */
  async count(name: string, write: (count: number) => Promise<boolean>): Promise<void> {
    const acknowledged: number[] = [];
    this.#acknowledged.set(name, acknowledged);
    for (let count = 1; !this.#signal.aborted; count++) {
      if (await write(count)) acknowledged[count] = this.#clock.monotonic();
      await pause(this.#clock, gapMs, this.#signal);
    }
  }

  /** Reads all counters from one server until the signal aborts. `show` returns undefined if there is no response. */
  async read(server: string, show: (name: string) => Promise<Shown | undefined>): Promise<void> {
    while (!this.#signal.aborted) {
      for (const [name, acknowledged] of this.#acknowledged) {
        const askedAt = this.#clock.monotonic();
        const shown = await show(name);
        if (shown?.warning === '') this.#judge(`${server} shows ${name}`, shown.count, acknowledged, askedAt);
      }
      await pause(this.#clock, gapMs, this.#signal);
    }
  }

  /** Returns the last acknowledged value. At the end, every server must show at least this value. */
  last(name: string): number {
    return (this.#acknowledged.get(name)?.length ?? 1) - 1;
  }

  /** Waits until the counter has advanced by a few values. Rejects on abort. */
  async goesOn(name: string): Promise<void> {
    const more = (this.#acknowledged.get(name)?.length ?? 0) + 5;
    while ((this.#acknowledged.get(name)?.length ?? 0) < more) await this.#clock.sleep(gapMs, this.#signal);
  }

  #judge(what: string, shown: number, acknowledged: readonly number[], askedAt: number): void {
    this.reads += 1;
    const missed = acknowledged.findIndex((at, count) => count > shown && at < askedAt - freshMs);
    if (missed < 0) return;
    const ageMs = Math.round(askedAt - (acknowledged[missed] ?? 0));
    this.oldestMs = Math.max(this.oldestMs, ageMs);
    this.lies.push(`${what} = ${shown}; ${missed} was acknowledged ${ageMs} ms before`);
  }
}
