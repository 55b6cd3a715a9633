/**
 * Reads what `docker save` writes, in its old layout or in that of OCI. The list of images may come last, so all files go
 * into one temporary file first. Layers are found by their hash, so no path of the archive is ever opened.
 */
import { createHash, randomUUID } from 'node:crypto';
import { type FileHandle, mkdir, open, rm } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { extract } from 'tar-stream';
import { z } from 'zod';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { contentOf, readJson } from '../../base/image-wire.ts';
import { configMaxBytes, type ImageArchive, type SavedImage } from '../../model/image-content.ts';
import { isZstd, unpackZstd } from './zstd-frames.ts';

type Bytes = AsyncIterable<Uint8Array>;

const filesMax = 100_000;
const writeBytes = 1_048_576;

interface Stored {
  readonly at: number;
  readonly bytes: number;
  readonly digest: string;
}

/** The files of an archive, no longer compressed. */
class Files {
  readonly byPath = new Map<string, Stored>();
  readonly byDigest = new Map<string, Stored>();
  readonly #file: FileHandle;
  #end = 0;

  constructor(file: FileHandle) {
    this.#file = file;
  }

  async add(path: string, source: Bytes): Promise<void> {
    if (this.byPath.size >= filesMax) throw new Error(`it has more than ${filesMax} files`);
    const at = this.#end;
    const hash = createHash('sha256');
    const waiting: Uint8Array[] = [];
    let written = at;
    const flush = async (): Promise<void> => {
      written = this.#end;
      await this.#file.appendFile(Buffer.concat(waiting.splice(0)));
    };
    for await (const data of unpacked(source)) {
      hash.update(data);
      waiting.push(data);
      this.#end += data.length;
      if (this.#end - written >= writeBytes) await flush();
    }
    await flush();
    const stored = { at, bytes: this.#end - at, digest: `sha256:${hash.digest('hex')}` };
    this.byPath.set(posix.normalize(path), stored);
    this.byDigest.set(stored.digest, stored);
  }

  async read({ at, bytes }: Omit<Stored, 'digest'>): Promise<Buffer> {
    return (await this.#file.read(Buffer.alloc(bytes), 0, bytes, at)).buffer;
  }

  async json<T>(stored: Stored | undefined, schema: z.ZodType<T>): Promise<T | undefined> {
    if (stored === undefined || stored.bytes > configMaxBytes) return undefined;
    return readJson(schema, (await this.read(stored)).toString());
  }

  async image(config: Stored | undefined, names: readonly string[]): Promise<SavedImage> {
    if (config === undefined || config.bytes > configMaxBytes)
      throw new Error('the config of the image is missing or damaged');
    return { ...contentOf(await this.read(config), (digest) => this.byDigest.get(digest)?.bytes), names };
  }
}

/**
 * Throws `InvalidRequest` when the archive is broken.
 * @param what the archive, for messages
 * @param folder for the temporary file. The file has no name, so nothing stays when this process is killed
 */
export async function readArchive(source: Bytes, what: string, folder: string): Promise<ImageArchive> {
  let file: FileHandle | undefined;
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const path = join(folder, `skep-image-${randomUUID()}`);
    file = await open(path, 'ax+', 0o600);
    await rm(path);
    const files = new Files(file);
    await addAll(files, source);
    return {
      images: await imagesOf(files).catch((error: unknown) => {
        throw new NoImage(messageOf(error));
      }),
      async read({ digest, at, bytes }) {
        const layer = files.byDigest.get(digest);
        if (layer === undefined) throw new SkepError('ResourceNotFound', `${what} has no layer ${digest}`);
        return await files.read({ at: layer.at + at, bytes });
      },
      close: file.close.bind(file),
    };
  } catch (error) {
    await file?.close();
    if (errnoOf(error) === 'ENOSPC' || file === undefined) {
      const hint = 'make room there, or name another directory in TMPDIR';
      throw new SkepError(
        'InsufficientResources',
        `cannot unpack ${what} in ${folder}: ${messageOf(error)}`,
        { hint },
      );
    }
    const hint = 'make a new archive: docker save -o FILE IMAGE';
    throw new SkepError('InvalidRequest', `cannot read ${what}: ${plainly(messageOf(error))}`, {
      hint,
      cause: error,
    });
  }
}

/** Whether `readArchive` has read the whole archive, and found no whole image in it. */
export const lacksParts = (error: unknown): boolean =>
  error instanceof SkepError && error.cause instanceof NoImage;

class NoImage extends Error {}

function plainly(reason: string): string {
  if (/unexpected end/i.test(reason)) return 'it is cut off, or it is no tar archive';
  return /invalid tar header/i.test(reason)
    ? 'it is no tar archive (plain, gzip or zstd), or it is damaged'
    : reason;
}

async function addAll(files: Files, source: Bytes): Promise<void> {
  const tar = extract();
  // The loop gets the same error.
  pipeline(unpacked(source), tar).catch(() => undefined);
  for await (const entry of tar) {
    if (entry.header.type === 'file') await files.add(entry.header.name, entry);
    else entry.resume();
  }
}

/** The same bytes, or what they hold if they are compressed. */
async function* unpacked(source: Bytes): AsyncGenerator<Uint8Array> {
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

const dockerManifestSchema = z.array(
  z.object({ Config: z.string(), RepoTags: z.array(z.string()).nullish() }),
);

const descriptorSchema = z.object({
  digest: z.string(),
  annotations: z.record(z.string(), z.string()).optional(),
});
/** An index, or the manifest of one image. */
const ociSchema = z.object({
  manifests: z.array(descriptorSchema).max(1_000).nullish(),
  config: descriptorSchema.optional(),
});

/** Docker writes both lists. Only that of OCI has all platforms of an image, and only its own is always complete. */
async function imagesOf(files: Files): Promise<SavedImage[]> {
  const images: SavedImage[] = [];
  for (const { Config, RepoTags } of (await files.json(
    files.byPath.get('manifest.json'),
    dockerManifestSchema,
  )) ?? []) {
    const hash = /[a-f0-9]{64}/.exec(Config)?.[0];
    const config =
      hash === undefined ? files.byPath.get(posix.normalize(Config)) : files.byDigest.get(`sha256:${hash}`);
    images.push(await files.image(config, RepoTags ?? []));
  }
  for (const { digest, annotations = {} } of (await files.json(files.byPath.get('index.json'), ociSchema))
    ?.manifests ?? []) {
    const name =
      annotations['io.containerd.image.name'] ?? annotations['org.opencontainers.image.ref.name'] ?? '';
    // Some tools write only the tag there.
    const names = /[:/]/.test(name) ? [name] : [];
    const found = await ociImages(files, digest, names);
    images.push(...found.filter(({ id }) => names.length > 0 || images.every((known) => known.id !== id)));
  }
  if (images.length === 0) throw new Error('it lists no image');
  return images;
}

/** An index lists all platforms, also those whose layers were not saved. So one whole image is enough. */
async function ociImages(
  files: Files,
  digest: string,
  names: readonly string[],
  depth = 0,
): Promise<SavedImage[]> {
  const { manifests, config } = (await files.json(files.byDigest.get(digest), ociSchema)) ?? {};
  if (config !== undefined) return [await files.image(files.byDigest.get(config.digest), names)];
  const images: SavedImage[] = [];
  let failure: unknown = new Error(`manifest ${digest.slice(7, 19)} is missing or damaged`);
  for (const one of depth < 2 ? (manifests ?? []) : []) {
    try {
      if (files.byDigest.has(one.digest))
        images.push(...(await ociImages(files, one.digest, names, depth + 1)));
    } catch (error) {
      failure = error;
    }
  }
  // Build tools store notes about an image beside it, for a platform that they call unknown.
  const real = images.filter(({ platform }) => !platform.startsWith('unknown/'));
  if (real.length === 0) throw failure;
  return real;
}
