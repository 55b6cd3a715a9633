/**
 * The set and map elements and per-container chains of the nftables table. Each has an owner, such as a service, so an
 * update only compares the elements of changed owners.
 */

/** Maps `SET KEY` to its value ('' in sets), and `chain NAME` to its rules, one per line. */
export type Elements = ReadonlyMap<string, string>;

interface Values {
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** A `SET KEY` with its old and new values. Undefined means absent. */
export type Difference = readonly [string, Values];
export type Differences = ReadonlyMap<string, Values>;

export class ElementTable {
  readonly #owners = new Map<string, Elements>();
  /** The owners of each element. There should be only one; otherwise the lowest name wins, so all hosts agree. */
  readonly #claims = new Map<string, string | readonly string[]>();
  /** Elements that may differ from the last call of `takeDifferences`, with their value then. */
  #touched = new Map<string, string | undefined>();

  /** Replaces all elements of an owner. */
  put(owner: string, elements: Elements): void {
    const before = this.#owners.get(owner);
    if (before === undefined && elements.size === 0) return;
    for (const [key, value] of before ?? []) if (elements.get(key) !== value) this.#touch(key);
    for (const [key, value] of elements) if (before?.get(key) !== value) this.#touch(key);
    for (const key of before?.keys() ?? []) if (!elements.has(key)) this.#leave(owner, key);
    for (const key of elements.keys()) if (before?.has(key) !== true) this.#claim(owner, key);
    if (elements.size === 0) this.#owners.delete(owner);
    else this.#owners.set(owner, elements);
  }

  get(key: string): string | undefined {
    const claim = this.#claims.get(key);
    if (claim === undefined) return undefined;
    return this.#owners.get(typeof claim === 'string' ? claim : (claim[0] as string))?.get(key);
  }

  /** Yields every element as an addition. */
  *all(): Iterable<Difference> {
    for (const key of this.#claims.keys()) yield [key, { before: undefined, after: this.get(key) }];
  }

  /** What changed since the last call. */
  takeDifferences(): Differences {
    const differences = new Map<string, Values>();
    for (const [key, before] of this.#touched) {
      const after = this.get(key);
      if (before !== after) differences.set(key, { before, after });
    }
    this.#touched = new Map();
    return differences;
  }

  #touch(key: string): void {
    if (!this.#touched.has(key)) this.#touched.set(key, this.get(key));
  }

  #claim(owner: string, key: string): void {
    const claim = this.#claims.get(key);
    this.#claims.set(key, claim === undefined ? owner : [...asList(claim), owner].sort());
  }

  #leave(owner: string, key: string): void {
    const rest = asList(this.#claims.get(key) ?? []).filter((one) => one !== owner);
    if (rest.length === 0) this.#claims.delete(key);
    else this.#claims.set(key, rest.length === 1 ? (rest[0] as string) : rest);
  }
}

const asList = (claim: string | readonly string[]): readonly string[] =>
  typeof claim === 'string' ? [claim] : claim;
