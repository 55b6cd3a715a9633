/** Random numbers from the operating system, for example for guids. */
import { randomFillSync } from 'node:crypto';
import type { Rng } from '../core/rng.ts';

/** Fetch random numbers in bulk. One system call per number would be twenty times slower. */
const drawn = new Uint32Array(2_048);
let used = drawn.length;

export const systemRng: Rng = {
  next() {
    if (used + 2 > drawn.length) {
      randomFillSync(drawn);
      used = 0;
    }
    const high = drawn[used] as number;
    const low = drawn[used + 1] as number;
    // Erase used numbers, so that generated names cannot be recovered from this memory.
    drawn[used] = 0;
    drawn[used + 1] = 0;
    used += 2;
    // 53 bits, which is the precision of a double below 1.
    return ((high >>> 5) * 2 ** 26 + (low >>> 6)) / 2 ** 53;
  },
};
