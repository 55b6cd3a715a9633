/**
 * The reconciliation loop behind every controller. It runs a pass after each event and also periodically, so a missed
 * event only causes a delay. Passes never overlap, and a failed one is retried with exponential backoff.
 */
import { type Clock, pause, toNextBeat, wakeableSleep } from './clock.ts';
import { backoffMs } from './core/backoff.ts';
import { messageOf } from './core/errors.ts';
import type { Rng } from './core/rng.ts';
import type { Log } from './log.ts';

export interface LoopOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly rng: Rng;
  readonly signal: AbortSignal;
  /** The maximum interval between full passes. */
  readonly everyMs: number;
  /** Aligns full passes with the process's other timers; see `toNextBeat`. For loops that run constantly. */
  readonly isOnBeat?: boolean;
  /** How long to wait for more wakes before running a pass. */
  readonly debounceMs: number;
  /** The maximum delay between the first wake and its pass. */
  readonly maxDelayMs: number;
  /** `sweep` is true on the first pass, and when the interval caused the pass. */
  pass(cause: { readonly sweep: boolean }): Promise<void>;
}

export interface Loop {
  /** Requests a pass soon. Safe to call at any time and any rate. */
  wake(): void;
  /** Like `wake`, but starts the pass immediately if the loop has been idle. */
  hurry(): void;
  /** Resolves once the signal has aborted and the last pass has ended. */
  readonly done: Promise<void>;
}

export function startLoop(options: LoopOptions): Loop {
  const rest = wakeableSleep(options.clock, options.signal);
  let woken = false;
  let wokenAt = 0;
  let mustGather = false;
  const hurry = (): void => {
    if (!woken) wokenAt = options.clock.monotonic();
    woken = true;
    rest.end();
  };
  const wake = (): void => {
    mustGather = true;
    hurry();
  };

  /** Waits for a wake or the end of the interval. Returns true if the interval elapsed. */
  async function idle(untilMs: number): Promise<boolean> {
    if (woken) return false;
    const leftMs = untilMs - options.clock.monotonic();
    return leftMs <= 0 || (await rest.take(leftMs));
  }

  /** Debounces wakes, for at most `maxDelayMs` after the first. */
  async function settle(): Promise<void> {
    const latest = wokenAt + options.maxDelayMs;
    do {
      const left = latest - options.clock.monotonic();
      if (left <= 0) return;
      woken = false;
      if (options.debounceMs > 0)
        await pause(options.clock, Math.min(options.debounceMs, left), options.signal);
    } while (woken && !options.signal.aborted);
  }

  async function run(): Promise<void> {
    let failures = 0;
    let sweepAt = options.clock.monotonic();
    let endedAt = sweepAt;
    while (!options.signal.aborted) {
      const due = await idle(sweepAt);
      if (options.signal.aborted) return;
      if (!due && (mustGather || wokenAt - endedAt < options.debounceMs)) await settle();
      const sweep = due || options.clock.monotonic() >= sweepAt;
      if (sweep) sweepAt = nextSweep(options);
      woken = false;
      mustGather = false;
      try {
        await options.pass({ sweep });
        failures = 0;
      } catch (error) {
        if (options.signal.aborted) return;
        failures += 1;
        const waitMs = backoffMs({ firstMs: 100, maxMs: 10_000 }, failures, options.rng);
        options.log.warn('loop.pass_failed', { loop: options.name, reason: messageOf(error), waitMs });
        await pause(options.clock, waitMs, options.signal);
        sweepAt = options.clock.monotonic();
      }
      endedAt = options.clock.monotonic();
    }
  }

  return { wake, hurry, done: run() };
}

function nextSweep({ clock, everyMs, isOnBeat = false }: LoopOptions): number {
  return clock.monotonic() + (isOnBeat ? toNextBeat(clock, everyMs) : everyMs);
}
