/** Coalesces identical requests, but never gives a caller a result from a request that started before its call. */

export type SharedQuestions<T> = (key: string, ask: () => Promise<T>) => Promise<T>;

/** Callers arriving during a request share one follow-up request per key. */
export function sharedQuestions<T>(): SharedQuestions<T> {
  /** In-flight requests. Each promise resolves when its request settles. */
  const asked = new Map<string, Promise<void>>();
  const next = new Map<string, Promise<T>>();

  function begin(key: string, ask: () => Promise<T>): Promise<T> {
    const answer = ask();
    const over = (): void => void asked.delete(key);
    asked.set(key, answer.then(over, over));
    return answer;
  }

  return (key, ask) => {
    const before = asked.get(key);
    if (before === undefined) return begin(key, ask);
    const waiting = next.get(key);
    if (waiting !== undefined) return waiting;
    const answer = before.then(() => {
      next.delete(key);
      return begin(key, ask);
    });
    next.set(key, answer);
    return answer;
  };
}
