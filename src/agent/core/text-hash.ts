/**
 * Hashes that fit in a number, so millions of them are cheap. They detect accidental changes and are not cryptographic.
 */

const range = 2 ** 52;

/** Returns a nonzero 52-bit hash of the text. */
export function textHash(text: string): number {
  let [low, high] = [1, 2];
  // The last rounds spread the last characters over all bits.
  for (let at = 0; at < text.length + 3; at++) {
    const code = at < text.length ? text.charCodeAt(at) : text.length;
    low = Math.imul(low ^ code ^ (high >>> 15), 0x9e3779b1);
    high = Math.imul(high ^ (low >>> 13), 0x85ebca6b) + low;
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0) || 1;
}

export const sumOf = (a: number, b: number): number => (a + b) % range;

/** Adds a string to an order-independent hash. Start with 0. */
export const withText = (sum: number, text: string): number => sumOf(sum, textHash(text));
