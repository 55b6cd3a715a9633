/**
 * A simulated OS process. All input arrives through `deliver` or its clock. That lets it be paused like SIGSTOP (input
 * queues up, and time jumps on resume) or killed like SIGKILL (no more input arrives).
 */
import type { Clock } from '../../src/base/clock.ts';
import { sleepOn } from '../kit/virtual-clock.ts';

export class SimProcess {
  readonly name: string;
  /** The only clock that the process may see. */
  readonly clock: Clock;
  /** Aborts when the process is killed, to release resources held on its behalf. */
  readonly death: AbortSignal;
  /** The latest store revision that the process has received in assignments. */
  seenRevision = -1;
  readonly #world: Clock;
  readonly #dying = new AbortController();
  readonly #waiting: (() => void)[] = [];
  #pauses = 0;
  #disturbances = 0;

  /** @param skewMs returns how far its host's wall clock is ahead */
  constructor(name: string, world: Clock, skewMs = (): number => 0) {
    this.name = name;
    this.#world = world;
    this.death = this.#dying.signal;
    const clock: Clock = {
      now: () => world.now() + skewMs(),
      monotonic: () => world.monotonic(),
      after: (ms, run) => {
        let cancelled = false;
        const timer = world.after(ms, () => this.deliver(() => cancelled || run()));
        return {
          cancel() {
            cancelled = true;
            timer.cancel();
          },
        };
      },
      sleep: (ms, signal) => sleepOn(clock, ms, signal),
    };
    this.clock = clock;
  }

  get isAlive(): boolean {
    return !this.death.aborted;
  }

  get isPaused(): boolean {
    return this.#pauses > 0;
  }

  /** The number of times it has been paused or killed. */
  get disturbances(): number {
    return this.#disturbances;
  }

  /** Delivers external events in order. They are queued while the process is paused, and dropped once it is dead. */
  deliver(run: () => void): void {
    if (!this.isAlive) return;
    if (this.isPaused || this.#waiting.length > 0) this.#waiting.push(run);
    else run();
  }

  /** Pauses nest, so each needs its own `resume`. */
  pause(): void {
    this.#pauses += 1;
    this.#disturbances += 1;
  }

  resume(): void {
    this.#pauses -= 1;
    if (!this.isPaused) this.#catchUp();
  }

  kill(): void {
    this.#disturbances += 1;
    this.#dying.abort();
    this.#waiting.length = 0;
  }

  /** Runs one queued event per turn, like an event loop. */
  #catchUp(): void {
    this.#world.after(0, () => {
      if (this.isPaused) return;
      const run = this.#waiting[0];
      if (run === undefined) return;
      this.#waiting.shift();
      run();
      if (this.#waiting.length > 0) this.#catchUp();
    });
  }
}

/**
 * Waits for an external operation, whose result arrives through `deliver`. Rejects when the signal aborts.
 * @param begin starts the operation, given its success and failure callbacks
 */
export function awaited<T>(
  process: SimProcess,
  signal: AbortSignal,
  begin: (done: (value: T) => void, failed: (error: Error) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const giveUp = (): void => reject(signal.reason as Error);
    if (signal.aborted) return giveUp();
    signal.addEventListener('abort', giveUp, { once: true });
    const settle = (run: () => void): void =>
      process.deliver(() => {
        signal.removeEventListener('abort', giveUp);
        run();
      });
    begin(
      (value) => settle(() => resolve(value)),
      (error) => settle(() => reject(error)),
    );
  });
}
