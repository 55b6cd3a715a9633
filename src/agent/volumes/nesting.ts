/** Runs work inside, or beside, other work. */

/** Runs the work inside one wrapper for each item. The last item is the outermost. */
export function inAll<T, R>(
  all: readonly T[],
  wrap: (item: T, work: () => Promise<R>) => Promise<R>,
  work: () => Promise<R>,
): Promise<R> {
  return all.reduce((inner, item) => () => wrap(item, inner), work)();
}

/** Reads beside a run, which mostly waits. When one of the two fails, the other is ended first. */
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
