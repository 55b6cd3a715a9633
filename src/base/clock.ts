/** Time as an argument, so that tests can use a virtual clock. */

export interface Clock {
  /**
   * The time of day, in milliseconds since 1970. It jumps when somebody sets the clock, so use it only for times that
   * are shown or stored.
   */
  now(): number;
  /** Milliseconds that never jump, from any start. Use it for every duration and deadline. */
  monotonic(): number;
  /** Resolves after `ms`; rejects with the signal's reason when it aborts first. */
  sleep(ms: number, signal: AbortSignal): Promise<void>;
  /** Calls `run` once after `ms` unless cancelled. */
  after(ms: number, run: () => void): Timer;
}

export interface Timer {
  cancel(): void;
}

/**
 * Waits `ms`, or until the signal aborts. An abort is no error here: returns false then. For loops that check their
 * signal when they wake up.
 */
export async function pause(clock: Pick<Clock, 'sleep'>, ms: number, signal: AbortSignal): Promise<boolean> {
  try {
    await clock.sleep(ms, signal);
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return !signal.aborted;
}

/** A wait that others can end early. For loops that run all the time: it costs much less than a signal for each wait. */
export interface WakeableSleep {
  /** Waits `ms`. False: `end` was called, or the signal has aborted. One wait at a time. */
  take(ms: number): Promise<boolean>;
  /** Ends the wait in progress, if there is one. */
  end(): void;
}

export function wakeableSleep(clock: Pick<Clock, 'after'>, signal: AbortSignal): WakeableSleep {
  let end: (() => void) | undefined;
  signal.addEventListener('abort', () => end?.(), { once: true });
  return {
    take: (ms) =>
      new Promise((resolve) => {
        if (signal.aborted) return resolve(false);
        const timer = clock.after(ms, () => resolve(true));
        end = () => {
          timer.cancel();
          resolve(false);
        };
      }),
    end: () => end?.(),
  };
}

/** A timer may fire so much too early. The next wait must then skip that beat. */
const earlyMs = 5;

/**
 * How long it is until the next multiple of `everyMs` on the monotonic clock. Loops that wait like this wake the process
 * together. On an idle host, waking up costs more than most of their work.
 */
export function toNextBeat(clock: Pick<Clock, 'monotonic'>, everyMs: number): number {
  return everyMs + earlyMs - ((clock.monotonic() + earlyMs) % everyMs);
}

/** Rejects with the signal's reason when it aborts. Never resolves. */
export function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    if (signal.aborted) return reject(signal.reason as Error);
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });
}

/**
 * Rejects with `makeError()` when `work` takes longer than `ms`. The work gets a signal that aborts then, or when the
 * outer signal does, and must stop.
 */
export async function withDeadline<T>(
  clock: Clock,
  ms: number,
  outer: AbortSignal,
  makeError: () => Error,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  outer.throwIfAborted();
  const inner = new AbortController();
  const stop = (): void => inner.abort(outer.reason);
  outer.addEventListener('abort', stop, { once: true });
  const timer = clock.after(ms, () => inner.abort(makeError()));
  const aborted = new Promise<never>((_, reject) => {
    inner.signal.addEventListener('abort', () => reject(inner.signal.reason as Error), { once: true });
  });
  try {
    return await Promise.race([work(inner.signal), aborted]);
  } finally {
    timer.cancel();
    outer.removeEventListener('abort', stop);
  }
}

/**
 * Rejects with `makeError()` when `work` takes longer than `ms`. The work itself continues, and its result is ignored.
 * It is much cheaper than `withDeadline`: for calls that happen thousands of times a second.
 */
export function within<T>(
  clock: Pick<Clock, 'after'>,
  ms: number,
  makeError: () => Error,
  work: Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(ms, () => reject(makeError()));
    const settle =
      <A>(say: (what: A) => void) =>
      (what: A): void => {
        timer.cancel();
        say(what);
      };
    work.then(settle(resolve), settle(reject));
  });
}
