/**
 * Buffers a copy's tar archive on the cell's disk. Docker locks a container while it reads or writes an archive, so it
 * must not wait for a slow client. Buffering also keeps interrupted uploads out of the container.
 */
import { randomUUID } from 'node:crypto';
import { type FileHandle, mkdir, open, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { free } from '../../base/buffers.ts';

const batchBytes = 2 ** 20;
/** Space to leave free, because a server's store may be on the same disk. */
const reserveBytes = 2 ** 30;
const lookEveryBytes = 32 * 2 ** 20;

/** Returns the free space in a directory, in bytes. */
export type FreeBytes = (directory: string) => Promise<number>;

const freeOnDisk: FreeBytes = async (directory) => {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize;
};

export class Spool {
  /**
   * Resolves to true when the source ends, or to false if the disk cannot hold the rest. Rejects with the source's
   * error.
   */
  readonly filled: Promise<boolean>;
  readonly #directory: string;
  readonly #free: FreeBytes;
  readonly #source: AsyncIterator<Uint8Array>;
  #file: FileHandle | undefined;
  #written = 0;
  #lookedAt = -Infinity;
  /** Received chunks not yet written to the file. A small copy stays entirely in memory. */
  #batch: Uint8Array[] = [];
  #isFilling = true;
  #isClosed = false;
  #wake = (): void => undefined;

  /** Starts reading the source immediately, freeing chunks once they are stored. */
  constructor(directory: string, source: AsyncIterable<Uint8Array>, freeBytes: FreeBytes = freeOnDisk) {
    this.#directory = directory;
    this.#free = freeBytes;
    this.#source = source[Symbol.asyncIterator]();
    this.filled = this.#fillAndWake();
    this.filled.catch(() => undefined);
  }

  /**
   * Yields all of the source's bytes to one reader, which need not wait for `filled`. Each chunk is valid only until
   * the next.
   */
  async *read(chunkBytes: number): AsyncGenerator<Uint8Array> {
    const buffer = Buffer.allocUnsafe(chunkBytes);
    for (let at = 0; this.#isFilling || at < this.#written; ) {
      if (this.#file === undefined || at === this.#written) {
        await new Promise<void>((resolve) => (this.#wake = resolve));
        continue;
      }
      const chunk = buffer.subarray(0, this.#written - at);
      const { bytesRead } = await this.#file.read(chunk, 0, chunk.length, at);
      if (bytesRead === 0) throw new Error(`a file in ${this.#directory} was truncated`);
      at += bytesRead;
      yield chunk.subarray(0, bytesRead);
    }
    const isWhole = await this.filled;
    yield* this.#batch.splice(0);
    if (!isWhole) yield* { [Symbol.asyncIterator]: () => this.#source };
  }

  /** Releases the disk space. The caller must close the source. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#file?.close();
  }

  async #fillAndWake(): Promise<boolean> {
    try {
      return await this.#fill();
    } finally {
      this.#isFilling = false;
      this.#wake();
      if (this.#isClosed) await this.close();
    }
  }

  async #fill(): Promise<boolean> {
    let bytes = 0;
    for (let next = await this.#source.next(); next.done !== true; next = await this.#source.next()) {
      this.#batch.push(next.value);
      bytes += next.value.length;
      if (bytes < batchBytes) continue;
      // A copy must work on a host whose disk is full or broken, because people then rescue their files.
      if (this.#isClosed || !(await this.#store(bytes).catch(() => false))) return false;
      this.#written += bytes;
      for (const chunk of this.#batch.splice(0)) free(chunk);
      bytes = 0;
      this.#wake();
    }
    return true;
  }

  async #store(bytes: number): Promise<boolean> {
    this.#file ??= await this.#open();
    if (this.#written - this.#lookedAt >= lookEveryBytes) {
      this.#lookedAt = this.#written;
      // The container may need the same amount of space on this disk.
      if ((await this.#free(this.#directory)) < reserveBytes + this.#written) return false;
    }
    return (await this.#file.writev(this.#batch, this.#written)).bytesWritten === bytes;
  }

  /** Unlinks the file immediately, so that a killed agent leaves nothing behind. */
  async #open(): Promise<FileHandle> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    const path = join(this.#directory, randomUUID());
    const file = await open(path, 'wx+', 0o600);
    await rm(path);
    return file;
  }
}
