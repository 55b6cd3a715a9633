/** Finds the in-use images that the cluster would lose along with a host. */

import { askedCopiesMax } from '../../api/images/image-copies.ts';
import { inSlices } from '../../base/slices.ts';
import type { CellId } from '../../model/ids.ts';
import { imagesToRun } from '../../model/image-name.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { askForCopies } from '../images/holders.ts';
import { isProvenInRegistry } from '../images/origin.ts';

const deadlineMs = 8_000;

/** Collects the images of LRPs (including stopped ones), schedules and pending tasks. */
function* imagesInUse(state: ClusterState): Generator<void, string[]> {
  const images = new Set<string>();
  for (const { value } of state.desired.values()) {
    if (value.removedAt === undefined) for (const image of imagesToRun(value)) images.add(image);
    yield;
  }
  for (const { value } of state.tasks.values()) {
    if (value.state === 'PENDING') for (const image of imagesToRun(value)) images.add(image);
    yield;
  }
  for (const { value } of state.schedules.values())
    if (value.job.kind === 'image') images.add(value.job.task.image);
  return [...images];
}

/**
 * Returns images that no other reachable cell has and that are not confirmed to be in a registry. Throws if the host
 * does not respond.
 */
export async function imagesOnlyOn(
  context: ApiContext,
  host: CellId,
  signal: AbortSignal,
): Promise<string[]> {
  const { state } = context.replica;
  const others = [...state.cells.keys()].filter((id) => id !== host);
  const used = await inSlices(imagesInUse(state), context.clock, signal);
  const only: string[] = [];
  for (let at = 0; at < used.length; at += askedCopiesMax) {
    const asked = { images: used.slice(at, at + askedCopiesMax) };
    const { copies } = await askCell(context, host, 'imageCopies', asked, signal, deadlineMs);
    const images = copies.map(({ image }) => image);
    const answers =
      images.length === 0 ? [] : await askForCopies(context, others, images, signal, deadlineMs);
    const elsewhere = new Set(answers.flatMap((answer) => answer.copies.map(({ image }) => image)));
    for (const image of images.filter((one) => !elsewhere.has(one))) {
      const { held } = await askCell(context, host, 'heldImage', { image }, signal, deadlineMs);
      const canPull = held && (await isProvenInRegistry(context, { cellId: host, image, held }, signal));
      if (!canPull) only.push(image);
    }
  }
  return only;
}
