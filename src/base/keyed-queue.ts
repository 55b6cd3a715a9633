/**
 * Runs one job per key at a time, with an overall concurrency limit. While a key is busy, only its newest job stays
 * queued, because that has the latest state.
 */

export interface KeyedQueue<K> {
  /** Runs `work` once the key is idle, replacing any job already queued for it. */
  push(key: K, work: () => Promise<void>): void;
  /** The number of running and queued jobs. */
  readonly size: number;
  /** Resolves when no jobs are running or queued. */
  idle(): Promise<void>;
}

/** Passes job errors to `onError` and continues. */
export function keyedQueue<K>(concurrency: number, onError: (key: K, error: unknown) => void): KeyedQueue<K> {
  const waiting = new Map<K, () => Promise<void>>();
  const running = new Set<K>();
  let onIdle: (() => void)[] = [];

  function next(): void {
    for (const [key, work] of waiting) {
      if (running.size >= concurrency) return;
      if (running.has(key)) continue;
      waiting.delete(key);
      running.add(key);
      void run(key, work);
    }
    if (running.size > 0 || waiting.size > 0) return;
    const done = onIdle;
    onIdle = [];
    for (const resolve of done) resolve();
  }

  async function run(key: K, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      onError(key, error);
    } finally {
      running.delete(key);
      next();
    }
  }

  return {
    push(key, work) {
      waiting.set(key, work);
      next();
    },
    get size() {
      return running.size + waiting.size;
    },
    idle() {
      if (running.size === 0 && waiting.size === 0) return Promise.resolve();
      return new Promise((resolve) => onIdle.push(resolve));
    },
  };
}
