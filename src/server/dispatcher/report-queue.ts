/**
 * Limits how many reports a server handles concurrently. When 1,250 cells report at once, the store needs seconds to
 * catch up. Starting them all would delay heartbeats and fill the heap with unfinished work.
 */
import type { Clock } from '../../base/clock.ts';
import type { Millis } from '../../model/ids.ts';

/** Handles one report. It must not reject. */
type Work = (waitedMs: Millis) => Promise<void>;

interface Waiting {
  readonly work: Work;
  readonly since: Millis;
}

/** The queue has no limit of its own, because each connection limits its open requests. */
export class ReportQueue {
  readonly #clock: Pick<Clock, 'monotonic'>;
  #room: number;
  /** Queued reports, newest last. */
  #arrived: Waiting[] = [];
  /** These came before all of `#arrived`. The oldest is last, because `shift` is slow on a long list. */
  #next: Waiting[] = [];

  /** @param atOnce how many reports are handled at a time */
  constructor(clock: Pick<Clock, 'monotonic'>, atOnce: number) {
    this.#clock = clock;
    this.#room = atOnce;
  }

  /** Whether a new report would have to wait. */
  get isFull(): boolean {
    return this.#room === 0;
  }

  /** Starts the work now, or queues it in FIFO order. */
  add(work: Work): void {
    if (this.isFull) this.#arrived.push({ work, since: this.#clock.monotonic() });
    else this.#begin(work, 0);
  }

  #begin(work: Work, waitedMs: Millis): void {
    this.#room -= 1;
    void work(waitedMs).then(this.#ended);
  }

  readonly #ended = (): void => {
    this.#room += 1;
    if (this.#next.length === 0) [this.#next, this.#arrived] = [this.#arrived.reverse(), this.#next];
    const waiting = this.#next.pop();
    if (waiting !== undefined) this.#begin(waiting.work, this.#clock.monotonic() - waiting.since);
  };
}
