/**
 * Returns a function that runs jobs one at a time, in the order in which they are submitted. A failed job does not
 * affect the next one.
 */
export function serialQueue(): <T>(job: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (job) => {
    const result = last.then(job);
    last = result.catch(() => undefined);
    return result;
  };
}
