/**
 * Runs work for keys: one piece at a time for each key, and a limited number in all. While a key is busy, only its
 * newest work waits, because that knows the latest state.
 */

export interface KeyedQueue<K> {
  /** Runs `work` as soon as no other work for this key runs. It replaces work that waits for the key. */
  push(key: K, work: () => Promise<void>): void;
  /** Number of keys with work that runs or waits. */
  readonly size: number;
  /** Resolves when nothing runs and nothing waits. */
  idle(): Promise<void>;
}

/** `onError` gets the errors of the work. The queue then continues. */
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
