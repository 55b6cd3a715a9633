/**
 * The records of one LRP, by index. Most LRPs have one instance. A `Map` for each of them would take a tenth of a large
 * server's memory, and every look-up would be slower.
 */
import type { ActualSlots } from './versioned.ts';

export type Indexes = Map<number, ActualSlots> | OneIndex;

class OneIndex implements ReadonlyMap<number, ActualSlots> {
  readonly index: number;
  slots: ActualSlots;

  constructor(index: number, slots: ActualSlots) {
    this.index = index;
    this.slots = slots;
  }

  get size(): number {
    return 1;
  }

  get(index: number): ActualSlots | undefined {
    return index === this.index ? this.slots : undefined;
  }

  has(index: number): boolean {
    return index === this.index;
  }

  keys(): MapIterator<number> {
    return [this.index].values();
  }

  values(): MapIterator<ActualSlots> {
    return [this.slots].values();
  }

  entries(): MapIterator<[number, ActualSlots]> {
    const entry: [number, ActualSlots] = [this.index, this.slots];
    return [entry].values();
  }

  [Symbol.iterator](): MapIterator<[number, ActualSlots]> {
    return this.entries();
  }

  forEach(take: (slots: ActualSlots, index: number, all: this) => void): void {
    take(this.slots, this.index, this);
  }
}

/** Sets or removes one index. May return a different object, or undefined if no index is left. */
export function withIndex(
  known: Indexes | undefined,
  index: number,
  slots: ActualSlots,
): Indexes | undefined {
  if ((slots.ordinary ?? slots.suspect ?? slots.evacuating) === undefined) return without(known, index);
  if (known === undefined) return new OneIndex(index, slots);
  if (known instanceof Map) return known.set(index, slots);
  if (known.index !== index) return new Map(known).set(index, slots);
  known.slots = slots;
  return known;
}

function without(known: Indexes | undefined, index: number): Indexes | undefined {
  if (!(known instanceof Map)) return known?.index === index ? undefined : known;
  known.delete(index);
  return known.size === 0 ? undefined : known;
}
