/** The real clock. */
import type { Clock } from '../clock.ts';

/** For longer delays, Node fires after 1 ms and prints a warning. */
const timerMaxMs = 2 ** 31 - 1;

/**
 * An offset that puts monotonic time 0 in the distant past. It is independent of the wall clock, so hosts do not tick
 * in lockstep.
 */
const startMs = 1e12;

const timerMs = (ms: number): number => Math.min(Math.max(0, ms), timerMaxMs);

/** A timer of more than 24 days ends after 24 days, so callers must check the time again. */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => Math.floor(startMs + performance.now()),
  after(ms, run) {
    const timer = setTimeout(run, timerMs(ms));
    return { cancel: () => clearTimeout(timer) };
  },
  sleep(ms, signal) {
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(signal.reason as Error);
      const stop = (): void => {
        clearTimeout(timer);
        reject(signal.reason as Error);
      };
      const timer = setTimeout(() => {
        signal.removeEventListener('abort', stop);
        resolve();
      }, timerMs(ms));
      signal.addEventListener('abort', stop, { once: true });
    });
  },
};
