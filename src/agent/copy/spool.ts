/**
 * Keeps the tar of a copy on the disk of the cell. Docker locks a container while it reads or writes an archive, so it
 * must not wait for a slow client. And a container gets nothing of a copy that breaks on its way.
 */
import { randomUUID } from 'node:crypto';
import { type FileHandle, mkdir, open, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { free } from '../../base/buffers.ts';

const batchBytes = 2 ** 20;
/** The store of a server may be on the same disk. */
const reserveBytes = 2 ** 30;
const lookEveryBytes = 32 * 2 ** 20;

/** How many bytes the directory can take. */
export type FreeBytes = (directory: string) => Promise<number>;

const freeOnDisk: FreeBytes = async (directory) => {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize;
};

export class Spool {
  /** True: the source has ended. False: the disk has no room for the rest. Rejects with the error of the source. */
  readonly filled: Promise<boolean>;
  readonly #directory: string;
  readonly #free: FreeBytes;
  readonly #source: AsyncIterator<Uint8Array>;
  #file: FileHandle | undefined;
  #written = 0;
  #lookedAt = -Infinity;
  /** What has come and is not in the file. A small copy never leaves it. */
  #batch: Uint8Array[] = [];
  #isFilling = true;
  #isClosed = false;
  #wake = (): void => undefined;

  /** Begins to read the source at once. It frees the chunks that it has stored. */
  constructor(directory: string, source: AsyncIterable<Uint8Array>, freeBytes: FreeBytes = freeOnDisk) {
    this.#directory = directory;
    this.#free = freeBytes;
    this.#source = source[Symbol.asyncIterator]();
    this.filled = this.#fillAndWake();
    this.filled.catch(() => undefined);
  }

  /**
   * All bytes of the source, for one reader, which need not wait for `filled`.
   * A chunk lasts only until the next.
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

  /** Frees the disk. The caller ends the source. */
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
      // The container may need as much again on the same disk.
      if ((await this.#free(this.#directory)) < reserveBytes + this.#written) return false;
    }
    return (await this.#file.writev(this.#batch, this.#written)).bytesWritten === bytes;
  }

  /** The file has no name, so a killed agent leaves nothing. */
  async #open(): Promise<FileHandle> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    const path = join(this.#directory, randomUUID());
    const file = await open(path, 'wx+', 0o600);
    await rm(path);
    return file;
  }
}
