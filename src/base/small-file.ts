import { closeSync, openSync, readSync } from 'node:fs';
import { SkepError } from './core/errors.ts';

const maxMib = 32;

/** Reads a file or pipe of up to 32 MiB. Throws Node's error if it cannot be read. */
export function readSmallFile(path: string): Uint8Array {
  const file = openSync(path, 'r');
  try {
    // A pipe has no size, so the bytes are counted as they come.
    const [chunks, chunk]: [Buffer[], Buffer] = [[], Buffer.allocUnsafe(65_536)];
    for (let total = 0; total <= maxMib * 2 ** 20; ) {
      const count = readSync(file, chunk);
      if (count === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, count)));
      total += count;
    }
    throw new SkepError('InvalidConfig', `${path} is larger than ${maxMib} MiB`, {
      hint: 'check that you specified the right file',
    });
  } finally {
    closeSync(file);
  }
}
