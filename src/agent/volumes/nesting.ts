/** Helpers for nested and concurrent work. */

/** Runs the work inside one wrapper for each item. The last item is the outermost. */
export function inAll<T, R>(
  all: readonly T[],
  wrap: (item: T, work: () => Promise<R>) => Promise<R>,
  work: () => Promise<R>,
): Promise<R> {
  return all.reduce((inner, item) => () => wrap(item, inner), work)();
}

/**
 * Runs `read` concurrently with `run`, which mostly waits. If either fails, aborts and awaits the other before
 * throwing.
 */
export async function beside<T>(
  signal: AbortSignal,
  run: (signal: AbortSignal) => Promise<unknown>,
  read: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const failed = new AbortController();
  const either = AbortSignal.any([signal, failed.signal]);
  const running = run(either);
  const reading = read(either);
  await Promise.all(
    [running, reading].map((promise) => promise.catch((error: unknown) => failed.abort(error))),
  );
  failed.signal.throwIfAborted();
  return await reading;
}
