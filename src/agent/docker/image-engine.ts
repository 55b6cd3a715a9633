/** Saves and loads images through the container engine. */
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { pack } from 'tar-stream';
import type { ImageCopies } from '../../api/images/image-copies.ts';
import { SkepError } from '../../base/core/errors.ts';
import { engineDeadlineMs } from '../../base/image-wire.ts';
import type { ImageArchive, ImageContent } from '../../model/image-content.ts';
import { fullImageName, splitImage } from '../../model/image-name.ts';
import { copyName } from '../images/core/copy-name.ts';
import type { BaseImage, ImageEngine, ImageNames, LayerData } from '../images/ports.ts';
import type { DockerRuntimeOptions } from './docker-runtime.ts';
import { connectEngine, type Engine, findEngine } from './engine.ts';
import { syncImages } from './engine-info.ts';
import { jsonLines } from './frames.ts';
import { lacksParts, readArchive } from './image-archive.ts';
import { findImage, idOf } from './image-store.ts';

/** The engine names the layers of one image at a time, so only the newest images are compared. */
const comparedMax = 256;

/** @param folder for temporary files */
export function imageEngine({ dockerHost, clock, log }: DockerRuntimeOptions, folder: string): ImageEngine {
  const engine = connectEngine({ address: findEngine(dockerHost), clock, log });
  return {
    copies: (images, signal) => copiesOf(engine, images, signal),
    save: (image, signal) => save(engine, image, folder, signal),
    baseOf: (content, signal) => baseOf(engine, content, signal),
    async name({ id }, names, signal) {
      const found = (await findImage(engine, id, signal)) ?? (await findImage(engine, names.copyOf, signal));
      if (found === undefined) return undefined;
      for (const { name: repo, tag = 'latest' } of tagsOf(names).map(splitImage)) {
        await engine.call({ what: `tag image ${repo}`, signal }, (docker, abortSignal) =>
          docker.getImage(found.Id).tag({ repo, tag, abortSignal }),
        );
      }
      // It may have come a moment ago, from `docker build` or from an agent that ended before its sync.
      await syncImages(engine, signal);
      return idOf(found.Id);
    },
    async load(content, names, layers, signal) {
      await load(engine, content, tagsOf(names), layers, signal);
      await syncImages(engine, signal);
      const found = await findImage(engine, names.copyOf, signal);
      if (found !== undefined) return idOf(found.Id);
      throw new SkepError(
        'Internal',
        `the container engine took image ${names.copyOf}, but does not have it`,
      );
    },
  };
}

/** In full, because Podman gives a short name the registry `localhost`. */
const tagsOf = ({ copyOf, tag }: ImageNames): string[] =>
  [copyName(copyOf), tag].filter((name) => name !== undefined).map(fullImageName);

async function copiesOf(
  engine: Engine,
  images: readonly string[],
  signal: AbortSignal,
): Promise<ImageCopies> {
  const info = await engine.getJson<{ Name?: string; DockerRootDir?: string; DriverStatus?: unknown }>(
    { what: 'ask the engine for its name', signal },
    '/info',
  );
  // There the id is the hash of a manifest.
  const hasContainerdStore = JSON.stringify(info.DriverStatus ?? []).includes('io.containerd.snapshotter');
  const copies: ImageCopies['copies'] = [];
  for (const image of images) {
    const found = await findImage(engine, image, signal);
    if (found === undefined) continue;
    copies.push({
      image,
      id: hasContainerdStore ? undefined : idOf(found.Id),
      layers: [...(found.RootFS?.Layers ?? [])],
    });
  }
  return { store: `${info.Name}:${info.DockerRootDir}`, copies };
}

async function save(
  engine: Engine,
  image: string,
  folder: string,
  signal: AbortSignal,
): Promise<ImageArchive> {
  const found = await findImage(engine, image, signal);
  if (found === undefined) {
    throw new SkepError('ResourceNotFound', `the container engine of this machine has no image ${image}`, {
      hint: 'see what it has: docker images',
    });
  }
  const call = { what: `save image ${image}`, signal, deadlineMs: engineDeadlineMs };
  const stream = await engine.openStream(call, `/images/${found.Id}/get`, {});
  // The reader gets the error too, but may not have begun.
  stream.on('error', () => undefined);
  try {
    return await engine.call(call, () => readArchive(stream, `image ${image}`, folder));
  } catch (error) {
    throw found.Descriptor !== undefined && lacksParts(error) ? incomplete(image) : error;
  } finally {
    stream.destroy();
  }
}

function incomplete(image: string): SkepError {
  const message = `Docker cannot save image ${image}: its containerd store did not download the layers that it had unpacked for another image`;
  const hint =
    'let the cells pull it from its registry, or push it from a machine that has no other image with these layers';
  return new SkepError('InvalidRequest', message, { hint });
}

/** An engine uses a layer again only on top of the same layers. */
async function baseOf(
  engine: Engine,
  { layers }: ImageContent,
  signal: AbortSignal,
): Promise<BaseImage | undefined> {
  const listed = await engine.getJson<{ Id: string; Created: number }[]>(
    { what: 'list images', signal },
    '/images/json',
  );
  let best: BaseImage | undefined;
  for (const { Id } of listed.sort((a, b) => b.Created - a.Created).slice(0, comparedMax)) {
    const own = (await findImage(engine, Id, signal))?.RootFS?.Layers ?? [];
    const shared = layers.findIndex(({ digest }, place) => own[place] !== digest);
    if (shared < 0) return { image: Id, layers: layers.length };
    if (shared > (best?.layers ?? 0)) best = { image: Id, layers: shared };
  }
  return best;
}

function load(
  engine: Engine,
  content: ImageContent,
  tags: readonly string[],
  layers: readonly LayerData[],
  signal: AbortSignal,
): Promise<void> {
  return engine.call(
    { what: 'load the image', signal, deadlineMs: engineDeadlineMs },
    async (docker, outer) => {
      const ended = new AbortController();
      const abortSignal = AbortSignal.any([outer, ended.signal]);
      const tar = pack();
      const body = Readable.from(tar, { objectMode: false });
      const answer = async (): Promise<void> => {
        for await (const line of jsonLines(
          (await docker.loadImage(body, { quiet: true, abortSignal })) as Readable,
        )) {
          const {
            error,
            errorDetail,
            stream = '',
          } = line as { error?: string; errorDetail?: { message?: string }; stream?: string };
          const failure =
            errorDetail?.message ?? error ?? (stream.startsWith('Error unpacking') ? stream : undefined);
          if (failure !== undefined) throw new Error(failure);
        }
      };
      try {
        await Promise.all([writeArchive(tar, content, tags, layers), answer()]);
      } finally {
        ended.abort();
        tar.destroy();
      }
    },
  );
}

/** The manifest comes last, so the engine loads nothing from an archive that ends early. */
async function writeArchive(
  tar: ReturnType<typeof pack>,
  content: ImageContent,
  tags: readonly string[],
  layers: readonly LayerData[],
): Promise<void> {
  const pathOf = ({ digest }: { readonly digest: string }): string => `${digest.slice(7)}.tar`;
  for (const layer of layers)
    await pipeline(layer.read(), tar.entry({ name: pathOf(layer), size: layer.bytes }));
  const manifest = {
    Config: `${content.id.slice(7)}.json`,
    RepoTags: tags,
    Layers: content.layers.map(pathOf),
  };
  tar.entry({ name: manifest.Config }, Buffer.from(content.config));
  tar.entry({ name: 'manifest.json' }, JSON.stringify([manifest]));
  tar.finalize();
}
