/**
 * A simulated cluster and its clock. A checker violation stops the run immediately, and is thrown from the pending
 * `advance` or `until`.
 */
import type { Clock } from '../../src/base/clock.ts';
import { type VirtualClock, virtualClock } from '../kit/virtual-clock.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';
import { EventLog } from './event-log.ts';

/** A safety invariant was violated. */
export class SafetyError extends Error {}

export type StageOptions = Omit<ClusterOptions, 'clock' | 'log' | 'fail'> & {
  /** The initial wall-clock time. */
  readonly startMs?: number | undefined;
  /** Receives each log line immediately. */
  readonly print?: ((line: string) => void) | undefined;
};

export class Stage {
  readonly cluster: Cluster;
  readonly log: EventLog;
  readonly #time: VirtualClock;
  #broken: string | undefined;
  #steps = 0;

  constructor(options: StageOptions) {
    this.#time = virtualClock(options.dump?.at ?? options.startMs);
    this.log = new EventLog(() => this.#time.now(), options.print);
    const fail = (message: string): void => this.#fail(message);
    this.cluster = new Cluster({ ...options, clock: this.#steppedClock(), log: this.log, fail });
  }

  /** The number of simulation steps so far. */
  get steps(): number {
    return this.#steps;
  }

  get now(): number {
    return this.#time.now();
  }

  /** Calls `run` after `ms` of virtual time. */
  after(ms: number, run: () => void): void {
    this.#time.after(ms, run);
  }

  async advance(ms: number): Promise<void> {
    await this.#time.advance(ms);
    this.#check();
  }

  /** Advances until the condition holds, and returns the elapsed time. Throws after `maxMs`. */
  async until(condition: () => boolean, maxMs: number): Promise<number> {
    const since = this.now;
    await this.#time.advanceUntil(condition, maxMs);
    this.#check();
    return this.now - since;
  }

  #steppedClock(): Clock {
    const time = this.#time;
    return {
      now: () => time.now(),
      monotonic: () => time.monotonic(),
      sleep: (ms, signal) => time.sleep(ms, signal),
      after: (ms, run) =>
        time.after(ms, () => {
          this.#check();
          run();
        }),
    };
  }

  #check(): void {
    this.#steps += 1;
    this.cluster.containers.look();
    if (this.#broken !== undefined) throw new SafetyError(this.#broken);
  }

  #fail(message: string): void {
    this.log.add('BROKEN', message);
    this.#broken ??= message;
  }
}
