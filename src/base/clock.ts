/** An injectable clock, so that tests can use virtual time. */

export interface Clock {
  /** Wall-clock time in ms since 1970. It can jump, so use it only for times that are displayed or stored. */
  now(): number;
  /** Monotonic milliseconds from an arbitrary origin. Use it for all durations and deadlines. */
  monotonic(): number;
  /** Resolves after `ms`; rejects with the signal's reason when it aborts first. */
  sleep(ms: number, signal: AbortSignal): Promise<void>;
  /** Calls `run` once after `ms` unless cancelled. */
  after(ms: number, run: () => void): Timer;
}

export interface Timer {
  cancel(): void;
}

/** What a long operation needs in order to wait and to be cancelled. */
export interface Cancellable {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Sleeps for `ms`. Returns false instead of throwing if the signal aborts, which suits loop conditions. */
export async function pause(clock: Pick<Clock, 'sleep'>, ms: number, signal: AbortSignal): Promise<boolean> {
  try {
    await clock.sleep(ms, signal);
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return !signal.aborted;
}

/** A sleep that can be ended early. Much cheaper than a signal per wait for loops that run constantly. */
export interface WakeableSleep {
  /** Sleeps for `ms`. Returns false if `end` is called or the signal aborts. Supports one wait at a time. */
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

/** How early a timer may fire. The next wait must not target the same tick again. */
const earlyMs = 5;

/**
 * The time until the next multiple of `everyMs` on the monotonic clock. Aligning loops batches their wakeups, which
 * cost more than most of their work on an idle host.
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

/** Resolves when the signal aborts. */
export function whenAborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
}

/** Stops waiting for `work` when the signal aborts, and rejects with its reason. The work itself continues. */
export function abortable<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(signal.reason as Error);
    if (signal.aborted) stop();
    signal.addEventListener('abort', stop, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', stop));
  });
}

/**
 * Calls `close` when the signal aborts, or at once if it already has.
 * @returns a function for the caller's `finally` block, which also calls `close` and stops listening
 */
export function closeOnAbort(signal: AbortSignal, close: () => unknown): () => void {
  const end = (): void => {
    signal.removeEventListener('abort', end);
    close();
  };
  if (signal.aborted) end();
  else signal.addEventListener('abort', end);
  return end;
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
