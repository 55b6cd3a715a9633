/** Inspects, lists and removes the images in the engine's store. */

import { hash } from 'node:crypto';
import type { HeldImage } from '../../api/images/image-shapes.ts';
import { ignoreNotFound, SkepError } from '../../base/core/errors.ts';
import { platformOf } from '../../model/image-content.ts';
import { imageIdOf, isExact, repositoryOf } from '../../model/image-name.ts';
import { postgresImageOf } from '../../model/postgres-upgrade.ts';
import type { ExposedPort } from '../../model/service.ts';
import type { ImageHealthcheck } from '../core/healthcheck.ts';
import { imagePorts } from '../core/image-ports.ts';
import type { StoredImage } from '../core/stored-image.ts';
import { copyName, isCopyName, originalName } from '../images/core/copy-name.ts';
import { engineStatus } from './docker-errors.ts';
import type { Engine } from './engine.ts';
import type { ImageAnswer } from './image-description.ts';
import { described } from './image-description.ts';

const rememberedImages = 512;

/** Finds the image or a copy of it on this host. Returns undefined if neither exists. */
export async function findImage(
  engine: Engine,
  image: string,
  signal: AbortSignal,
): Promise<(ImageAnswer & { readonly isCopy?: true }) | undefined> {
  const original = await inspectImage(engine, image, signal);
  const name = copyName(image);
  if (original !== undefined || name === undefined) return original;

  const copy = await inspectImage(engine, name, signal);
  return copy && !isExact(image) ? { ...copy, isCopy: true } : copy;
}

async function inspectImage(
  engine: Engine,
  image: string,
  signal: AbortSignal,
): Promise<ImageAnswer | undefined> {
  try {
    const call = { what: `inspect image ${image}`, signal };
    return await described(engine, await engine.getJson<ImageAnswer>(call, `/images/${image}/json`));
  } catch (error) {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    // A name such as `a//b` changes the path, so the engine responds with a redirect. The pull then reports the real
    // error.
    const status = engineStatus((error as Error).cause) ?? 0;
    if (status >= 300 && status < 400) return undefined;
    throw error;
  }
}

/** Caches the exposed ports of recently inspected images. */
export class ExposedPorts {
  readonly #engine: Engine;
  readonly #known = new Map<string, readonly ExposedPort[]>();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  learn(image: string, { Config }: ImageAnswer): readonly ExposedPort[] {
    const ports = imagePorts(Object.keys(Config?.ExposedPorts ?? {}));
    this.#known.delete(image);
    this.#known.set(image, ports);
    const [oldest = image] = this.#known.keys();
    if (this.#known.size > rememberedImages) this.#known.delete(oldest);
    return ports;
  }

  async of(image: string, signal: AbortSignal): Promise<readonly ExposedPort[]> {
    const known = this.#known.get(image);
    if (known !== undefined) return known;
    const found = await findImage(this.#engine, image, signal);
    return found === undefined ? [] : this.learn(image, found);
  }
}

/** Looks up the container's image by ID, because its tag may have moved. */
export async function imageHealthcheck(
  engine: Engine,
  id: string,
  signal: AbortSignal,
): Promise<ImageHealthcheck> {
  const what = `inspect container ${id.slice(0, 12)}`;
  const container = await engine
    .getJson<{ Image: string }>({ what, signal }, `/containers/${id}/json`)
    .catch(ignoreNotFound);
  const found = container ? await inspectImage(engine, container.Image, signal) : undefined;
  const said = found?.Config?.Healthcheck ?? found?.Healthcheck ?? {};
  const ms = (nanos = 0): number | undefined => (nanos > 0 ? Math.ceil(nanos / 1e6) : undefined);
  return {
    test: said.Test ?? undefined,
    shell: found?.Config?.Shell ?? undefined,
    intervalMs: ms(said.Interval),
    timeoutMs: ms(said.Timeout),
    retries: said.Retries || undefined,
    startPeriodMs: ms(said.StartPeriod),
    startIntervalMs: ms(said.StartInterval),
  };
}

export async function heldImage(
  engine: Engine,
  image: string,
  signal: AbortSignal,
): Promise<HeldImage | undefined> {
  const found = await findImage(engine, image, signal);
  if (found === undefined) return undefined;
  const [checkKind] = (found.Config?.Healthcheck ?? found.Healthcheck)?.Test ?? [];
  const postgres = postgresImageOf(found.Config?.Env ?? []);
  return {
    id: idOf(found.Id),
    fingerprint: fingerprintOf(found),
    isFromRegistry: isFromRegistry(found, image),
    ...(found.isCopy && { isCopy: true }),
    repoDigest: repoDigestOf(found, image),
    platform: platformOf(found.Os, found.Architecture),
    volumes: Object.keys(found.Config?.Volumes ?? {}),
    entrypoint: [...(found.Config?.Entrypoint ?? [])],
    ...(Object.keys(found.Config?.ExposedPorts ?? {}).length > 0 && { hasPorts: true }),
    ...(checkKind?.startsWith('CMD') && { hasHealthcheck: true }),
    ...(postgres && { postgres }),
  };
}

/**
 * Returns a fingerprint that is the same on every engine, unlike IDs in the containerd store. Undefined if the engine
 * lists no layers.
 */
export function fingerprintOf({ RootFS, Created = '', Config }: ImageAnswer): string | undefined {
  if (!RootFS?.Layers?.length) return undefined;
  const { Env, Entrypoint, Cmd, User, WorkingDir } = Config ?? {};
  const settings = [Env, Entrypoint, Cmd, User, WorkingDir].map((one) => (one?.length ? one : null));
  // For an image without a creation time, engines send nothing or the year 1.
  const made = Math.max(0, Date.parse(Created) || 0);
  return hash('sha256', JSON.stringify([RootFS.Layers, made, settings]));
}

/** An image gets a repository digest when it is pulled or pushed, but some engines give every image one. */
function isFromRegistry(found: ImageAnswer, image: string): boolean {
  const { Id, RepoTags } = found;
  // A pushed image is named after its own id.
  const copies = RepoTags?.filter((name) => isCopyName(name) && !originalName(name).endsWith(idOf(Id)));
  if (copies?.some((name) => repositoryOf(name) === repositoryOf(image))) return true;
  if (wasMadeHere(found)) return false;
  return repoDigestOf(found, image) !== undefined;
}

const repoDigestOf = ({ RepoDigests }: ImageAnswer, image: string): string | undefined =>
  RepoDigests?.find((name) => repositoryOf(name) === repositoryOf(image))?.split('@')[1];

/** An import tags its image right after creating it. */
const importMs = 60_000;

/**
 * Docker reports an image's origin since 29.2. For older containerd stores, infer it from traces of a load, build or
 * import.
 */
function wasMadeHere({
  Identity,
  Descriptor,
  Parent,
  Comment,
  Created = '',
  Metadata,
}: ImageAnswer): boolean {
  if (Identity?.Pull !== undefined) return false;
  if (Identity?.Build !== undefined) return true;
  if (Descriptor === undefined) return false;
  const namedAfterMs = Date.parse(Metadata?.LastTagTime ?? '') - Date.parse(Created);
  const isImported = Comment?.startsWith('Imported from ') === true && namedAfterMs < importMs;
  return Descriptor.annotations !== undefined || Boolean(Parent) || isImported;
}

interface ListedImage {
  readonly Id: string;
  readonly RepoTags?: readonly string[] | null;
  readonly RepoDigests?: readonly string[] | null;
  readonly Size?: number;
}

export async function listImages(engine: Engine, signal: AbortSignal): Promise<readonly StoredImage[]> {
  const what = 'list images';
  const [images, containers] = await Promise.all([
    engine.getJson<readonly ListedImage[]>({ what, signal }, '/images/json'),
    engine.call({ what, signal }, (docker, abortSignal) => docker.listContainers({ all: true, abortSignal })),
  ]);
  const used = new Set(containers.map(({ ImageID }) => idOf(ImageID)));
  return images.map(({ Id, RepoTags, RepoDigests, Size = 0 }) => ({
    id: idOf(Id),
    names: [...new Set([...(RepoTags ?? []), ...(RepoDigests ?? [])])]
      .filter((name) => !name.startsWith('<none>'))
      .map(originalName),
    isUsed: used.has(idOf(Id)),
    bytes: Size,
  }));
}

/** Podman leaves out `sha256:` in some answers. */
export const idOf = (id: string): string => imageIdOf(id) ?? id;

/** Returns false if the engine refuses because a container uses the image or it is tagged in several repositories. */
export async function removeImage(engine: Engine, id: string, signal: AbortSignal): Promise<boolean> {
  const tags = (await findImage(engine, id, signal))?.RepoTags ?? [];
  return await engine.call({ what: `remove image ${id}`, signal }, async (docker, abortSignal) => {
    try {
      // The engine also refuses if the image has two tags, as pushed images do. With force, Podman would remove
      // containers too.
      if (tags.length > 1 && tags.some(isCopyName)) {
        const users = await docker.listContainers({ all: true, filters: { ancestor: [id] }, abortSignal });
        if (users.length > 0) return false;
        const last = tags.find(isCopyName);
        for (const tag of tags)
          if (tag !== last) await docker.getImage(tag).remove({ noprune: true, abortSignal });
      }
      await docker.getImage(id).remove({ noprune: true, abortSignal });
      return true;
    } catch (error) {
      if (engineStatus(error) === 404) return true;
      if (engineStatus(error) === 409) return false;
      throw error;
    }
  });
}
