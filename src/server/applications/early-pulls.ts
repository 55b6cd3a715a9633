/** A host pulls new images before the plan, so that their `VOLUME` paths get volumes before the first start. */

import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { Revision } from '../../model/application-record.ts';
import type { CellId } from '../../model/ids.ts';
import {
  imagesToRun,
  imageToRun,
  isBuiltName,
  isExact,
  repositoryOf,
  withoutDigest,
} from '../../model/image-name.ts';
import { originalOf } from '../../model/tool.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { askable, runningInstances } from '../images/images.ts';
import type { ImageLookup } from '../images/lookup.ts';
import { sourcesOf } from '../images/registry-sources.ts';
import { findImage } from './image-volumes.ts';

/** One request waits this long. `skep up` repeats it until the pull has ended. */
const waitMs = 35_000;
export const earlyPullTimeoutMs = 15 * 60_000;
/** The deployment that follows a plan does not wait for the same failure again. */
const retryAfterMs = 120_000;
const pullsMax = 256;
/** Hosts differ in their credentials, free space and access to the registry. */
const pullingHostsMax = 3;
/** A pull outlives the request that started it. */
const detached = new AbortController().signal;

interface Outcome {
  readonly isPulled?: boolean;
  /** The hosts that kept Skep from finding or pulling the image, because they did not respond. */
  readonly silent?: readonly CellId[];
  /** Why the hosts could not pull it. */
  readonly failure?: string | undefined;
}

/** Each server's current and recently failed pulls, by image. */
const pullsOf = new WeakMap<ImageLookup, Map<string, Promise<Outcome>>>();

export interface EarlyPulls {
  /** Sidecars get their volumes when the request is resolved, so that step must be repeated. */
  readonly hasPulledSidecar: boolean;
  /** By service GUID. */
  readonly uncheckedHosts: ReadonlyMap<string, readonly CellId[]>;
}

/**
 * Throws `Busy` while a pull is running. Refuses a service's first start if the pull fails, because a retry would
 * start it without its volumes. A failed update leaves the old version running.
 * @param pendingImages the images that a migration loads before it deploys
 */
export async function pullUnknownImages(
  context: ApiContext,
  target: Revision,
  pendingImages: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<EarlyPulls> {
  const uses = newImages(context.replica.state, target).filter(
    ({ image }) => !pendingImages?.includes(image),
  );
  const pending = new Set(uses.map(({ image }) => image));
  const late = () =>
    new SkepError('Busy', `still pulling ${someOf([...pending], 3)}, to find the paths that need volumes`, {
      hint: 'the pull continues in the background. Try again in a minute',
    });
  const pullOne = async (use: (typeof uses)[number]) => {
    const outcome = await sharePull(context, use.image, use.hosts);
    pending.delete(use.image);
    return { ...use, ...outcome };
  };

  const results = await withDeadline(context.clock, waitMs, signal, late, () =>
    Promise.all(uses.map(pullOne)),
  );
  const failed = results.find(({ failure, hosts }) => failure !== undefined && hosts.length === 0);
  if (failed !== undefined)
    throw new SkepError('Unavailable', `cannot pull ${withoutDigest(failed.image)}: ${failed.failure}`, {
      hint: "check the image's name. For a private registry, run 'skep registry login'; for a local image, 'skep image push'",
    });

  return {
    hasPulledSidecar: results.some(({ isSidecar, isPulled }) => isSidecar && isPulled),
    uncheckedHosts: new Map(results.flatMap(({ guid, silent }) => (silent ? [[guid, silent] as const] : []))),
  };
}

/** The images that a service does not run yet, with its current hosts. Jobs get no volumes, so they are skipped. */
function newImages(state: ClusterState, { services, digests }: Revision) {
  return services.flatMap(({ lrp }) => {
    if (lrp.completes === 'must' || originalOf(lrp) !== undefined) return [];

    const { guid, sidecars = [] } = lrp;
    const instances = runningInstances(state, lrp);
    const running = instances.flatMap(({ definition }) => imagesToRun(definition));
    const hosts = instances.map(({ cellId }) => cellId);
    return [{ ...lrp, imageDigest: digests[guid] }, ...sidecars]
      .map((container, place) => ({ container, image: imageToRun(container), isSidecar: place > 0 }))
      .filter(({ container: { pull, completes } }) => pull !== 'never' && completes !== 'must')
      .filter(({ container, image }) => !running.includes(image) && !isBuiltName(container.image))
      .map(({ image, isSidecar }) => ({ guid, image, isSidecar, hosts }));
  });
}

async function sharePull(context: ApiContext, image: string, preferred: readonly CellId[]): Promise<Outcome> {
  const pulls = pullsOf.get(context.images) ?? new Map<string, Promise<Outcome>>();
  pullsOf.set(context.images, pulls);

  const known = pulls.get(image);
  if (known !== undefined) return await known;
  if (pulls.size >= pullsMax) return {};

  const forget = () => void pulls.delete(image);
  const remember = (): Outcome => {
    context.clock.after(retryAfterMs, forget);
    return {};
  };
  const pulling = pull(context, image, preferred).then((outcome) => {
    // A refused first start is retried as soon as the user has fixed the cause.
    if (outcome.failure === undefined || preferred.length === 0) forget();
    else remember();
    return outcome;
  }, remember);
  pulls.set(image, pulling);
  return await pulling;
}

async function pull(context: ApiContext, image: string, preferred: readonly CellId[]): Promise<Outcome> {
  const hosts = askable(context, context.replica.state);
  const { volumes, silent } = await findImage(context, image, hosts, detached);
  if (volumes !== undefined || hosts.length === 0) return {};

  // A host that did not respond may have a local image of that name, which a pull must not replace.
  const responding = hosts.filter((host) => !silent.includes(host));
  if (responding.length === 0 || (silent.length > 0 && !isExact(image))) return { silent };

  const sources = await sourcesOf(context, repositoryOf(image), detached);
  const needs = { images: [{ image, sources }], hostPaths: [] };
  const candidates = new Set([...preferred.filter((host) => responding.includes(host)), ...responding]);
  let failure: string | undefined;
  for (const host of [...candidates].slice(0, pullingHostsMax)) {
    const answer = await askCell(context, host, 'prepare', needs, detached, earlyPullTimeoutMs).catch(
      () => undefined,
    );
    if (answer !== undefined && answer.failure === undefined) return { isPulled: true };
    failure ??= answer?.failure;
  }
  if (failure !== undefined) return { failure };
  throw new SkepError('Unavailable', `no host could pull ${image}`);
}
