/** Loads an image from a cluster backup into the engine. */
import { SkepError } from '../../base/core/errors.ts';
import { fullImageName, isExact } from '../../model/image-name.ts';
import { copyName } from '../images/core/copy-name.ts';
import type { Engine } from './engine.ts';
import { syncImages } from './engine-info.ts';
import { requireLoaded, tagImage } from './image-loading.ts';
import { findImage } from './image-store.ts';
import { uploadTar } from './upload-tar.ts';

interface SavedImage {
  readonly id: string;
  /** The names that definitions use. The tar may contain only some of them. */
  readonly names: readonly string[];
}

/** @param tar opened only if the engine lacks the image */
export async function restoreImage(
  engine: Engine,
  { id, names }: SavedImage,
  tar: () => AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  const tags = names.flatMap((name) => (isExact(name) ? (copyName(name) ?? []) : name)).map(fullImageName);
  if ((await findImage(engine, id, signal)) === undefined)
    await uploadTar(
      engine,
      { method: 'POST', path: '/images/load?quiet=true', read: requireLoaded },
      tar(),
      signal,
    );
  // The containerd store assigns a different image ID.
  for (const name of [id, ...tags]) {
    const found = await findImage(engine, name, signal);
    if (found === undefined) continue;
    await tagImage(engine, found.Id, tags, signal);
    return await syncImages(engine, signal);
  }
  throw new SkepError('Internal', `image ${names[0]} is missing from the container engine after loading`);
}
