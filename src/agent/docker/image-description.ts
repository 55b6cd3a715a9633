/**
 * Docker's containerd store does not download a layer that it has unpacked for another image. It runs such an image, but
 * cannot save it. Before 29.1.2 it also describes it as empty: no platform, no VOLUME, no ports and no health check.
 */

import { isNoAnswer } from '../../base/core/errors.ts';
import { unlessMissing } from './docker-errors.ts';
import type { Engine } from './engine.ts';

/** Durations are in nanoseconds. 0 means unset. */
export type EngineHealthcheck = { readonly Test?: string[] | null } & Readonly<
  Partial<Record<'Interval' | 'Timeout' | 'Retries' | 'StartPeriod' | 'StartInterval', number>>
>;

export interface ImageAnswer {
  readonly Id: string;
  readonly RepoDigests?: readonly string[] | null;
  readonly RepoTags?: readonly string[] | null;
  readonly RootFS?: { readonly Layers?: readonly string[] | null };
  readonly Size?: number;
  readonly Created?: string;
  readonly Parent?: string;
  readonly Comment?: string;
  readonly Metadata?: { readonly LastTagTime?: string };
  /** Only with Docker's containerd store. A pull leaves no annotations there. */
  readonly Descriptor?: { readonly annotations?: Readonly<Record<string, string>> };
  readonly Os?: string;
  readonly Architecture?: string;
  readonly Config?: {
    readonly Volumes?: Readonly<Record<string, unknown>> | null;
    readonly Entrypoint?: readonly string[] | null;
    readonly Cmd?: readonly string[] | null;
    readonly Env?: readonly string[] | null;
    readonly User?: string;
    readonly WorkingDir?: string;
    readonly ExposedPorts?: Readonly<Record<string, unknown>> | null;
    readonly Healthcheck?: EngineHealthcheck | null;
    readonly Shell?: readonly string[] | null;
  } | null;
  /** Podman reports the health check here. */
  readonly Healthcheck?: EngineHealthcheck | null;
  /** Where the image is from. Only since Docker 29.2. */
  readonly Identity?: { readonly Pull?: readonly unknown[]; readonly Build?: readonly unknown[] };
}

type Description = Pick<ImageAnswer, 'Config' | 'Os' | 'Architecture'>;

interface ContainerAnswer {
  readonly Config?: ImageAnswer['Config'];
  readonly ImageManifestDescriptor?: { readonly platform?: { readonly architecture?: string } } | null;
}

const rememberedMax = 512;
/** Cached by image ID, since image content is immutable. */
const remembered = new WeakMap<Engine, Map<string, Promise<Description>>>();

/** Fills in the fields that the engine omitted from an inspect result. */
export async function described(engine: Engine, answer: ImageAnswer): Promise<ImageAnswer> {
  if (answer.Os !== '' || answer.Descriptor === undefined) return answer;
  const known = remembered.get(engine) ?? new Map<string, Promise<Description>>();
  remembered.set(engine, known);
  if (known.size > rememberedMax) known.clear();
  const description = known.get(answer.Id) ?? inspectWithContainer(engine, answer.Id);
  known.set(answer.Id, description);
  description.catch(() => known.delete(answer.Id));
  // The store also has images that it cannot run, such as those of other platforms.
  return { ...answer, ...(await description.catch(unlessAway)) };
}

function unlessAway(error: unknown): undefined {
  if (isNoAnswer(error)) throw error;
}

/** Reads an image's settings from a container that inherits them and is never started. */
function inspectWithContainer(engine: Engine, id: string): Promise<Description> {
  const name = `skep-look-${id.slice(-64, -48)}`;
  // Callers share the request, so none of them may cancel it. It has its own deadline.
  const call = { what: `read the settings of image ${id}`, signal: new AbortController().signal };
  return engine.call(call, async (docker, abortSignal) => {
    const remove = () => docker.getContainer(name).remove({ v: true, abortSignal }).catch(unlessMissing);
    // A crashed agent may have left this container behind.
    await remove();
    const settings = { name, Image: id, Cmd: ['none'], HostConfig: { NetworkMode: 'none' } };
    const made = await docker.createContainer({ ...settings, abortSignal });
    try {
      const { Config = null, ImageManifestDescriptor } = (await made.inspect({
        abortSignal,
      })) as ContainerAnswer;
      return {
        Config,
        Os: 'linux',
        Architecture: ImageManifestDescriptor?.platform?.architecture ?? process.arch,
      };
    } finally {
      await remove();
    }
  });
}
