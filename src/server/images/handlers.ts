/** Lists the images on the cells and removes unused ones. */

import type { ImageList, ImageRow } from '../../api/images/image-list-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { inSlices } from '../../base/slices.ts';
import type { CellId } from '../../model/ids.ts';
import { fullImageName, imagesToRun } from '../../model/image-name.ts';
import { historyOf, lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { imageTitle, isImageMeant } from '../../wording/images/image-rows.ts';
import { askCells, toEach } from '../ask-cell.ts';
import { type ApiContext, currentState, type Handler } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { putEvent, write } from '../write.ts';
import { gonePushes } from './census.ts';
import { locatePushed } from './holders.ts';
import { namedImages } from './named.ts';
import { forgetPushes, listPushes, readPushed } from './pushed.ts';

/**
 * Overall deadline for all hosts. The containerd store computes each image's size when listing, which can take many
 * seconds.
 */
const listDeadlineMs = 30_000;
const locateDeadlineMs = 8_000;
const removeDeadlineMs = 40_000;
const namedMax = 8;

const listImages: Handler<'listImages'> = (context, { query }, { signal }) =>
  imagesOfCells(context, query.cell, signal);

const getPushedImage: Handler<'getPushedImage'> = async (
  context,
  { query: { image } },
  { signal, caller },
) => {
  const state = await currentState(context, signal);
  const [pushed] = await readPushed(context.bbs, [image], signal, caller?.application);
  if (pushed === undefined) return { isOnCells: false };
  return { id: pushed.id, ...(await locatePushed(context, state, pushed, signal, locateDeadlineMs)) };
};

async function imagesOfCells(
  context: ApiContext,
  only: CellId | undefined,
  signal: AbortSignal,
): Promise<ImageList> {
  const state = await currentState(context, signal);
  const { able, unable } = cellsToAsk(state, only);
  const namers = await inSlices(namersOf(state), context.clock, signal);
  const { answers, silent } = await askCells(context, 'images', toEach(able, {}), signal, listDeadlineMs);
  const found = answers.flatMap(({ cellId, answer: stored }) => {
    const uses = workOn(state, cellId).flatMap((work) =>
      imagesToRun(work).map((image) => ({ image, guid: work.guid })),
    );
    const running = Map.groupBy(uses, ({ image }) => fullImageName(image));
    const rows = stored.map((image): ImageRow => {
      const names = [image.id, ...image.names].map(fullImageName);
      const usedBy = new Set<string>(
        names.flatMap((name) => running.get(name) ?? []).map(({ guid }) => guid),
      );
      const others = names
        .flatMap((name) => [...(namers.get(name) ?? [])])
        .filter((guid) => !usedBy.has(guid));
      return { ...image, cellId, usedBy: [...usedBy], keptFor: [...new Set(others)].slice(0, namedMax) };
    });
    return rows.sort((a, b) => (imageTitle(a) < imageTitle(b) ? -1 : 1));
  });
  return { rows: found, silent: [...unable, ...silent].map(withReason) };
}

function cellsToAsk(state: ClusterState, only: CellId | undefined) {
  const known = new Set([
    ...state.cells.keys(),
    ...(Object.keys(state.roster?.value.cells ?? {}) as CellId[]),
  ]);
  if (only !== undefined && !known.has(only)) throw noSuchCell(state, only);
  const cells = only === undefined ? [...known].sort() : [only];
  return {
    able: cells.filter((cellId) => state.cells.has(cellId)),
    unable: cells.flatMap((cellId) => (state.cells.has(cellId) ? [] : { cellId, why: 'it is down' })),
  };
}

const withReason = ({ cellId, why }: { cellId: CellId; why: string }) => ({ cellId, reason: why });

function workOn(state: ClusterState, cellId: CellId) {
  const lrps = [...(state.claimsByCell.get(cellId)?.values() ?? [])].map(({ record }) =>
    lrpOf(state, record.value),
  );
  const tasks = [...(state.tasksByCell.get(cellId) ?? [])].map((guid) => state.tasks.get(guid)?.value);
  return [...lrps, ...tasks].filter((work) => work !== undefined);
}

/** Maps each image to a few of the LRPs and tasks that reference it. Yields after each, since there may be many. */
function* namersOf(state: ClusterState): Generator<void, ReadonlyMap<string, ReadonlySet<string>>> {
  const namers = new Map<string, Set<string>>();
  const add = (image: string, guid: string): void => {
    const guids = namers.get(fullImageName(image)) ?? new Set();
    if (guids.size < namedMax) namers.set(fullImageName(image), guids.add(guid));
  };
  for (const { value: desired } of state.desired.values()) {
    if (desired.removedAt !== undefined) continue;
    for (const image of historyOf(state, desired).flatMap(imagesToRun)) add(image, desired.guid);
    yield;
  }
  for (const { value: task } of state.tasks.values()) {
    if (task.state === 'PENDING' || task.state === 'RUNNING') add(task.image, task.guid);
    yield;
  }
  return namers;
}

const removeImage: Handler<'removeImage'> = async (context, { body: { image, cell } }, call) => {
  const { signal } = call;
  const { rows: all, silent } = await imagesOfCells(context, cell, signal);
  const rows = all.filter((row) => isImageMeant(image, row));
  const names = [...new Set(rows.flatMap((row) => [row.id, ...row.names]))];
  if (rows.length === 0) throw notFound(image, cell, silent);
  await refuseNeeded(context, image, rows, names, signal);
  // This write also confirms that the server has quorum.
  const message = `requested removal from ${cell ?? 'all hosts'}`;
  const line = putEvent(context, call, { type: 'image.removed', subject: image, message });
  await write(context, call, [], () => ({ puts: [line], result: undefined }));
  const orders = rows.map(({ cellId, id }) => ({ cellId, params: { id } }));
  const replies = await askCells(context, 'removeImage', orders, signal, removeDeadlineMs);
  const removed = replies.answers.flatMap(({ cellId, answer }) => (answer ? cellId : []));
  const why = 'the container engine does not remove images that have multiple tags or dependent child images';
  const kept = replies.answers.flatMap(({ cellId, answer }) => (answer ? [] : { cellId, why }));
  const failed = [...kept, ...replies.silent].map(withReason);
  const [first] = failed;
  if (first !== undefined && removed.length === 0)
    throw new SkepError(
      'InvalidStateTransition',
      `host ${first.cellId} may still have ${image}: ${first.reason}`,
    );
  if (cell === undefined && first === undefined) {
    const gone = new Set(names.map(fullImageName));
    await forgetPushes(
      context.bbs,
      (await listPushes(context.bbs, signal)).filter(({ exact }) => gone.has(exact)),
      call,
    );
  }
  return { removed: removed.sort(), failed: [...failed, ...silent] };
};

function notFound(image: string, cell: CellId | undefined, [silent]: ImageList['silent']): SkepError {
  const hint = "list images with 'skep image ls'";
  if (silent !== undefined)
    return new SkepError(
      'Unavailable',
      `image ${image} was not found, but host ${silent.cellId} did not respond: ${silent.reason}`,
      { hint },
    );
  const who = cell === undefined ? 'any host' : `host ${cell}`;
  return new SkepError('ResourceNotFound', `image ${image} not found on ${who}`, { hint });
}

async function refuseNeeded(
  { replica, bbs, clock }: ApiContext,
  image: string,
  rows: readonly ImageRow[],
  names: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const refusal = (why: string, hint: string) =>
    new SkepError('InvalidStateTransition', `cannot remove image ${image}: ${why}`, { hint });
  const named = await namedImages({ replica, bbs, clock }, names, signal);
  if (named === undefined)
    throw refusal(
      'the cluster state is out of date or was restored recently, so Skep cannot tell whether it is needed',
      'try again later. After a restore, images are protected for 24 hours',
    );
  const { needed, older } = named;
  const schedules = [...replica.state.schedules.values()].flatMap(({ value: { name, job } }) =>
    job.kind === 'image' && needed.map(fullImageName).includes(fullImageName(job.task.image))
      ? `schedule ${name}`
      : [],
  );
  const who = [...new Set([...rows.flatMap((row) => [...row.usedBy, ...row.keptFor]), ...schedules])]
    .slice(0, namedMax)
    .join(', ');
  if (needed.length > 0)
    throw refusal(
      `it is required by ${who || 'a schedule'}`,
      "Skep keeps images that are in use or belong to a service's two latest versions",
    );
  const used = rows.find(({ isUsed }) => isUsed);
  if (used !== undefined)
    throw refusal(
      `it is used by a container on ${used.cellId}`,
      "the container may be stopped; to find it, run 'docker ps -a' on that host",
    );
  if (older.length === 0) return;
  // A pinned digest comes from either a registry or a push.
  const isPinned = older.every((name) => name.includes('@'));
  if (!isPinned || (await readPushed(bbs, older, signal)).some(Boolean))
    throw refusal(
      `${who ? `an earlier version of ${who}` : 'an application revision'} uses it, and it may not be available from a registry`,
      'a rollback would need this image. To list earlier versions: skep history NAME',
    );
}

/** Only a cell knows which of its images Skep added. Without `ids`, it lists them and removes nothing. */
async function askToPrune(
  context: ApiContext,
  only: CellId | undefined,
  ids: string[] | undefined,
  signal: AbortSignal,
): Promise<ImageList> {
  const { able, unable } = cellsToAsk(await currentState(context, signal), only);
  const deadlineMs = ids === undefined ? listDeadlineMs : removeDeadlineMs;
  const { answers, silent } = await askCells(
    context,
    'pruneImages',
    toEach(able, { ids }),
    signal,
    deadlineMs,
  );
  const rows = answers.flatMap(({ cellId, answer }) =>
    answer.map((image) => ({
      ...image,
      names: image.names.filter((name) => name !== image.id),
      cellId,
      usedBy: [],
      keptFor: [],
    })),
  );
  return { rows, silent: [...unable, ...silent].map(withReason) };
}

const listUnusedImages: Handler<'listUnusedImages'> = (context, { query }, { signal }) =>
  askToPrune(context, query.cell, undefined, signal);

const pruneImages: Handler<'pruneImages'> = async (context, { body: { cell, ids } }, call) => {
  const { bbs } = context;
  const message = `requested removal of ${plural(ids.length, 'unused image')} from ${cell ?? 'all hosts'}`;
  const line = putEvent(context, call, { type: 'image.removed', subject: 'images', message });
  await write(context, call, [], () => ({ puts: [line], result: undefined }));
  const answer = await askToPrune(context, cell, ids, call.signal);
  const names = new Set(answer.rows.flatMap((row) => row.names.map(fullImageName)));
  const pushes = (await listPushes(bbs, call.signal)).filter(({ exact }) => names.has(exact));
  await forgetPushes(bbs, await gonePushes(context, pushes, call.signal), call);
  return answer;
};

export const imageHandlers = {
  listImages,
  listUnusedImages,
  getPushedImage,
  pruneImages,
  removeImage,
};
