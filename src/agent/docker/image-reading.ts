/** Reads an image from the engine, either in full or starting with only its new layers. */
import type { IncomingMessage } from 'node:http';
import { gatheredBody } from '../../base/buffers.ts';
import { ignoreNotFound, messageOf, SkepError } from '../../base/core/errors.ts';
import { engineDeadlineMs } from '../../base/image-wire.ts';
import { bytesOf, type ImageArchive, pieceBytes } from '../../model/image-content.ts';
import type { KnownLayers } from './archive-files.ts';
import type { Engine } from './engine.ts';
import { lacksParts, readArchive } from './image-archive.ts';
import type { ImageAnswer } from './image-description.ts';
import { findImage } from './image-store.ts';

interface Reading {
  readonly image: string;
  /** The directory for temporary files. */
  readonly folder: string;
  readonly known?: KnownLayers;
  readonly signal: AbortSignal;
}

export async function readWhole(engine: Engine, reading: Reading): Promise<ImageArchive> {
  return await save(engine, await mustFind(engine, reading), reading);
}

/** Reads known layers only on demand. Adds the layers it reads to `known`. */
export async function readNewLayers(engine: Engine, reading: Required<Reading>): Promise<ImageArchive> {
  const found = await mustFind(engine, reading);
  const saveAll = async (): Promise<ImageArchive> => {
    const known: KnownLayers = new Map();
    const archive = await save(engine, found, { ...reading, known });
    for (const [name, layer] of known) reading.known.set(name, layer);
    return archive;
  };
  // The containerd store saves without making a copy, and a push would mark the image as coming from a registry.
  const part = await (found.Descriptor === undefined ? tryPush : save)(engine, found, reading);
  if (part === undefined) return await saveAll();
  let whole: Promise<ImageArchive> | undefined;
  return {
    images: part.images,
    async read(piece) {
      const data = whole === undefined ? await part.read(piece).catch(ignoreNotFound) : undefined;
      if (data !== undefined) return data;
      whole ??= part.close().then(saveAll);
      return await (await whole).read(piece);
    },
    async close() {
      await part.close();
      await (await whole?.catch(() => undefined))?.close();
    },
  };
}

/** A push compresses layers, which takes about four times as long as saving them. */
function isMostlyKnown({ RootFS, Size = 0 }: ImageAnswer, known: KnownLayers): boolean {
  return bytesOf((RootFS?.Layers ?? []).flatMap((digest) => known.get(digest) ?? [])) > 0.75 * Size;
}

async function tryPush(
  engine: Engine,
  found: ImageAnswer,
  reading: Required<Reading>,
): Promise<ImageArchive | undefined> {
  // A push needs a temporary tag, and removing an image's last tag deletes the image.
  if (!found.RepoTags?.length || !isMostlyKnown(found, reading.known)) return undefined;
  try {
    return await (await import('./image-push.ts')).readByPush(engine, found, reading);
  } catch (error) {
    reading.signal.throwIfAborted();
    engine.log.debug('image.read_whole', { image: reading.image, reason: messageOf(error) });
    return undefined;
  }
}

async function mustFind(engine: Engine, { image, signal }: Reading): Promise<ImageAnswer> {
  const found = await findImage(engine, image, signal);
  if (found !== undefined) return found;
  throw new SkepError('ResourceNotFound', `image ${image} not found on this machine`, {
    hint: 'list the local images: docker images',
  });
}

async function save(
  engine: Engine,
  found: ImageAnswer,
  { image, folder, known, signal }: Reading,
): Promise<ImageArchive> {
  const call = { what: `save image ${image}`, signal, deadlineMs: engineDeadlineMs };
  const stream = await engine.openStream(call, `/images/${found.Id}/get`, {});
  // The reader also gets the error, but may not have started yet.
  stream.on('error', () => undefined);
  try {
    const tar = gatheredBody(stream as IncomingMessage, pieceBytes);
    return await engine.call(call, () => readArchive(tar, `image ${image}`, folder, known));
  } catch (error) {
    throw found.Descriptor !== undefined && lacksParts(error) ? incomplete(image) : error;
  } finally {
    stream.destroy();
  }
}

function incomplete(image: string): SkepError {
  const message = `Docker cannot save image ${image}: its containerd image store did not download the layers that are shared with another image`;
  const hint =
    'let the hosts pull the image from its registry, or push it from a machine where no other image shares its layers';
  return new SkepError('InvalidRequest', message, { hint });
}
