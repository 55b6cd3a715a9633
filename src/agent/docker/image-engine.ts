/** Saves and loads images through the container engine. */

import type { ImageCopies } from '../../api/images/image-copies.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ImageContent } from '../../model/image-content.ts';
import { fullImageName, isExact } from '../../model/image-name.ts';
import { copyName } from '../images/core/copy-name.ts';
import type { BaseImage, ImageEngine, ImageNames } from '../images/ports.ts';
import type { DockerRuntimeOptions } from './docker-runtime.ts';
import { connectEngine, type Engine, findEngine } from './engine.ts';
import { askInfo, hasContainerdStore, syncImages } from './engine-info.ts';
import type { ImageAnswer } from './image-description.ts';
import { loadImage, packImage, tagImage } from './image-loading.ts';
import { readWhole } from './image-reading.ts';
import { restoreImage } from './image-restoring.ts';
import { findImage, fingerprintOf, idOf } from './image-store.ts';

/** Listing layers takes one request per image, so only the newest images are compared. */
const comparedMax = 256;

/** The layers of the compared images, by image ID. An ID's layers never change. */
type LayerCache = Map<string, readonly string[]>;

/** @param folder the directory for temporary files */
export function imageEngine({ dockerHost, clock, log }: DockerRuntimeOptions, folder: string): ImageEngine {
  const engine = connectEngine({ address: findEngine(dockerHost), clock, log });
  const layerCache: LayerCache = new Map();
  return {
    copies: (images, signal) => copiesOf(engine, images, signal),
    save: (image, signal) => readWhole(engine, { image, folder, signal }),
    unpack: (image, tar, signal) => restoreImage(engine, image, tar, signal),
    async pack(image, names, use, signal) {
      const archive = await readWhole(engine, { image, folder, signal });
      try {
        const tags = names.flatMap((name) => (isExact(name) ? (copyName(name) ?? []) : name));
        await packImage(archive, [...new Set(tags.map(fullImageName))], use);
      } finally {
        await archive.close();
      }
    },
    baseOf: (content, signal) => baseOf(engine, content, layerCache, signal),
    async name(content, names, signal) {
      const found =
        (await findImage(engine, content.id, signal)) ??
        (await findOriginal(engine, content, names, folder, signal)) ??
        // An earlier copy of a tag may have other content.
        (isExact(names.copyOf) ? await findImage(engine, names.copyOf, signal) : undefined);
      if (found === undefined) return undefined;
      await tagImage(engine, found.Id, tagsOf(names), signal);
      // The image may have just arrived from `docker build`, or from an agent that exited before syncing it.
      await syncImages(engine, signal);
      return idOf(found.Id);
    },
    async load(content, names, layers, signal, onTaken) {
      await loadImage(engine, content, tagsOf(names), layers, signal);
      await onTaken?.();
      await syncImages(engine, signal);
      const found = await findImage(engine, names.copyOf, signal);
      if (found !== undefined) return idOf(found.Id);
      throw new SkepError(
        'Internal',
        `image ${names.copyOf} is missing from the container engine after loading`,
      );
    },
  };
}

/**
 * Returns the image that has the pushed tag, if it is the one being pushed. Loading a copy would take the tag from its
 * other platforms and attestations. The containerd store reveals the hash of an image's config only in an export.
 */
async function findOriginal(
  engine: Engine,
  content: ImageContent,
  { tag, copyOf }: ImageNames,
  folder: string,
  signal: AbortSignal,
): Promise<ImageAnswer | undefined> {
  const found = tag === undefined ? undefined : await findImage(engine, tag, signal);
  const layers = content.layers.map(({ digest }) => digest);
  if (found?.Descriptor === undefined || found.RootFS?.Layers?.join() !== layers.join()) return undefined;
  if ((await findImage(engine, copyOf, signal))?.Id === found.Id) return found;

  // An image that cannot be exported is replaced, because other hosts could not copy it.
  const archive = await readWhole(engine, { image: found.Id, folder, signal }).catch(() => undefined);
  await archive?.close();
  const own = archive?.images.find(({ platform }) => platform === content.platform);
  return own?.id === content.id ? found : undefined;
}

/** Returns fully qualified names, because Podman prefixes short names with `localhost`. */
const tagsOf = ({ copyOf, tag }: ImageNames): string[] =>
  [copyName(copyOf), tag].filter((name) => name !== undefined).map(fullImageName);

async function copiesOf(
  engine: Engine,
  images: readonly string[],
  signal: AbortSignal,
): Promise<ImageCopies> {
  const info = await askInfo(engine, signal);
  // In the containerd store, an image ID is the hash of a manifest.
  const hasOtherIds = hasContainerdStore(info);
  const copies: ImageCopies['copies'] = [];
  for (const image of images) {
    const found = await findImage(engine, image, signal);
    if (found === undefined) continue;
    copies.push({
      image,
      id: hasOtherIds ? undefined : idOf(found.Id),
      layers: [...(found.RootFS?.Layers ?? [])],
      fingerprint: fingerprintOf(found),
      ...(found.isCopy && { isCopy: true }),
    });
  }
  return { store: `${info.Name}:${info.DockerRootDir}`, copies };
}

/** An engine reuses a layer only on top of the same parent layers. */
async function baseOf(
  engine: Engine,
  { layers }: ImageContent,
  cache: LayerCache,
  signal: AbortSignal,
): Promise<BaseImage | undefined> {
  const listed = await engine.getJson<{ Id: string; Created: number }[]>(
    { what: 'list images', signal },
    '/images/json',
  );
  const newest = new Set(
    listed
      .sort((a, b) => b.Created - a.Created)
      .slice(0, comparedMax)
      .map(({ Id }) => Id),
  );
  for (const id of cache.keys()) if (!newest.has(id)) cache.delete(id);

  let best: BaseImage | undefined;
  for (const Id of newest) {
    const own = cache.get(Id) ?? (await findImage(engine, Id, signal))?.RootFS?.Layers ?? [];
    if (own.length > 0) cache.set(Id, own);

    const shared = layers.findIndex(({ digest }, place) => own[place] !== digest);
    if (shared < 0) return { image: Id, layers: layers.length };
    if (shared > (best?.layers ?? 0)) best = { image: Id, layers: shared };
  }
  return best;
}
