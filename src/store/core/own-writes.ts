/**
 * Caches this process's pending writes, so that it need not parse them when the watch delivers them. Entries match on
 * key and text, so the actual writer does not matter.
 */
import type { Mutation } from './records.ts';

interface Own {
  value: string;
  readonly decoded: unknown;
}

/**
 * The cache size: twice a leader's largest batch in a mass start. Older entries are evicted, and later parsed as usual.
 */
const ownMax = 40_000;

export class OwnWrites {
  readonly #byKey = new Map<string, Own>();

  /** Number of writes that the watch has not delivered yet. */
  get size(): number {
    return this.#byKey.size;
  }

  /** Remembers the writes that carry their parsed content. */
  note(mutations: readonly Mutation[]): void {
    for (const { puts } of mutations) {
      for (const { key, value, decoded } of puts)
        if (decoded !== undefined) this.#byKey.set(key, { value, decoded });
    }
    for (const key of this.#byKey.keys()) {
      if (this.#byKey.size <= ownMax) return;
      this.#byKey.delete(key);
    }
  }

  /** Returns the parsed content if the text is known, and forgets it. */
  take(key: string, value: string): unknown {
    if (this.#byKey.size === 0) return undefined;
    const own = this.#byKey.get(key);
    if (own?.value !== value) return undefined;
    this.#byKey.delete(key);
    // The map's old backing tables still reference the entry, and would retain its text until a full GC.
    own.value = '';
    return own.decoded;
  }
}
