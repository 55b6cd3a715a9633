/**
 * Remembers what this process is about to write, so that it need not parse its own records when the watch brings them
 * back. A record counts as its own when key and text are the same, so it does not matter who wrote it.
 */
import type { Mutation } from './records.ts';

interface Own {
  value: string;
  readonly decoded: unknown;
}

/** Twice what a leader writes at once in a mass start. Beyond it the oldest are dropped and parsed as usual. */
const ownMax = 40_000;

export class OwnWrites {
  readonly #byKey = new Map<string, Own>();

  /** How many records have not come back yet. */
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
    // Tables that the map has outgrown still refer to the entry, and would keep its text until a full collection.
    own.value = '';
    return own.decoded;
  }
}
