/**
 * Compares pushed image records with the images on the cells. `docker system prune` can delete the last copy, and the
 * loss should be reported before the image is needed.
 */
import { askedCopiesMax } from '../../api/images/image-copies.ts';
import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { inSlices } from '../../base/slices.ts';
import type { CellId } from '../../model/ids.ts';
import { fullImageName, imagesToRun, repositoryOf } from '../../model/image-name.ts';
import { historyOf } from '../../store/core/definitions.ts';
import { leaderKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Asking } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { askForCopies } from './holders.ts';
import { namedImages, scheduledPushes } from './named.ts';
import { forgetPushes, listPushes, type PushRecord } from './pushed.ts';

export type CensusContext = Asking & Pick<ApiContext, 'replica' | 'bbs' | 'clock' | 'log' | 'server'>;

export const lookEveryMs = 30_000;
const looksPerCleanUp = 120;
const answerDeadlineMs = 8_000;

interface Need {
  readonly image: string;
  /** What uses the image, such as `schedule night`. */
  readonly by: string;
  readonly isEarlier?: boolean;
}

export class ImageCensus {
  readonly #context: CensusContext;
  #lost: ReadonlyMap<string, FoundProblem> = new Map();

  constructor(context: CensusContext) {
    this.#context = context;
  }

  get problems(): FoundProblem[] {
    return [...this.#lost.values()];
  }

  /** Runs until the signal aborts. Without quorum, the previous findings are kept. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#context;
    for (let looks = 1; await pause(clock, lookEveryMs, signal); looks++) {
      try {
        await this.findLost(signal);
        if (looks % looksPerCleanUp === 0) await this.forgetGone(signal);
      } catch (error) {
        log.debug('image.census_failed', { reason: messageOf(error) });
      }
    }
  }

  async findLost(signal: AbortSignal): Promise<void> {
    const context = this.#context;
    const pushes = await listPushes(context.bbs, signal);
    const all = pushes.length === 0 ? [] : await needsOf(context, signal);
    const needs = Map.groupBy(all, ({ image }) => fullImageName(image));
    const { unseen, isSure } = await lookFor(
      context,
      pushes.filter(({ exact }) => needs.has(exact)),
      signal,
    );
    const lost = unseen.filter(({ exact }) => isSure || this.#lost.has(exact));
    this.#lost = new Map(lost.map((push) => [push.exact, lossOf(push, needs.get(push.exact) ?? [])]));
  }

  /** Keeps each repository's latest push, so that its tag never resolves to an unrelated image in a registry. */
  async forgetGone(signal: AbortSignal): Promise<void> {
    const { replica, bbs, server } = this.#context;
    const { leader } = replica.state;
    if (leader?.value.server !== server) return;
    const pushes = (await listPushes(bbs, signal)).sort((a, b) => a.revision - b.revision);
    const last = new Map(pushes.map(({ image, id }) => [repositoryOf(image), id]));
    const older = pushes.filter(({ image, id }) => last.get(repositoryOf(image)) !== id);
    const fence = { key: leaderKey, revision: leader.revision };
    await forgetPushes(bbs, await gonePushes(this.#context, older, signal), { signal, fence });
  }
}

/** Returns pushes that are unreferenced and confirmed missing from every cell. */
export async function gonePushes(
  context: CensusContext,
  pushes: readonly PushRecord[],
  signal: AbortSignal,
): Promise<readonly PushRecord[]> {
  if (pushes.length === 0) return [];
  const namesOf = ({ key, image, id, exact }: PushRecord) => (key.endsWith(id) ? [exact] : [exact, image]);
  const named = await namedImages(context, pushes.flatMap(namesOf), signal);
  if (named === undefined) return [];
  const kept = new Set([...named.needed, ...named.older]);
  const unnamed = pushes.filter((push) => !namesOf(push).some((name) => kept.has(name)));
  const { unseen, isSure } = await lookFor(context, unnamed, signal);
  return isSure ? unseen : [];
}

/** Queries cells in sequence, likely holders first. `isSure` is true if they all responded. */
async function lookFor(context: CensusContext, pushes: readonly PushRecord[], signal: AbortSignal) {
  const { cells, roster } = context.replica.state;
  const known = new Set([...cells.keys(), ...(Object.keys(roster?.value.cells ?? {}) as CellId[])]);
  const likely = pushes.flatMap((push) => push.cells).filter((cellId) => known.has(cellId));
  const nameOf = ({ image, id }: PushRecord) => `${image}@${id}`;
  const left = new Set(pushes.map(nameOf));
  let isSure = known.size > 0;
  for (const cellId of new Set([...likely, ...known])) {
    const able = cells.has(cellId) ? [cellId] : [];
    const images = [...left];
    while (images.length > 0) {
      const [answer] = await askForCopies(
        context,
        able,
        images.splice(0, askedCopiesMax),
        signal,
        answerDeadlineMs,
      );
      isSure &&= answer !== undefined;
      if (answer === undefined) break;
      for (const { image } of answer.copies) left.delete(image);
    }
  }
  return { unseen: pushes.filter((push) => left.has(nameOf(push))), isSure };
}

async function needsOf(context: CensusContext, signal: AbortSignal): Promise<Need[]> {
  const scheduled = await scheduledPushes(context, signal);
  return [
    ...scheduled.map(({ image, schedule }) => ({ image, by: `schedule ${schedule}` })),
    ...(await inSlices(needsOfLrps(context.replica.state), context.clock, signal)),
  ];
}

/** Definitions pin pushed images by ID. Running images are skipped, because the engine keeps them. */
function* needsOfLrps(state: ClusterState): Generator<void, Need[]> {
  const needs: Need[] = [];
  for (const { value: lrp } of state.desired.values()) {
    yield;
    if (lrp.removedAt !== undefined) continue;
    const own = imagesToRun(lrp);
    const runs = state.actual.get(lrp.guid)?.get(0)?.ordinary?.value.state === 'RUNNING';
    if (!runs) needs.push(...own.map((image) => ({ image, by: lrp.guid })));
    if (lrp.generation === 1) continue;
    const before = historyOf(state, lrp).find(({ number, failed }) => number < lrp.generation && !failed);
    const earlier = (before ? imagesToRun(before) : []).filter((image) => !own.includes(image));
    needs.push(...earlier.map((image) => ({ image, by: `a rollback of ${lrp.guid}`, isEarlier: true })));
  }
  return needs;
}

function lossOf({ image, id }: PushRecord, needs: readonly Need[]): FoundProblem {
  const shortId = id.slice(7, 19);
  return problem(needs.every(({ isEarlier }) => isEarlier) ? 'image.lost-earlier' : 'image.lost', {
    subject: `${image}@${shortId}`,
    short: `image ${image} is missing`,
    text: `pushed image ${image} (${shortId}) is no longer on any host. It is required for ${someOf(
      needs.map(({ by }) => by),
      3,
    )}`,
    hint: `push the image again from a machine that has it: skep image push ${image}`,
  });
}
