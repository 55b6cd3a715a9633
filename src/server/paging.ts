/** Splits long lists into pages, sorted by key. */
import type { KeysInOrder } from '../store/core/sorted-keys.ts';

export interface Page<T> {
  readonly rows: T[];
  /** The key of the last row. Absent on the last page. */
  readonly next?: string;
}

/**
 * The first `limit` rows. `row` makes the row of an entry, or returns undefined when a filter drops it. No more entries
 * are read than the page needs.
 */
export function pageOf<E, T>(
  entries: Iterable<readonly [key: string, entry: E]>,
  limit: number,
  row: (entry: E) => T | undefined,
): Page<T> {
  const rows: T[] = [];
  let last = '';
  for (const [key, entry] of entries) {
    const made = row(entry);
    if (made === undefined) continue;
    if (rows.length === limit) return { rows, next: last };
    rows.push(made);
    last = key;
  }
  return { rows };
}

/** The entries of a map, sorted by key, beginning after `after`. Only the entries that are read cost time. */
export function* inOrder<K extends string, E>(
  map: ReadonlyMap<K, E>,
  order: KeysInOrder<K>,
  after: string | undefined,
): Generator<readonly [key: K, entry: E]> {
  for (const key of order.from(after)) {
    const entry = map.get(key);
    if (entry !== undefined) yield [key, entry];
  }
}

const portionSize = 1_000;

/**
 * Sorts keys in batches of 1,000. Each batch scans all keys, which is much cheaper than sorting them all. Use it for
 * rarely needed lists.
 * @param keys called again for each batch
 */
export function* keysInOrder<K extends string>(
  keys: () => Iterable<K>,
  from: string | undefined,
): Generator<K> {
  let portion = smallest(keys(), from);
  while (portion.length > 0) {
    yield* portion;
    if (portion.length < portionSize) return;
    portion = smallest(keys(), portion.at(-1));
  }
}

/** The next batch of keys after `from`. */
function smallest<K extends string>(keys: Iterable<K>, from: string | undefined): K[] {
  const picked: K[] = [];
  let bound: string | undefined;
  for (const key of keys) {
    if (from !== undefined && key <= from) continue;
    if (bound !== undefined && key >= bound) continue;
    picked.push(key);
    if (picked.length < 4 * portionSize) continue;
    sortKeys(picked).length = portionSize;
    bound = picked.at(-1);
  }
  sortKeys(picked);
  return picked.slice(0, portionSize);
}

function sortKeys<K extends string>(keys: K[]): K[] {
  return keys.sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}
