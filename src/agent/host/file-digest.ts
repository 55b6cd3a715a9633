/** Reads files that a container may swap at any moment, and hashes their content. */
import { createCipheriv } from 'node:crypto';
import { closeSync, constants, fstatSync, open, read } from 'node:fs';
import { promisify } from 'node:util';
import { deflateRawSync } from 'node:zlib';
import { free } from '../../base/buffers.ts';
import { ignoreBadPath } from '../../base/core/errno.ts';
import type { SamplePosition } from '../volumes/core/copy-content.ts';

/** Linux's O_PATH, which avoids opening a device or FIFO that has replaced the file. */
const onlyPath = 0o10_000_000;
export const placeFlags = constants.O_RDONLY | onlyPath | constants.O_NOFOLLOW;
export const chunkBytes = 2 ** 20;
const sampleBytes = 32 * 1024;
const [openFile, readBytes] = [promisify(open), promisify(read)];

/**
 * Detects accidental corruption using GMAC with a zero key, which is several times faster than SHA-256. Anyone who
 * could forge it can write to the files anyway. Both cells in a copy must use the same algorithm.
 */
export class Checksum {
  readonly #gmac = createCipheriv('aes-128-gcm', Buffer.alloc(16), Buffer.alloc(12));

  update(bytes: Uint8Array): void {
    this.#gmac.setAAD(bytes);
  }

  /** Returns the first 48 bits, which fit in a number. */
  digest(): number {
    this.#gmac.final();
    return this.#gmac.getAuthTag().readUIntBE(0, 6);
  }
}

/** @param path a relative path, with one character per byte */
export const pathIn = (folder: string, path: string): Buffer =>
  Buffer.concat([Buffer.from(`${folder}/`), Buffer.from(path, 'latin1')]);

/** Returns undefined if there is no regular file with this size and inode. */
export async function fileDigest(
  path: Buffer,
  wanted: { readonly size: number; readonly inode?: string | undefined },
  signal: AbortSignal,
): Promise<number | undefined> {
  signal.throwIfAborted();
  return await withFile(path, wanted, (file) => readAll(file, wanted.size, signal));
}

/**
 * Returns the compressed size of a sample around the spot, as a fraction of its original size. Undefined if the data is
 * gone.
 */
export function compressedShare(
  folder: string,
  { path, inode, at }: SamplePosition,
): Promise<number | undefined> {
  return withFile(pathIn(folder, path), { inode }, async (file) => {
    const from = Math.max(0, at - sampleBytes / 2);
    const { buffer, bytesRead } = await readBytes(file, Buffer.alloc(sampleBytes), 0, sampleBytes, from);
    if (bytesRead === 0) return undefined;
    return Math.min(1, deflateRawSync(buffer.subarray(0, bytesRead), { level: 1 }).length / bytesRead);
  });
}

interface Wanted {
  readonly size?: number;
  readonly inode?: string | undefined;
}

/** @param place a descriptor opened with `placeFlags` */
export function isWanted(place: number, { size, inode }: Wanted): boolean {
  const facts = fstatSync(place, { bigint: true });
  const hasSize = size === undefined || Number(facts.size) === size;
  return facts.isFile() && hasSize && (inode === undefined || inode === `${facts.ino}`);
}

async function withFile<T>(
  path: Buffer,
  wanted: Wanted,
  work: (file: number) => Promise<T>,
): Promise<T | undefined> {
  const place = await openFile(path, placeFlags).catch(ignoreBadPath);
  if (place === undefined) return undefined;
  try {
    if (!isWanted(place, wanted)) return undefined;
    const file = await openFile(`/proc/self/fd/${place}`, 'r');
    return await work(file).finally(() => closeSync(file));
  } finally {
    closeSync(place);
  }
}

async function readAll(file: number, size: number, signal: AbortSignal): Promise<number | undefined> {
  const [hash, buffer] = [new Checksum(), Buffer.allocUnsafe(Math.min(size, chunkBytes))];
  try {
    for (let at = 0; at < size; signal.throwIfAborted()) {
      const { bytesRead } = await readBytes(file, buffer, 0, Math.min(buffer.length, size - at), at);
      if (bytesRead === 0) return undefined;
      hash.update(buffer.subarray(0, bytesRead));
      at += bytesRead;
    }
    return hash.digest();
  } finally {
    free(buffer);
  }
}

/** Node has only four threads for all file I/O. */
const readers = 2;

/** Settles only after all running work has finished. */
export async function forEachFile<T>(all: Iterable<T>, work: (one: T) => Promise<void>): Promise<void> {
  const rest = all[Symbol.iterator]();
  const reader = async (): Promise<void> => {
    for (let next = rest.next(); next.done !== true; next = rest.next()) await work(next.value);
  };
  for (const end of await Promise.allSettled(Array.from({ length: readers }, reader)))
    if (end.status === 'rejected') throw end.reason;
}
