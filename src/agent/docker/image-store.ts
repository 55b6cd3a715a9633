/** What the engine knows about images: those of this host, and what a registry has under a name. */

import type { HeldImage, RegistryImage } from '../../api/core/image-shapes.ts';
import { registryImageSchema } from '../../api/core/image-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { platformOf } from '../../model/image-content.ts';
import { imageIdOf, repositoryOf, splitImage } from '../../model/image-name.ts';
import type { Source } from '../../model/registry.ts';
import type { ExposedPort } from '../../model/service.ts';
import { copyName, isCopyName, originalName } from '../core/copy-name.ts';
import type { ImageHealthcheck } from '../core/healthcheck.ts';
import { imagePorts } from '../core/image-ports.ts';
import type { StoredImage } from '../core/old-images.ts';
import { engineStatus } from './docker-errors.ts';
import type { Engine } from './engine.ts';
import { fromSources } from './registry-sources.ts';

const rememberedImages = 512;

/** Times are in nanoseconds. 0 means that the image does not say. */
type EngineHealthcheck = { readonly Test?: string[] | null } & Readonly<
  Partial<Record<'Interval' | 'Timeout' | 'Retries' | 'StartPeriod' | 'StartInterval', number>>
>;

export interface ImageAnswer {
  readonly Id: string;
  readonly RepoDigests?: readonly string[] | null;
  readonly RepoTags?: readonly string[] | null;
  readonly RootFS?: { readonly Layers?: readonly string[] | null };
  readonly Os?: string;
  readonly Architecture?: string;
  readonly Config?: {
    readonly Volumes?: Readonly<Record<string, unknown>> | null;
    readonly Entrypoint?: readonly string[] | null;
    readonly ExposedPorts?: Readonly<Record<string, unknown>> | null;
    readonly Healthcheck?: EngineHealthcheck | null;
    readonly Shell?: readonly string[] | null;
  } | null;
  /** Podman has it here. */
  readonly Healthcheck?: EngineHealthcheck | null;
  /** Where the image is from. Only since Docker 29. */
  readonly Identity?: { readonly Pull?: readonly unknown[]; readonly Build?: readonly unknown[] };
}

/** Undefined when this host has neither the image nor a copy of it. */
export async function findImage(
  engine: Engine,
  image: string,
  signal: AbortSignal,
): Promise<ImageAnswer | undefined> {
  const copy = copyName(image);
  return (
    (await inspectImage(engine, image, signal)) ??
    (copy === undefined ? undefined : await inspectImage(engine, copy, signal))
  );
}

async function inspectImage(
  engine: Engine,
  image: string,
  signal: AbortSignal,
): Promise<ImageAnswer | undefined> {
  try {
    return await engine.getJson<ImageAnswer>(
      { what: `look for image ${image}`, signal },
      `/images/${image}/json`,
    );
  } catch (error) {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    // A name such as `a//b` changes the path, and the engine answers with a redirect. A pull then says what is wrong.
    const status = engineStatus((error as Error).cause) ?? 0;
    if (status >= 300 && status < 400) return undefined;
    throw error;
  }
}

/** Remembers the ports of the images that the engine was asked about last. */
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

/** It asks by the id of the image, because its name may lead to another one by now. */
export async function imageHealthcheck(
  engine: Engine,
  id: string,
  signal: AbortSignal,
): Promise<ImageHealthcheck> {
  const what = `inspect container ${id.slice(0, 12)}`;
  const container = await engine
    .getJson<{ Image: string }>({ what, signal }, `/containers/${id}/json`)
    .catch((error: unknown) => {
      if (!(error instanceof SkepError && error.code === 'ResourceNotFound')) throw error;
    });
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
  return {
    id: idOf(found.Id),
    isFromRegistry: isFromRegistry(found, image),
    platform: platformOf(found.Os, found.Architecture),
    volumes: Object.keys(found.Config?.Volumes ?? {}),
    entrypoint: [...(found.Config?.Entrypoint ?? [])],
  };
}

/** An image has a digest of a repository once it was pulled from there or pushed. Docker 29 gives one to all images. */
function isFromRegistry({ Id, RepoTags, RepoDigests, Identity }: ImageAnswer, image: string): boolean {
  // A pushed image is named after its own id.
  const copies = RepoTags?.filter((name) => isCopyName(name) && !originalName(name).endsWith(idOf(Id)));
  if (copies?.some((name) => repositoryOf(name) === repositoryOf(image))) return true;
  if (Identity?.Build !== undefined && Identity.Pull === undefined) return false;
  return (RepoDigests ?? []).some((name) => repositoryOf(name) === repositoryOf(image));
}

/** The user hears after 3 s that there is no answer. A late one still shows that the registry works. */
const registryDeadlineMs = 15_000;

interface DistributionAnswer {
  readonly Descriptor?: { readonly digest?: string };
  readonly Platforms?: readonly { readonly os?: string; readonly architecture?: string }[] | null;
}

/** Sends the same login as a pull. Podman can do this since version 6. */
export async function registryImage(
  engine: Engine,
  image: string,
  sources: readonly Source[],
  signal: AbortSignal,
): Promise<RegistryImage> {
  const what = `ask the registry for image ${image}`;
  const call = { what, signal, deadlineMs: registryDeadlineMs };
  const version = image.slice(splitImage(image).name.length);
  const { Descriptor, Platforms } = await fromSources(
    engine,
    { ...call, image, sources },
    ({ name, login }) =>
      engine.getJson<DistributionAnswer>(call, `/distribution/${name}${version}/json`, login),
  );
  const named = (Platforms ?? []).map(({ os, architecture }) => platformOf(os, architecture));
  // Build tools store notes about an image beside it, for a platform that they call unknown.
  const platforms = named.filter(({ os }) => os !== '' && os !== 'unknown');
  const answer = registryImageSchema.safeParse({ digest: Descriptor?.digest, platforms });
  if (answer.success) return answer.data;
  throw new SkepError('Unavailable', `cannot ${what}: the engine did not name its digest`);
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
    names: [...(RepoTags ?? []), ...(RepoDigests ?? [])]
      .filter((name) => !name.startsWith('<none>'))
      .map(originalName),
    isUsed: used.has(idOf(Id)),
    bytes: Size,
  }));
}

/** Podman leaves out `sha256:` in some answers. */
export const idOf = (id: string): string => imageIdOf(id) ?? id;

/** The engine refuses if a container uses the image, or if it has names in several repositories. */
export async function removeImage(engine: Engine, id: string, signal: AbortSignal): Promise<boolean> {
  const tags = (await findImage(engine, id, signal))?.RepoTags ?? [];
  return await engine.call({ what: `remove image ${id}`, signal }, async (docker, abortSignal) => {
    try {
      // It also refuses an image with two tags, as a pushed one has. With force, Podman would remove containers too.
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
