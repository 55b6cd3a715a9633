/** Finds the cells that have an image. Only their engines know that, so the cells are asked each time. */

import { askedCopiesMax, type ImageCopies } from '../../api/images/image-copies.ts';
import { inSlices } from '../../base/slices.ts';
import type { CellId } from '../../model/ids.ts';
import { splitImage } from '../../model/image-name.ts';
import { imagesOfCell } from '../../store/core/needed-images.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type Asking, askCells, toEach } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { type PushedImage, readPushed } from './pushed.ts';

type Looking = Asking & Pick<ApiContext, 'replica' | 'bbs'>;

const cellsAtOnce = 32;
/** Must be shorter than the 5 s that a cell with a full disk waits. */
const lastCopyDeadlineMs = 3_000;

export function* batchesOf(cells: readonly CellId[]): Generator<CellId[]> {
  for (let at = 0; at < cells.length; at += cellsAtOnce) yield cells.slice(at, at + cellsAtOnce);
}

/** Returns the cells whose workloads reference a matching image. */
export function cellsRunning(
  { replica: { state }, clock }: Looking,
  matches: (image: string) => boolean,
  signal: AbortSignal,
): Promise<Set<CellId>> {
  function* look(): Generator<void, Set<CellId>> {
    const found = new Set<CellId>();
    for (const cellId of state.cells.keys()) {
      if (imagesOfCell(state, cellId).some(matches)) found.add(cellId);
      yield;
    }
    return found;
  }
  return inSlices(look(), clock, signal);
}

/** Returns responses in cell order. Cells that time out are omitted, since their copies cannot be relied on. */
export async function askForCopies(
  asking: Asking,
  cells: readonly CellId[],
  images: string[],
  signal: AbortSignal,
  deadlineMs: number,
): Promise<(ImageCopies & { readonly cellId: CellId })[]> {
  const { answers } = await askCells(asking, 'imageCopies', toEach(cells, { images }), signal, deadlineMs);
  return answers.map(({ cellId, answer }) => ({ ...answer, cellId }));
}

export function silentAmong(
  cells: readonly CellId[],
  answers: readonly { readonly cellId: CellId }[],
): CellId[] {
  const answered = new Set(answers.map(({ cellId }) => cellId));
  return cells.filter((cellId) => !answered.has(cellId));
}

/** Asks the hosts that received the push first. The image is known to be missing only if no host is `silent`. */
export async function locatePushed(
  asking: Asking,
  state: ClusterState,
  pushed: PushedImage,
  signal: AbortSignal,
  deadlineMs: number,
): Promise<{ isOnCells: boolean; silent?: CellId[] }> {
  const exact = `${splitImage(pushed.image).name}@${pushed.id}`;
  const cells = [...new Set([...pushed.cells, ...state.cells.keys()])].filter((one) => state.cells.has(one));

  const silent: CellId[] = [];
  for (const batch of batchesOf(cells)) {
    const answers = await askForCopies(asking, batch, [exact], signal, deadlineMs);
    if (answers.some(({ copies }) => copies.length > 0)) return { isOnCells: true };
    silent.push(...silentAmong(batch, answers));
  }
  return { isOnCells: false, ...(silent.length > 0 && { silent }) };
}

/**
 * Returns the pushed images that no other engine is known to have. A cell stops reporting an image before it asks to
 * delete it, so if two cells ask concurrently, at least one keeps its copy.
 */
export async function lastCopies(
  context: Looking,
  cellId: CellId,
  images: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  if (images.length === 0) return [];
  const records = await readPushed(context.bbs, images, signal);
  const pushed = images.filter((_, place) => records[place] !== undefined);
  if (pushed.length === 0) return [];
  const { state } = context.replica;
  const likely = records.flatMap((record) => record?.cells ?? []);
  const cells = [...new Set([cellId, ...likely, ...state.cells.keys()])].filter((one) =>
    state.cells.has(one),
  );
  const answers = await askForCopies(
    context,
    cells.slice(0, cellsAtOnce),
    pushed.slice(0, askedCopiesMax),
    signal,
    lastCopyDeadlineMs,
  );
  const own = answers.find((answer) => answer.cellId === cellId);
  const elsewhere = answers.flatMap(({ store, copies }) =>
    own === undefined || store === own.store ? [] : copies,
  );
  return pushed.filter((image) => !elsewhere.some((copy) => copy.image === image));
}
