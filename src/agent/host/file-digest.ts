/** Reads files that a container may swap at any moment, and hashes their content. */
import { createHash, type Hash } from 'node:crypto';
import { closeSync, constants, fstatSync, open, read } from 'node:fs';
import { promisify } from 'node:util';
import { errnoOf } from '../../base/core/errno.ts';

/** Linux's O_PATH. It opens neither a device nor a pipe that has taken the place of the file. */
const onlyPath = 0o10_000_000;
const chunkBytes = 2 ** 20;
const [openFile, readBytes] = [promisify(open), promisify(read)];

export const contentHash = (): Hash => createHash('sha256');
/** As much of it as a number holds. */
export const digestOf = (hash: Hash): number => hash.digest().readUIntBE(0, 6);

/** @param path relative, with one character for each byte */
export const pathIn = (folder: string, path: string): Buffer =>
  Buffer.concat([Buffer.from(`${folder}/`), Buffer.from(path, 'latin1')]);

/** Undefined: no regular file with this size and inode is there. */
export async function fileDigest(
  path: Buffer,
  { size, inode }: { readonly size: number; readonly inode?: string | undefined },
  signal: AbortSignal,
): Promise<number | undefined> {
  signal.throwIfAborted();
  const place = await openFile(path, constants.O_RDONLY | onlyPath | constants.O_NOFOLLOW).catch(
    (error: unknown) => {
      if (!['ENOENT', 'ENOTDIR', 'ELOOP'].includes(errnoOf(error) ?? '')) throw error;
    },
  );
  if (place === undefined) return undefined;
  try {
    const facts = fstatSync(place, { bigint: true });
    const isSame =
      facts.isFile() && Number(facts.size) === size && (inode ?? `${facts.ino}`) === `${facts.ino}`;
    return isSame ? await readAll(`/proc/self/fd/${place}`, size, signal) : undefined;
  } finally {
    closeSync(place);
  }
}

async function readAll(path: string, size: number, signal: AbortSignal): Promise<number | undefined> {
  const [hash, buffer] = [contentHash(), Buffer.allocUnsafe(Math.min(size, chunkBytes))];
  const file = await openFile(path, 'r');
  try {
    for (let at = 0; at < size; signal.throwIfAborted()) {
      const { bytesRead } = await readBytes(file, buffer, 0, Math.min(buffer.length, size - at), at);
      if (bytesRead === 0) return undefined;
      hash.update(buffer.subarray(0, bytesRead));
      at += bytesRead;
    }
    return digestOf(hash);
  } finally {
    closeSync(file);
  }
}

/** Node has four threads for all work on files. */
const readers = 2;

/** Settles only when no work runs any more. */
export async function forEachFile<T>(all: Iterable<T>, work: (one: T) => Promise<void>): Promise<void> {
  const rest = all[Symbol.iterator]();
  const reader = async (): Promise<void> => {
    for (let next = rest.next(); next.done !== true; next = rest.next()) await work(next.value);
  };
  for (const end of await Promise.allSettled(Array.from({ length: readers }, reader)))
    if (end.status === 'rejected') throw end.reason;
}
