/**
 * Precomputes which failures the cluster would survive, for `skep status`. It works in short slices to avoid blocking
 * the server.
 */
import type { Clock } from '../base/clock.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import { defaults } from '../model/defaults.ts';
import type { ClusterState, Touched } from '../store/core/state.ts';
import type { Replica } from '../store/replica.ts';
import { LateUsage } from './core/auction/usage.ts';
import type { CellsOf } from './core/plan/plan.ts';
import { type Survival, survivalSteps } from './core/plan/survive.ts';

export interface SurvivalWatchOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
}

export interface SurvivalWatch {
  /** The latest result. Its `revision` identifies the state it was computed from. */
  current(): Survival | undefined;
  /** Shares the cached cell usage with plans. */
  readonly cellsOf: CellsOf;
  readonly done: Promise<void>;
}

/** A timer that fires this late indicates that the server is busy. */
const lateMs = 50;
const busyChanges = 100;
/** A virtual clock stands still during a slice, so the number of steps needs a limit too. */
const stepsMax = 256;

export function createSurvivalWatch(options: SurvivalWatchOptions): SurvivalWatch {
  const watch = new Watch(options);
  return { current: () => watch.answer, cellsOf: (state) => watch.usage.cells(state), done: watch.done };
}

class Watch {
  answer: Survival | undefined;
  readonly done: Promise<void>;
  readonly #options: SurvivalWatchOptions;
  readonly usage = new LateUsage();
  #isOld = true;
  /** How many LRPs have changed since the last pause began. */
  #changes = 0;

  constructor(options: SurvivalWatchOptions) {
    const { replica, clock, rng, log, signal } = options;
    this.#options = options;
    const loop = startLoop({
      name: 'survival',
      clock,
      log,
      rng,
      signal,
      everyMs: defaults.convergeSweepMs,
      debounceMs: defaults.survivalQuietMs,
      maxDelayMs: defaults.survivalMaxDelayMs,
      pass: () => this.#pass(),
    });
    const unsubscribe = replica.subscribe((touched) => {
      this.#hear(touched);
      if (this.#isOld) loop.wake();
    });
    this.done = loop.done.finally(unsubscribe);
  }

  #hear(touched: Touched): void {
    const { all, cells, assignments, lrps, tasks, settings } = touched;
    this.usage.hear(touched);
    this.#changes += lrps.size;
    this.#isOld ||= all || settings || [cells, assignments, lrps, tasks].some(({ size }) => size > 0);
  }

  async #pass(): Promise<void> {
    const { replica, clock, signal } = this.#options;
    if (!this.#isOld || replica.staleReason === undefined) return;
    this.#isOld = false;

    const { state } = replica;
    try {
      this.answer = await this.#work(state);
    } catch (error) {
      this.#isOld = true;
      throw error;
    }
    await clock.sleep(defaults.survivalEveryMs, signal);
  }

  async #work(state: ClusterState): Promise<Survival> {
    const { clock } = this.#options;
    const steps = survivalSteps({ state, cells: () => this.usage.cells(state) });
    let step = steps.next();
    while (step.done !== true) {
      const until = clock.monotonic() + defaults.survivalSliceMs;
      for (let count = 0; count < stepsMax && step.done !== true && clock.monotonic() < until; count++) {
        step = steps.next();
      }
      if (step.done !== true) await this.#rest();
    }
    return step.value;
  }

  /**
   * Pauses longer if the server is busy, as shown by a late timer or many changes. Serving cells matters more than this
   * analysis.
   */
  async #rest(): Promise<void> {
    const { clock, signal } = this.#options;
    const dueAt = clock.monotonic() + defaults.survivalPauseMs;
    this.#changes = 0;
    await clock.sleep(defaults.survivalPauseMs, signal);
    if (clock.monotonic() - dueAt > lateMs || this.#changes > busyChanges)
      await clock.sleep(defaults.survivalBusyPauseMs, signal);
  }
}
