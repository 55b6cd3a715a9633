/** Finds an image on the hosts, and pulls it before a plan if none has it. */

import type { HeldImage } from '../../api/images/image-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { isExact, repositoryOf } from '../../model/image-name.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { askable } from './images.ts';
import type { ImageLookup } from './lookup.ts';
import { sourcesOf } from './registry-sources.ts';

/** Retry, because a cell has only a second to respond and data is at stake. */
const triesMax = 3;
/** One request waits this long. `skep up` repeats it until the pull has ended. */
export const pullWaitMs = 35_000;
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

/** Queries `cells` for an image's `VOLUME`s. Retries unresponsive cells as long as no cell has reported the image. */
export async function findImage(
  context: ApiContext,
  image: string,
  cells: readonly CellId[],
  signal: AbortSignal,
): Promise<{
  readonly volumes: readonly string[] | undefined;
  readonly found?: readonly HeldImage[];
  readonly silent: readonly CellId[];
}> {
  let silent = cells;
  for (let tries = 0; tries < triesMax && silent.length > 0; tries++) {
    const held = await context.images.held(silent, image, signal);
    const found = [...held.values()].filter((one) => one !== undefined);
    silent = silent.filter((cellId) => !held.has(cellId));
    if (found.length > 0) return { volumes: found.flatMap(({ volumes }) => volumes), found, silent };
  }
  return { volumes: undefined, silent };
}

export const stillPulling = (what: string): SkepError =>
  new SkepError('Busy', `still pulling ${what}`, {
    hint: 'the pull continues in the background. Try again in a minute',
  });

export async function sharePull(
  context: ApiContext,
  image: string,
  preferred: readonly CellId[],
): Promise<Outcome> {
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
