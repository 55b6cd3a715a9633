/** The leader loop for watched images. Polls registries through a cell and starts automatic updates. */

import type { ImageNews } from '../../api/images/image-shapes.ts';
import { messageOf } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { platformText } from '../../model/image-content.ts';
import { fullImageName, registryHostOf, repositoryOf } from '../../model/image-name.ts';
import { keyOf } from '../../store/core/keys.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCell, askCells, toEach } from '../ask-cell.ts';
import type { ApiContext, Call } from '../context.ts';
import { isOnlyOnHosts } from '../images/core/image-outlook.ts';
import { askable, runningImages } from '../images/images.ts';
import { pushedId } from '../images/pushed.ts';
import { sourcesOf } from '../images/registry-sources.ts';
import {
  askAt,
  isAbout,
  isPaused,
  runningDigest,
  watchOf,
  whyUnwatchable,
  withNews,
  withSettings,
} from '../images/watch-findings.ts';
import { leaderLoop } from '../leader-loop.ts';
import { write } from '../write.ts';
import { changeWatch, type Watched, watchedIn } from './records.ts';
import { beginDueUpdate } from './update.ts';

/** Long enough for all mirrors and every page of a long tag list. */
const answerDeadlineMs = 120_000;

export const imageWatcher = leaderLoop({
  name: 'image-watch',
  everyMs: 30_000,
  debounceMs: 200,
  maxDelayMs: 2_000,
  isNeeded: ({ watchedLrps, imageWatches }) => watchedLrps.size + imageWatches.size > 0,
  wakesOn: ({ definitions, rehearsals }) => definitions || rehearsals,
  begin:
    (context, { call }) =>
    async () => {
      await followLrps(context, call);
      const { state } = context.replica;
      const byRegistry = Map.groupBy(watchedIn(state), ({ lrp }) => registryHostOf(lrp.image));
      const asking = [...byRegistry.values()].map((watched) => askRegistry(context, watched, call));
      // Wait for every query before throwing, so the next pass cannot overlap this one.
      await Promise.allSettled(asking);
      await Promise.all(asking);
      await beginDueUpdate(context, call);
    },
});

/** A record outlives the watch and the LRP while its application may need it: see `keptImages`. */
async function followLrps(context: ApiContext, call: Call): Promise<void> {
  const { state } = context.replica;
  for (const guid of new Set([...state.watchedLrps, ...state.imageWatches.keys()])) {
    const lrp = state.desired.get(guid)?.value;
    const watch = state.imageWatches.get(guid)?.value;
    const isKept = watch !== undefined && watch.replaced.length > 0 && state.applications.has(watch.domain);
    const key = keyOf('imageWatch', { guid });
    if (state.corrupt.has(key) || activeRollout(state, guid)?.change !== undefined) continue;
    if (lrp?.watchImage === undefined && !isKept)
      await write(context, call, [key], () => ({ deletes: [key], result: undefined }));
    else if (lrp !== undefined && (watch === undefined || !isAbout(watch, lrp)))
      await changeWatch(context, call, guid, (old) => watchOf(lrp, old));
  }
}

/** Polls each image once, in sequence. A `Retry-After` pauses all requests to the registry. */
async function askRegistry(context: ApiContext, watched: readonly Watched[], call: Call): Promise<void> {
  const { clock, replica } = context;
  if (watched.some(({ watch }) => isPaused(watch, clock.now()))) return;
  for (const group of Map.groupBy(watched, ({ lrp }) => fullImageName(lrp.image)).values()) {
    const now = clock.now();
    const due = group.find(({ lrp, watch }) => askAt(watch, lrp, now) <= now);
    if (due === undefined) continue;
    const { isOwn, silent = [] } = await findOrigin(context, due.lrp, call.signal);
    const unknown =
      silent.length > 0
        ? `could not check where the image came from: ${someOf(silent, 3)} did not respond`
        : undefined;
    const whySkipped = (lrp: DesiredLrp) => whyUnwatchable(lrp, isOwn) ?? unknown;
    const asking = group.filter(({ lrp }) => whySkipped(lrp) === undefined);
    const news = asking[0] && (await ask(context, replica.state, asking, asking[0], call.signal));
    for (const { lrp } of group) {
      const failure = whySkipped(lrp);
      const own = failure === undefined ? news : { failure };
      if (own === undefined) continue;
      await changeWatch(context, call, lrp.guid, (old) =>
        withSettings(withNews(watchOf(lrp, old), own, clock.now()), lrp, clock.now()),
      );
    }
    if (news?.retryAfterMs !== undefined) return;
  }
}

const originDeadlineMs = 8_000;

/** Whether the image was pushed, or loaded on a host. A registry may have an unrelated image of that name. */
async function findOrigin(
  context: ApiContext,
  lrp: DesiredLrp,
  signal: AbortSignal,
): Promise<{ isOwn: boolean; silent?: string[] }> {
  if ((await pushedId(context, lrp.image, signal, lrp.domain)) !== undefined) return { isOwn: true };
  // The image was not pushed, so a digest must have come from a registry.
  if (lrp.imageDigest !== undefined) return { isOwn: false };

  const questions = toEach(askable(context, context.replica.state), { image: lrp.image });
  const { answers, silent } = await askCells(context, 'heldImage', questions, signal, originDeadlineMs);
  const held = new Map(answers.map(({ cellId, answer }) => [cellId, answer.held]));
  return { isOwn: isOnlyOnHosts(held), silent: silent.map(({ cellId }) => cellId) };
}

/** Returns undefined if no cell is connected yet, which other problems already report. */
async function ask(
  context: ApiContext,
  state: ClusterState,
  group: readonly Watched[],
  { lrp, watch }: Watched,
  signal: AbortSignal,
): Promise<ImageNews | undefined> {
  const cellId = cellFor(context, state, lrp, watch.failure !== undefined);
  if (cellId === undefined) return undefined;
  const wantsMajor = group.some((one) => one.lrp.watchImage?.autoUpdate !== undefined);
  const running = group.flatMap((one) => {
    const [digest, { newer, image }] = [runningDigest(one.watch), one.watch];
    // Once a later tag is known, the old tag's current digest is irrelevant.
    if (digest === undefined || (newer !== undefined && newer.image !== image)) return [];
    return { digest, differsFrom: newer?.digest };
  });
  const platforms = [...new Set([...state.cells.values()].map(({ value }) => platformText(value)))];
  try {
    const sources = await sourcesOf(context, repositoryOf(lrp.image), signal);
    const question = { image: lrp.image, sources, wantsMajor, running, platforms };
    return await askCell(context, cellId, 'imageNews', question, signal, answerDeadlineMs);
  } catch (error) {
    signal.throwIfAborted();
    return { failure: `host ${cellId} could not query the registry: ${messageOf(error)}` };
  }
}

/** Prefers a cell that pulled the image, since it can reach the registry. After a failure, picks any cell. */
function cellFor(context: ApiContext, state: ClusterState, lrp: DesiredLrp, hasFailed: boolean) {
  const cells = askable(context, state);
  const [own] = runningImages(state, lrp).find(([cellId]) => cells.includes(cellId)) ?? [];
  return (hasFailed ? undefined : own) ?? cells[Math.floor(context.rng.next() * cells.length)];
}
