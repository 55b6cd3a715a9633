/** Sorted keys in chunks, so that adding, removing and reading a page stay fast with hundreds of thousands of keys. */

import { setOrDelete } from '../../base/core/collections.ts';

export interface KeysInOrder<K extends string> {
  /**
   * The keys from `start` on, sorted by character code.
   * @param including whether `start` itself is returned
   */
  from(start: string | undefined, including?: boolean): IterableIterator<K>;
}

/** A larger chunk is split in two. */
const chunkMax = 512;

export class SortedKeys<K extends string> implements KeysInOrder<K> {
  /** No chunk is empty. */
  readonly #chunks: K[][] = [];

  /** Does nothing when the key exists. */
  add(key: K): void {
    const place = this.#chunkOf(key);
    const chunk = this.#chunks[place];
    if (chunk === undefined) {
      this.#chunks.push([key]);
      return;
    }

    const at = placeIn(chunk, key);
    if (chunk[at] === key) return;
    chunk.splice(at, 0, key);
    if (chunk.length <= chunkMax) return;

    // Keys that arrive in order only fill the last chunk, so a full chunk stays full.
    const isLast = place === this.#chunks.length - 1 && at === chunk.length - 1;
    this.#chunks.splice(place + 1, 0, chunk.splice(isLast ? chunkMax : chunkMax / 2));
  }

  delete(key: K): void {
    const place = this.#chunkOf(key);
    const chunk = this.#chunks[place];
    const at = chunk === undefined ? -1 : placeIn(chunk, key);
    if (chunk?.[at] !== key) return;
    chunk.splice(at, 1);
    if (chunk.length === 0) this.#chunks.splice(place, 1);
  }

  *from(start: string | undefined, including = false): Generator<K> {
    if (start === undefined) {
      for (const chunk of this.#chunks) yield* chunk;
      return;
    }
    for (let place = this.#chunkOf(start); place < this.#chunks.length; place++) {
      const chunk = this.#chunks[place] ?? [];
      for (let at = placeIn(chunk, start); at < chunk.length; at++) {
        const key = chunk[at] as K;
        if (including || key !== start) yield key;
      }
    }
  }

  /** The last chunk that begins at or before the key. The first chunk when all begin after it. */
  #chunkOf(key: string): number {
    let low = 0;
    let high = this.#chunks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#chunks[middle]?.[0] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  }
}

/** The index of the key in the chunk, or where it belongs. */
function placeIn(chunk: readonly string[], key: string): number {
  let low = 0;
  let high = chunk.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((chunk[middle] ?? '') < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function setInOrder<K extends string, V>(
  map: Map<K, V>,
  order: SortedKeys<K>,
  key: K,
  value: V | undefined,
): void {
  if (value === undefined) order.delete(key);
  else if (!map.has(key)) order.add(key);
  setOrDelete(map, key, value);
}
