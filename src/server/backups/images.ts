/** Backs up the images that are not in any registry. */

import { z } from 'zod';
import { askedCopiesMax } from '../../api/images/image-copies.ts';
import { messageOf } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { inSlices } from '../../base/slices.ts';
import {
  type Gap,
  imagesPath,
  imageTag,
  type ManifestImage,
  type Tagged,
  tagValue,
} from '../../model/backup-manifest.ts';
import type { CellId } from '../../model/ids.ts';
import { imagesToRun, isBuiltName, isExact } from '../../model/image-name.ts';
import { historyOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCell } from '../ask-cell.ts';
import { awayCells } from '../away-cells.ts';
import type { ApiContext } from '../context.ts';
import { askForCopies, silentAmong } from '../images/holders.ts';
import { scheduledPushes } from '../images/named.ts';
import { isProvenInRegistry } from '../images/origin.ts';
import { readPushed } from '../images/pushed.ts';
import { readRevision } from '../records/applications.ts';
import { askAboutBackups } from '../volumes/backup-asks.ts';
import { repositoryIn, snapshotsAt, type Target } from './target.ts';

const answerDeadlineMs = 15_000;

/** Maps each image name, as cells request it, to true if it is needed now, or false if only a rollback needs it. */
type Needs = ReadonlyMap<string, boolean>;

function* imagesOfLrps(state: ClusterState): Generator<void, { now: string[]; earlier: string[] }> {
  const images = { now: [] as string[], earlier: [] as string[] };
  for (const { value: lrp } of state.desired.values()) {
    yield;
    if (lrp.removedAt !== undefined || lrp.rehearsal !== undefined) continue;
    images.now.push(...imagesToRun(lrp));
    const before = historyOf(state, lrp).find(({ number, failed }) => number < lrp.generation && !failed);
    if (before !== undefined) images.earlier.push(...imagesToRun(before));
  }
  return images;
}

/** The images needed by services, schedules and a rollback to the previous version. */
export async function neededImages(context: ApiContext, signal: AbortSignal): Promise<Needs> {
  const { state } = context.replica;
  const { now, earlier } = await inSlices(imagesOfLrps(state), context.clock, signal);
  // The rollback of an application brings back a service that was removed, or all of them after `skep down`.
  for (const { value: application } of state.applications.values()) {
    for (const { number } of application.history.filter(({ outcome }) => outcome !== 'failed').slice(0, 2)) {
      const { services, digests } = await readRevision(context, application, number, signal);
      earlier.push(...services.flatMap(({ lrp }) => imagesToRun({ ...lrp, imageDigest: digests[lrp.guid] })));
    }
  }
  const pushes = await scheduledPushes(context, signal);
  for (const { value } of state.schedules.values()) {
    const pushed = pushes.find(({ schedule }) => schedule === value.name);
    if (value.job.kind === 'image') now.push(...(pushed ? [pushed.image] : imagesToRun(value.job.task)));
  }
  const current = new Set(now);
  return new Map([...now, ...earlier].sort().map((name) => [name, current.has(name)]));
}

/** One name of an image that is not in any registry. */
export interface OwnImage {
  readonly name: string;
  /** Undefined if the image was not pushed and no responding cell has it. */
  readonly id: string | undefined;
  readonly holders: readonly CellId[];
  /** Hosts that did not respond and may have the image. */
  readonly silent: readonly CellId[];
}

/**
 * Finds the needed images that were pushed, or built or loaded on a cell.
 * @param before the images in the last backup. A cell that is down cannot report where its images came from
 */
export async function ownImages(
  context: ApiContext,
  needs: Needs,
  before: readonly ManifestImage[],
  signal: AbortSignal,
): Promise<OwnImage[]> {
  const [cells, names] = [[...context.replica.state.cells.keys()], [...needs.keys()]];
  const own: OwnImage[] = [];
  for (let at = 0; at < names.length; at += askedCopiesMax) {
    const some = names.slice(at, at + askedCopiesMax);
    const pushes = await readPushed(context.bbs, some, signal);
    const answers = await askForCopies(context, cells, some, signal, answerDeadlineMs);
    const silent = silentAmong(cells, answers);
    for (const [place, name] of some.entries()) {
      const holders = answers.flatMap(({ cellId, copies }) =>
        copies.some(({ image }) => image === name) ? cellId : [],
      );
      const pushed = pushes[place];
      const found = pushed ? { id: pushed.id, holders } : await madeOnCell(context, name, holders, signal);
      const earlier = before.find((one) => one.names.includes(name));
      // Only a digest proves that an image on an unreachable host came from a registry.
      const mayBeOnLostHost =
        !isExact(name) && (silent.length > 0 || awayCells(context.replica.state).length > 0);
      if (found === 'unknown' && (earlier || mayBeOnLostHost || holders.length > 0 || isBuiltName(name)))
        own.push({ name, id: earlier?.id, holders: [], silent: [...silent, ...holders] });
      else if (typeof found === 'object') own.push({ name, ...found, silent });
    }
  }
  return own;
}

/** Finds the first host whose copy is not proven to be in a registry. A tag may mean different content on each host. */
async function madeOnCell(context: ApiContext, image: string, cells: readonly CellId[], signal: AbortSignal) {
  const inRegistry = new Set<string>();
  for (const cellId of cells) {
    const answer = await askCell(context, cellId, 'heldImage', { image }, signal, answerDeadlineMs).catch(
      () => undefined,
    );
    signal.throwIfAborted();
    const held = answer?.held;
    if (held === undefined || inRegistry.has(held.id)) continue;

    if (!(await isProvenInRegistry(context, { cellId, image, held }, signal)))
      return { id: held.id, holders: [cellId] };
    if (isExact(image)) return 'registry';
    inRegistry.add(held.id);
  }
  return inRegistry.size > 0 ? 'registry' : 'unknown';
}

const snapshotOf = (snapshots: readonly Tagged[], id: string | undefined): Tagged | undefined =>
  snapshots.find((one) => one.tags.includes(imageTag) && tagValue(one, 'image') === id);

/** Backs up the images that the target lacks, one at a time. */
export async function backUpImages(
  context: ApiContext,
  target: Target,
  own: readonly OwnImage[],
  needs: Needs,
  signal: AbortSignal,
): Promise<{ images: ManifestImage[]; gaps: Gap[] }> {
  const result = { images: [] as ManifestImage[], gaps: [] as Gap[] };
  const repository = repositoryIn(target, imagesPath);
  let snapshots = own.length === 0 ? [] : await snapshotsAt(context, repository, signal);
  for (const [id, same] of Map.groupBy(own, (one) => one.id ?? one.name)) {
    const names = same.map(({ name }) => name);
    const silent = [...new Set(same.flatMap((one) => one.silent))];
    let failure =
      silent.length > 0 ? `${someOf(silent, 3)} did not respond` : 'no reachable host has the image';
    for (const { image, cellId } of same.flatMap(({ name, holders }) =>
      holders.map((cellId) => ({ image: name, cellId })),
    )) {
      if (snapshotOf(snapshots, id) !== undefined) break;
      const ask = { action: 'backUpImage', repository, image, id, names } as const;
      await askAboutBackups({ context, signal }, cellId, ask, z.unknown()).catch((error: unknown) => {
        failure = `host ${cellId}: ${messageOf(error)}`;
      });
      snapshots = await snapshotsAt(context, repository, signal);
    }
    const snapshot = snapshotOf(snapshots, id);
    const name = shortName(names[0] ?? id);
    if (snapshot !== undefined) result.images.push({ id, names, ...factsOf(snapshot) });
    // A rollback image that is already gone cannot be backed up, and `image.lost-earlier` reports it.
    else if (same.some((one) => needs.get(one.name) === true || one.holders.length > 0))
      result.gaps.push({ kind: 'image', name, text: `image ${name} was not backed up: ${failure}` });
  }
  return result;
}

const factsOf = (snapshot: Tagged) => ({
  platform: tagValue(snapshot, 'platform') ?? '',
  bytes: Number(tagValue(snapshot, 'bytes')) || 0,
  snapshot: snapshot.id,
});

/** Shortens an image's digest, as in `shop/app:2@4f2a91c0b3d1`. */
export const shortName = (name: string): string =>
  isExact(name) ? name.replace(/sha256:([a-f0-9]{12})[a-f0-9]+$/, '$1') : name;
