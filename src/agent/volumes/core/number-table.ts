/**
 * A map from hashes to numbers. Unlike a `Map`, it stores millions of entries compactly and can be written directly to
 * a file.
 */

const firstSlots = 1_024;

export class NumberTable {
  /** The count, followed by key-value pairs. Key 0 marks a free slot, and at least half the slots are free. */
  #cells: Float64Array;

  /** @param bytes a saved table. Truncated data results in an empty table */
  constructor(bytes: Uint8Array = new Uint8Array()) {
    const slots = (bytes.length / 8 - 1) / 2;
    const isWhole = slots >= firstSlots && Number.isInteger(Math.log2(slots));
    this.#cells = new Float64Array(
      isWhole ? new Uint8Array(bytes).buffer : new ArrayBuffer(8 + 16 * firstSlots),
    );
  }

  get bytes(): Uint8Array {
    return new Uint8Array(this.#cells.buffer);
  }

  get(key: number): number | undefined {
    const at = this.#placeOf(key);
    return this.#cells[at] === key ? this.#cells[at + 1] : undefined;
  }

  set(key: number, value: number): void {
    const [cells, at] = [this.#cells, this.#placeOf(key)];
    const count = (cells[0] ?? 0) + (cells[at] === key ? 0 : 1);
    [cells[0], cells[at], cells[at + 1]] = [count, key, value];
    if (count * 4 < cells.length) return;
    this.#cells = new Float64Array(2 * cells.length - 1);
    for (let old = 1; old < cells.length; old += 2)
      if (cells[old] !== 0) this.set(cells[old] ?? 0, cells[old + 1] ?? 0);
  }

  #placeOf(key: number): number {
    const cells = this.#cells;
    const slots = (cells.length - 1) / 2;
    let slot = key % slots;
    // The limit matters only for a corrupt table with no free slot.
    for (let tries = 0; tries < slots && cells[1 + 2 * slot] !== 0 && cells[1 + 2 * slot] !== key; tries++)
      slot = (slot + 1) % slots;
    return 1 + 2 * slot;
  }
}
