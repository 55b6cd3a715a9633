/** Opens the image source for `skep image push` and `skep image load`. */
import { open, stat } from 'node:fs/promises';
import { addAbortSignal, type Readable } from 'node:stream';
import { readArchive } from '../../agent/docker/image-archive.ts';
import { readNewLayers } from '../../agent/docker/image-reading.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { ImageArchive } from '../../model/image-content.ts';
import type { Io } from '../terminal/io.ts';
import { keepKnownLayers, readKnownLayers } from './known-layers.ts';
import { userEngine } from './user-engine.ts';

export const openImages: Io['openImages'] = async (from, signal) => {
  // Defaults to /var/tmp, because /tmp is often in memory.
  const folder = process.env['TMPDIR'] || '/var/tmp';
  if ('image' in from) return await fromEngine(from.image, folder, signal);
  const isInput = from.file === '-';
  const stream = isInput ? process.stdin : await openFile(from.file);
  // Avoid an unhandled error before the reader starts. The reader still receives it.
  addAbortSignal(signal, stream).on('error', () => undefined);
  try {
    return await readArchive(stream, isInput ? 'standard input' : from.file, folder);
  } finally {
    stream.destroy();
  }
};

async function fromEngine(image: string, folder: string, signal: AbortSignal): Promise<ImageArchive> {
  const engine = await userEngine(signal);
  const known = await readKnownLayers();
  const archive = await readNewLayers(engine, { image, folder, known, signal });
  return { ...archive, close: () => archive.close().then(() => keepKnownLayers(known)) };
}

async function openFile(path: string): Promise<Readable> {
  try {
    if ((await stat(path)).isDirectory()) throw new Error('it is a directory, not an archive');
    return (await open(path)).createReadStream({ highWaterMark: 1_048_576 });
  } catch (error) {
    const reason = errnoOf(error) === 'ENOENT' ? 'no such file' : messageOf(error);
    throw new SkepError('InvalidRequest', `cannot read ${path}: ${reason}`);
  }
}
