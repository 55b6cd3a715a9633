/** Loads an image into the engine, omitting layers it already has. How they are omitted depends on the image store. */
import { hash } from 'node:crypto';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { pack } from 'tar-stream';
import { freeing } from '../../base/buffers.ts';
import { SkepError } from '../../base/core/errors.ts';
import { engineDeadlineMs } from '../../base/image-wire.ts';
import { distinctLayers, type ImageArchive, type ImageContent, piecesOf } from '../../model/image-content.ts';
import { splitImage } from '../../model/image-name.ts';
import type { LayerData } from '../images/ports.ts';
import type { Engine } from './engine.ts';
import { askInfo, hasContainerdStore } from './engine-info.ts';
import { jsonLines } from './frames.ts';
import { removeImage } from './image-store.ts';
import { uploadTar } from './upload-tar.ts';

type Files = Readonly<Record<string, string | Uint8Array>>;

const pathOf = (digest: string): string => `blobs/${digest.replace(':', '/')}`;

export async function loadImage(
  engine: Engine,
  content: ImageContent,
  tags: readonly string[],
  layers: readonly LayerData[],
  signal: AbortSignal,
): Promise<void> {
  const Layers = content.layers.map(({ digest }) => pathOf(digest));
  const leftOut = Layers.filter((path) => !layers.some(({ digest }) => pathOf(digest) === path));
  if (leftOut.length > 0 && hasContainerdStore(await askInfo(engine, signal)))
    return await tagImage(engine, await loadOnBlobs(engine, content, layers, signal), tags, signal);
  const files = {
    // Podman requires a file for each layer, but reads it only if it lacks the layer, in which case the hash check
    // fails.
    ...Object.fromEntries(leftOut.map((path) => [path, ''])),
    ...describingFiles(content, tags),
  };
  await load(engine, layers, files, signal);
}

function describingFiles({ id, config, layers }: ImageContent, tags: readonly string[]): Files {
  const [Config, Layers] = [`${id.slice(7)}.json`, layers.map(({ digest }) => pathOf(digest))];
  return { [Config]: config, 'manifest.json': JSON.stringify([{ Config, RepoTags: tags, Layers }]) };
}

/** Calls `use` with a tar of the complete image that any engine can load. */
export async function packImage(
  archive: ImageArchive,
  tags: readonly string[],
  use: (content: ImageContent, tar: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<void> {
  const { images } = archive;
  const content = images.find(({ platform }) => platform === `linux/${process.arch}`) ?? images[0];
  if (content === undefined)
    throw new SkepError('Internal', "the container engine's export contains no image");
  const layers = distinctLayers(content.layers).map((layer) => ({
    ...layer,
    async *read() {
      for (const piece of piecesOf([{ ...layer, from: 0 }])) yield await archive.read(piece);
    },
  }));
  const tar = pack();
  // The reader also gets the error, but may not have started yet.
  tar.on('error', () => undefined);
  const writing = writeArchive(tar, layers, describingFiles(content, tags)).catch((error: Error) =>
    tar.destroy(error),
  );
  try {
    await use(content, tar);
  } finally {
    tar.destroy();
    await writing;
  }
}

export async function tagImage(
  engine: Engine,
  id: string,
  tags: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  for (const { name: repo, tag = 'latest' } of tags.map(splitImage)) {
    await engine.call({ what: `tag image ${repo}`, signal }, (docker, abortSignal) =>
      docker.getImage(id).tag({ repo, tag, abortSignal }),
    );
  }
}

/**
 * An OCI archive may omit blobs that the containerd store has. The store also accepts archives with other blobs
 * missing, but then cannot export the image to another cell, so the image stays untagged until it is known to be
 * complete. Returns its ID.
 */
async function loadOnBlobs(
  engine: Engine,
  content: ImageContent,
  layers: readonly LayerData[],
  signal: AbortSignal,
): Promise<string> {
  const part = (type: string, digest: string, size: number) => ({
    mediaType: `application/vnd.docker.${type}`,
    digest,
    size,
  });
  const mediaType = 'application/vnd.docker.distribution.manifest.v2+json';
  const manifest = JSON.stringify({
    schemaVersion: 2,
    mediaType,
    config: part('container.image.v1+json', content.id, content.config.length),
    layers: content.layers.map(({ digest, bytes }) => part('image.rootfs.diff.tar', digest, bytes)),
  });
  const id = `sha256:${hash('sha256', manifest)}`;
  // `wasMadeHere` tells a loaded image from a pulled one by its annotations.
  const listed = { mediaType, digest: id, size: manifest.length, annotations: { 'skep.loaded': 'true' } };
  const files = {
    [pathOf(content.id)]: content.config,
    [pathOf(id)]: manifest,
    'oci-layout': JSON.stringify({ imageLayoutVersion: '1.0.0' }),
    'index.json': JSON.stringify({ schemaVersion: 2, manifests: [listed] }),
  };
  const inspect = () =>
    engine.getJson<{ RepoTags?: string[] | null; Manifests?: { Available?: boolean }[] }>(
      { what: 'inspect the loaded image', signal },
      `/images/${id}/json?manifests=1&`,
    );
  try {
    await load(engine, layers, files, signal);
    if ((await inspect()).Manifests?.[0]?.Available === true) return id;
    throw new SkepError(
      'Internal',
      'a layer was not transferred because the container engine appeared to have it, but it is now missing',
    );
  } catch (error) {
    // A tagged image was already here, so keep it.
    await inspect()
      .then(({ RepoTags }) => !RepoTags?.length && removeImage(engine, id, signal))
      .catch(() => undefined);
    throw error;
  }
}

function load(
  engine: Engine,
  layers: readonly LayerData[],
  files: Files,
  signal: AbortSignal,
): Promise<void> {
  const call = { what: 'load the image', signal, deadlineMs: engineDeadlineMs };
  return engine.call(call, async (_, inner) => {
    const tar = pack();
    const upload = { method: 'POST', path: '/images/load?quiet=true', read: requireLoaded } as const;
    try {
      await Promise.all([writeArchive(tar, layers, files), uploadTar(engine, upload, freeing(tar), inner)]);
    } finally {
      tar.destroy();
    }
  });
}

export async function requireLoaded(answer: Readable): Promise<void> {
  for await (const line of jsonLines(answer)) {
    const {
      error,
      errorDetail,
      stream = '',
    } = line as { error?: string; errorDetail?: { message?: string }; stream?: string };
    const failure =
      errorDetail?.message ?? error ?? (stream.startsWith('Error unpacking') ? stream : undefined);
    if (failure !== undefined) throw new Error(failure);
  }
}

/** The manifest comes last, so the engine loads nothing from a truncated archive. */
async function writeArchive(
  tar: ReturnType<typeof pack>,
  layers: readonly LayerData[],
  files: Files,
): Promise<void> {
  for (const layer of layers)
    await pipeline(layer.read(), tar.entry({ name: pathOf(layer.digest), size: layer.bytes }));
  for (const [name, data] of Object.entries(files)) tar.entry({ name }, Buffer.from(data));
  tar.finalize();
}
