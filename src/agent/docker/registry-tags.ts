/**
 * Resolves an image name at its registry. The engine does so by fetching the manifest, which Docker Hub counts as a
 * pull. HEAD is not counted, so the engine is queried again only if HEAD does not confirm the cached result.
 */
import { type RegistryImage, registryImageSchema } from '../../api/images/image-shapes.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { isLoopback, splitPort } from '../../model/address.ts';
import { isPodman } from '../../model/engine-name.ts';
import { platformOf } from '../../model/image-content.ts';
import { registryHostOf, repositoryOf, splitImage } from '../../model/image-name.ts';
import type { Source } from '../../model/registry.ts';
import type { Engine } from './engine.ts';
import { readEngineInfo } from './engine-info.ts';
import { fromSources, type Way } from './registry-sources.ts';

/** The user sees a timeout after 3 s, but a late response still shows that the registry works. */
const registryDeadlineMs = 15_000;
/** Leaves the rest of the 3 s for the engine, which may have a proxy that this process lacks. */
const headDeadlineMs = 1_200;
const rememberedMax = 512;

export const manifestTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
];

interface DistributionAnswer {
  readonly Descriptor?: { readonly digest?: string };
  readonly Platforms?: readonly { readonly os?: string; readonly architecture?: string }[] | null;
}

export class RegistryTags {
  readonly #engine: Engine;
  /** The engine's last result for each image. */
  readonly #known = new Map<string, RegistryImage>();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Uses the same credentials as a pull. */
  async ask(image: string, sources: readonly Source[], signal: AbortSignal): Promise<RegistryImage> {
    const engine = this.#engine;
    const what = `query the registry for image ${image}`;
    const call = { what, signal, deadlineMs: registryDeadlineMs };
    const version = image.slice(splitImage(image).name.length);
    const answer = await fromSources(engine, { ...call, image, sources }, async (way) => {
      const known = this.#known.get(image);
      if (known !== undefined && known.digest === (await this.#head(way, image, signal))) return known;
      const path = `/distribution/${way.name}${version}/json`;
      return imageIn(await engine.getJson<DistributionAnswer>(call, path, way.login), what);
    }).catch(async (error: unknown) => {
      if (!(error instanceof SkepError && error.message === `cannot ${what}: Not Found`)) throw error;
      const { name } = await readEngineInfo(engine, signal, true);
      if (!isPodman(name)) throw error;
      throw new SkepError('Unavailable', `${name} cannot ${what}; this requires Podman 6 or Docker`);
    });
    if (this.#known.size >= rememberedMax) this.#known.clear();
    this.#known.set(image, answer);
    return answer;
  }

  /** Returns the digest, or undefined to leave the lookup and any error reporting to the engine. */
  async #head({ name, login }: Way, image: string, signal: AbortSignal): Promise<string | undefined> {
    const host = registryHostOf(name);
    const { RegistryClient } = await import('./registry-client.ts');
    const { username, password } = login ?? {};
    const client = new RegistryClient({
      host,
      // Use plain HTTP on loopback, as the engine does. Relays listen there too.
      plainHttp: isLoopback(splitPort(host)?.host ?? host),
      login: username && password ? { username, password } : undefined,
    });
    const { tag = 'latest', digest = tag } = splitImage(image);
    const path = `/v2${repositoryOf(name).replace(/^[^/]+/, '')}/manifests/${digest}`;
    const late = () => new SkepError('Timeout', `${host} did not respond`);
    return await withDeadline(this.#engine.clock, headDeadlineMs, signal, late, async (within) => {
      const asking = { method: 'HEAD', headers: { accept: manifestTypes.join(', ') }, signal: within };
      const { statusCode, headers } = (await client.ask(path, asking)).destroy();
      return statusCode === 200 ? String(headers['docker-content-digest']) : undefined;
    }).catch(() => undefined);
  }
}

function imageIn({ Descriptor, Platforms }: DistributionAnswer, what: string): RegistryImage {
  const named = (Platforms ?? []).map(({ os, architecture }) => platformOf(os, architecture));
  // Build tools store attestations alongside an image, under the platform "unknown".
  const platforms = named.filter(({ os }) => os !== '' && os !== 'unknown');
  const answer = registryImageSchema.safeParse({ digest: Descriptor?.digest, platforms });
  if (answer.success) return answer.data;
  throw new SkepError('Unavailable', `cannot ${what}: the engine returned no digest`);
}
