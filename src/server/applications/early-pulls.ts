/** With failover, a host pulls new images before the plan, so that the data in their `VOLUME` paths is covered. */

import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { imageToRun, isBuiltName, isExact, repositoryOf } from '../../model/image-name.ts';
import { isLossless } from '../../model/volume-failover.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { askable, runningImages } from '../images/images.ts';
import type { ImageLookup } from '../images/lookup.ts';
import { sourcesOf } from '../images/registry-sources.ts';
import { withVolumeFailover } from './failover.ts';

/** One request waits this long. `skep up` repeats it until the pull has ended. */
const waitMs = 35_000;
export const earlyPullTimeoutMs = 15 * 60_000;
/** The deployment that follows a plan does not wait for the same failure again. */
const retryAfterMs = 120_000;
const pullsMax = 256;
/** A pull outlives the request that started it. */
const detached = new AbortController().signal;

/** Each server's current and recently failed pulls, by image. */
const pullsOf = new WeakMap<ImageLookup, Map<string, Promise<void>>>();

/** Throws `Busy` while a pull is running. After a failed pull, the plan warns that the image is unknown. */
export async function pullUnknownImages(
  context: ApiContext,
  target: Revision,
  signal: AbortSignal,
): Promise<void> {
  const { state } = context.replica;
  const pending = new Set(
    coveredServices(state, target).flatMap((lrp) => {
      const image = imageToRun({ image: lrp.image, imageDigest: target.digests[lrp.guid] });
      const isRunning = runningImages(state, lrp).some(([, running]) => running === image);
      return isRunning || lrp.pull === 'never' || isBuiltName(lrp.image) ? [] : image;
    }),
  );
  if (pending.size === 0) return;

  const late = () =>
    new SkepError(
      'Busy',
      `still pulling ${someOf([...pending], 3)}, to find the data that failover must cover`,
      {
        hint: 'the pull continues in the background. Try again in a minute',
      },
    );
  await withDeadline(context.clock, waitMs, signal, late, () =>
    Promise.all([...pending].map((image) => sharePull(context, image).then(() => pending.delete(image)))),
  );
}

/** The services for which an additional volume could fail over. For the others, it would only stop the plan. */
function coveredServices(state: ClusterState, target: Revision): DesiredLrpSpec[] {
  if (!target.failover || isLossless(target.failover)) return [];

  const { volumes } = withVolumeFailover(state, target);
  const allowsCopies = (name: string) =>
    volumes.some((one) => one.name === name && one.failover && !isLossless(one.failover));
  return target.services
    .map(({ lrp }) => lrp)
    .filter(
      ({ completes, everyCell, networkMode }) => completes !== 'must' && !everyCell && networkMode !== 'host',
    )
    .filter((lrp) => volumeMounts(lrp).every(({ volume }) => allowsCopies(volume)));
}

async function sharePull(context: ApiContext, image: string): Promise<void> {
  const pulls = pullsOf.get(context.images) ?? new Map<string, Promise<void>>();
  pullsOf.set(context.images, pulls);

  if (!pulls.has(image) && pulls.size < pullsMax) {
    const forget = () => void pulls.delete(image);
    pulls.set(
      image,
      pull(context, image).then(forget, () => void context.clock.after(retryAfterMs, forget)),
    );
  }
  await pulls.get(image);
}

async function pull(context: ApiContext, image: string): Promise<void> {
  const hosts = askable(context, context.replica.state);
  const held = await context.images.held(hosts, image, detached);
  const [host] = held.keys();
  // A host that did not respond may have a local image of that name, which a pull must not replace.
  const isMissing = (held.size === hosts.length || isExact(image)) && ![...held.values()].some(Boolean);
  if (host === undefined || !isMissing) return;

  const sources = await sourcesOf(context, repositoryOf(image), detached);
  const needs = { images: [{ image, sources }], hostPaths: [] };
  const { failure } = await askCell(context, host, 'prepare', needs, detached, earlyPullTimeoutMs);
  if (failure !== undefined) throw new SkepError('Unavailable', failure);
}
