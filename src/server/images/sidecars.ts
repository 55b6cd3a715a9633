/** Pins sidecar images in the same way as the main container's image. */
import type { UpdateRequest } from '../../api/updates/update-shapes.ts';
import { unkeptText } from '../../api/volumes/kept-data.ts';
import { type DesiredLrp } from '../../model/desired-lrp.ts';
import { type CellId } from '../../model/ids.ts';
import { plainDirectory, volumeAbove } from '../../model/image-data.ts';
import { imageToRun } from '../../model/image-name.ts';
import type { Sidecar } from '../../model/sidecar.ts';
import { unmounted } from '../../model/volume-use.ts';
import type { ApiContext } from '../context.ts';
import { cellsWithout, type OfApplication, pinImage, pinNotes } from './images.ts';
import { pushedId } from './pushed.ts';

interface Work extends OfApplication {
  readonly sidecars?: readonly Sidecar[] | null | undefined;
}

/**
 * In a Compose file, `always` pins the latest image on every `skep up` and restart. Elsewhere it leaves the name
 * unpinned.
 */
export const asPinnedByUp = <T extends Pick<Sidecar, 'pull'>>(container: T): T =>
  container.pull === 'always' ? { ...container, pull: undefined } : container;

/**
 * Returns the sidecars with their digests. Throws if a host does not support sidecars.
 *
 * @param before the current definition
 * @param up set for `skep up`, which keeps a digest until the file changes the image, or it is pushed or pulled
 */
export async function pinSidecars(
  context: ApiContext,
  before: Work | undefined,
  { sidecars, domain = before?.domain }: Work,
  signal: AbortSignal,
  up?: { readonly pull: boolean },
): Promise<{ sidecars?: Sidecar[] }> {
  if (!sidecars?.length) return {};
  const { state } = context.replica;
  const digestOf = async (sidecar: Sidecar): Promise<string | undefined> => {
    const old = before?.sidecars?.find(({ name }) => name === sidecar.name);
    const isSame = old?.image === sidecar.image && old.pull === sidecar.pull;
    const { imageDigest } = sidecar;
    // A user who changes the image in a definition may have left the old digest in place.
    if (imageDigest !== undefined && (isSame || imageDigest !== old?.imageDigest)) return imageDigest;
    if (up?.pull === false && sidecar.pull !== 'always' && isSame)
      return (await pushedId(context, sidecar.image, signal, domain)) ?? old.imageDigest;
    return await pinImage(context, state, old, { ...(up ? asPinnedByUp(sidecar) : sidecar), domain }, signal);
  };
  const pinned = sidecars.map(async (sidecar) => {
    const { imageDigest: _sent, ...rest } = sidecar;
    const imageDigest = await digestOf(sidecar);
    return { ...rest, ...(imageDigest && { imageDigest }) };
  });
  return { sidecars: await Promise.all(pinned) };
}

/** Like `pinSidecars`, for an update request. */
export async function withPinnedSidecars<T extends UpdateRequest>(
  context: ApiContext,
  before: Work,
  request: T,
  signal: AbortSignal,
): Promise<T> {
  const { change } = request;
  return change
    ? { ...request, change: { ...change, ...(await pinSidecars(context, before, change, signal)) } }
    : request;
}

/** Returns notes for the user about the images that `pinSidecars` just resolved. */
export function sidecarNotes(context: ApiContext, guid: string, work: Work | undefined): string[] {
  return (work?.sidecars ?? []).flatMap((sidecar) => {
    const { name, image, imageDigest } = sidecar;
    const declared = (
      context.images.volumesOf(imageToRun(sidecar)) ??
      context.images.volumesOf(image) ??
      []
    ).map(plainDirectory);
    const folders = unmounted(declared, sidecar).filter((path) => volumeAbove(sidecar, path) === undefined);
    return [
      ...pinNotes(context, image, imageDigest),
      ...(folders.length === 0 ? [] : [unkeptText(`sidecar ${name} of ${guid}`, folders.sort())]),
    ];
  });
}

/**
 * Returns the cells that lack a container's new image, if it was not found in a registry. They must not stop their old
 * instances first.
 */
export async function cellsWithoutImages(
  context: ApiContext,
  before: DesiredLrp,
  request: UpdateRequest,
  mainDigest: string | undefined,
  signal: AbortSignal,
): Promise<CellId[]> {
  const isOld = ({ image }: Sidecar): boolean => before.sidecars?.some((one) => one.image === image) === true;
  const fresh = (request.change?.sidecars ?? []).filter((one) => !isOld(one));
  const asked = fresh.map(({ image, pull = null, imageDigest }) =>
    cellsWithout(
      context,
      context.replica.state,
      before,
      { ...request, change: { image, pull } },
      imageDigest,
      signal,
    ),
  );
  const main = cellsWithout(context, context.replica.state, before, request, mainDigest, signal);
  return [...new Set((await Promise.all([main, ...asked])).flat())];
}
