/**
 * Stores an image's decompressed and hashed files in unlinked temporary files, so a killed process leaves nothing
 * behind.
 */
import { createHash, randomUUID } from 'node:crypto';
import { type FileHandle, mkdir, open, rm } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import type { z } from 'zod';
import { free, freeing } from '../../base/buffers.ts';
import { SkepError } from '../../base/core/errors.ts';
import { readJson } from '../../base/core/read-json.ts';
import { contentOf } from '../../base/image-wire.ts';
import { configMaxBytes, type ImageArchive, type Layer, type SavedImage } from '../../model/image-content.ts';
import { isZstd, unpackZstd } from './zstd-frames.ts';

export type Bytes = AsyncIterable<Uint8Array>;

/** Previously read layers, keyed by both their uncompressed and compressed digests. */
export type KnownLayers = Map<string, KnownLayer>;

interface KnownLayer extends Layer {
  /** The hash of the layer's first MiB. Absent for smaller layers. */
  readonly head?: string | undefined;
}

const filesMax = 100_000;
const writeBytes = 1_048_576;

interface Place {
  readonly file: Promise<FileHandle>;
  readonly at: number;
}
type Stored = KnownLayer & Place;

/** A temporary file cannot be created in the directory. */
export class NoFile extends Error {}

export class ArchiveFiles {
  readonly byPath = new Map<string, Stored>();
  readonly byDigest = new Map<string, Stored>();
  readonly #folder: string;
  readonly #known: KnownLayers;
  readonly #opened: Promise<FileHandle>[] = [];
  /** The append positions of the temporary files that are not being written. */
  readonly #ends: Place[] = [];

  /** @param known layers that an image archive may omit. `archive` adds its own layers to the map */
  constructor(folder: string, known: KnownLayers) {
    this.#folder = folder;
    this.#known = known;
  }

  /**
   * Stores a file and frees the source's chunks. Safe to call concurrently.
   * @param pace called after each MiB with the hash of the first, and may throttle the source
   */
  async add(path: string, source: Bytes, pace?: (head: string) => Promise<void>): Promise<void> {
    if (this.byPath.size >= filesMax) throw new Error(`it has more than ${filesMax} files`);
    // Start reading immediately, because a source that fails before the first read loses its error.
    const { file, at } = this.#ends.pop() ?? { file: this.#open(), at: 0 };
    const hash = createHash('sha256');
    const waiting = Buffer.allocUnsafe(writeBytes);
    let bytes = 0;
    let head: string | undefined;
    for await (const data of freeing(unpacked(source))) {
      hash.update(data);
      for (let from = 0; from < data.length; ) {
        const part = data.subarray(from, from + writeBytes - (bytes % writeBytes));
        waiting.set(part, bytes % writeBytes);
        from += part.length;
        bytes += part.length;
        if (bytes % writeBytes !== 0) continue;
        await (await file).appendFile(waiting);
        head ??= createHash('sha256').update(waiting).digest('hex');
        await pace?.(head);
      }
    }
    await (await file).appendFile(waiting.subarray(0, bytes % writeBytes));
    free(waiting);
    this.#ends.push({ file, at: at + bytes });
    const stored = { file, at, bytes, head, digest: `sha256:${hash.digest('hex')}` };
    this.byPath.set(posix.normalize(path), stored);
    this.byDigest.set(stored.digest, stored);
  }

  async json<T>(stored: Stored | undefined, schema: z.ZodType<T>): Promise<T | undefined> {
    if (stored === undefined || stored.bytes > configMaxBytes) return undefined;
    return readJson(schema, (await read(stored)).toString());
  }

  async image(config: Stored | undefined, names: readonly string[]): Promise<SavedImage> {
    if (config === undefined || config.bytes > configMaxBytes)
      throw new Error('the image config is missing or damaged');
    const sizeOf = (digest: string) => (this.byDigest.get(digest) ?? this.#known.get(digest))?.bytes;
    return { ...contentOf(await read(config), sizeOf), names };
  }

  archive(images: readonly SavedImage[]): ImageArchive {
    const layers = new Set(images.flatMap((image) => image.layers.map(({ digest }) => digest)));
    for (const [path, { digest, bytes, head }] of this.byPath) {
      if (!layers.has(digest)) continue;
      for (const name of [blobAt(path) ?? digest, digest]) this.#known.set(name, { digest, bytes, head });
    }
    return {
      images,
      read: async ({ digest, at, bytes }) => {
        const layer = this.byDigest.get(digest);
        if (layer === undefined) throw new SkepError('ResourceNotFound', `the image has no layer ${digest}`);
        return await read({ ...layer, at: layer.at + at, bytes });
      },
      close: () => this.close(),
    };
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#opened.map(async (file) => (await file).close()));
  }

  #open(): Promise<FileHandle> {
    const file = createUnlinkedFile(this.#folder).catch((error: Error) => {
      throw new NoFile(error.message);
    });
    // A failure to open the file surfaces on the first write.
    file.catch(() => undefined);
    this.#opened.push(file);
    return file;
  }
}

/** An OCI archive names each file by its hash. */
export const blobAt = (path: string): string | undefined =>
  /^blobs\/(sha256\/[a-f\d]{64})$/.exec(path)?.[1]?.replace('/', ':');

async function createUnlinkedFile(folder: string): Promise<FileHandle> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const path = join(folder, `skep-image-${randomUUID()}`);
  const file = await open(path, 'ax+', 0o600);
  await rm(path);
  return file;
}

async function read({ file, at, bytes }: Stored): Promise<Buffer> {
  return (await (await file).read(Buffer.alloc(bytes), 0, bytes, at)).buffer;
}

/** Decompresses gzip or zstd input, and passes anything else through. */
export async function* unpacked(source: Bytes): AsyncGenerator<Uint8Array> {
  const rest = source[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < 4) {
    const next = await rest.next();
    if (next.done === true) return yield head;
    head = Buffer.concat([head, next.value]);
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  if (isZstd(head)) return yield* unpackZstd(all());
  if (head.toString('hex', 0, 3) !== '1f8b08') return yield* all();
  const unpacker = createGunzip({ chunkSize: writeBytes });
  pipeline(all(), unpacker).catch(() => undefined);
  yield* unpacker;
}
