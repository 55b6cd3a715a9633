/** Helpers for maps and lists. */

/** Adds a value to the list under `key`, creating the list if needed. */
export function appendTo<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

/** Like `Promise.all(items.map(work))`, but runs at most `max` at a time. */
export async function mapConcurrently<T, U>(
  items: readonly T[],
  max: number,
  work: (item: T) => Promise<U>,
): Promise<U[]> {
  const results: U[] = [];
  const waiting = items.entries();
  async function worker(): Promise<void> {
    for (const [at, item] of waiting) results[at] = await work(item);
  }
  await Promise.all(Array.from({ length: max }, worker));
  return results;
}

export function setOrDelete<K, V>(map: Map<K, V>, key: K, value: V | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

export const sumBy = <T>(all: readonly T[], weight: (one: T) => number): number =>
  all.reduce((sum, one) => sum + weight(one), 0);

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
