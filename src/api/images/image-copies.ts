/** Images that travel without a registry: what is asked, which cells get a push, and whose copy is believed. */
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { CellPresence } from '../../model/cell.ts';
import { type CellId, cellIdSchema } from '../../model/ids.ts';
import { digestSchema, type ImageContent, layersMax, platformText } from '../../model/image-content.ts';
import { isExact } from '../../model/image-name.ts';
import { imageReferenceSchema } from '../../model/image-reference.ts';

/** Where a cell asks for an image that it lacks. */
export const cellImagePath = '/v1/cell/image';

export const copyQuerySchema = z.object({
  cell: cellIdSchema,
  image: z.string().max(1_024),
  /** `false`: the cell wants the image only if it was pushed, and asks the registry otherwise. */
  pullFailed: z.stringbool().default(false),
  /** How often it has tried. Each try begins with another cell, so one bad copy blocks nothing. */
  tried: z.coerce.number().int().min(0).default(0),
});
export type CopyQuery = z.infer<typeof copyQuerySchema>;

export const pushQuerySchema = z.object({
  image: imageReferenceSchema.refine(
    (image) => !isExact(image),
    'must be a name with a tag, such as "web:2"',
  ),
  cell: z.union([cellIdSchema, z.array(cellIdSchema)]).default([]),
  all: z.stringbool().default(false),
});
export type PushQuery = z.infer<typeof pushQuerySchema>;

export const askedCopiesMax = 64;
/** A cell asks once whether they are needed, and then takes about a second for each. */
export const prunedAtOnce = 8;

const copySchema = z.object({
  image: z.string(),
  /** The hash of its config. Absent: the engine does not say. */
  id: digestSchema.optional(),
  layers: z.array(digestSchema).max(layersMax),
});
export type ImageCopy = z.infer<typeof copySchema>;

/** Which of the asked images a cell has, and is not about to delete. */
export const copiesSchema = z.object({
  /** The same for cells that share one engine. */
  store: z.string().max(8_192),
  copies: z.array(copySchema).max(askedCopiesMax),
});
export type ImageCopies = z.infer<typeof copiesSchema>;

export interface PushCell extends Pick<CellPresence, 'cellId' | 'zone' | 'os' | 'arch'> {
  /** It runs some image of the same repository. */
  readonly runsIt: boolean;
  /** It is connected, has an engine and room, and takes new work. */
  readonly isWell: boolean;
}

/** So that the image survives the loss of a cell. */
const leastCopies = 2;

/** The cells that get a push. Throws when there is none, or when a named one cannot run the image. */
export function pushTargets(
  cells: readonly PushCell[],
  { image, cell, all }: PushQuery,
  platform: string,
): CellId[] {
  const named = [cell].flat();
  const asked = cells.filter(({ cellId }) => named.length === 0 || named.includes(cellId));
  if (asked.length === 0)
    throw new SkepError('InsufficientResources', 'no hosts are available', { hint: 'see: skep hosts' });
  const fit = asked.filter((one) => platformText(one) === platform);
  const unfit = asked.find((one) => platformText(one) !== platform);
  if (unfit !== undefined && (fit.length === 0 || named.length > 0)) {
    const message = `image ${image} is built for ${platform}, but host ${unfit.cellId} is ${platformText(unfit)}`;
    const hint = `build it for the hosts' platform: docker build --platform ${platformText(unfit).replace('x64', 'amd64')}`;
    throw new SkepError('InvalidRequest', message, { field: 'platform', hint });
  }
  const chosen = fit.filter(({ runsIt }) => all || named.length > 0 || runsIt);
  while (chosen.length < leastCopies) {
    const free = fit.filter((one) => one.isWell && !chosen.includes(one));
    const next = free.find(({ zone }) => chosen.every((one) => one.zone !== zone)) ?? free[0];
    if (next === undefined) break;
    chosen.push(next);
  }
  return (chosen.length > 0 ? chosen : fit.slice(0, leastCopies)).map(({ cellId }) => cellId);
}

export interface Holder extends ImageCopy {
  readonly cellId: CellId;
  /** Its own work names the image. */
  readonly runsIt: boolean;
}

/**
 * Why an offer may be other content than was asked for. Undefined: it is believed.
 *
 * The digest of a registry cannot be worked out from a saved image. So the cells that run the image must all have what is
 * offered. If none runs it, all that have it must agree.
 *
 * @param id of a pushed image. It proves the content
 */
export function doubtAbout(
  offer: Pick<ImageContent, 'id' | 'layers'>,
  id: string | undefined,
  holders: readonly Holder[],
): string | undefined {
  if (id !== undefined) return offer.id === id ? undefined : 'its content differs from the pushed image';
  // The containerd store names no layers of an image that it has only in part.
  const knowing = holders.filter((one) => one.id !== undefined || one.layers.length > 0);
  const running = knowing.filter(({ runsIt }) => runsIt);
  const layers = offer.layers.map(({ digest }) => digest).join();
  const other = (running.length > 0 ? running : knowing).find(
    (one) => (one.id ?? offer.id) !== offer.id || one.layers.join() !== layers,
  );
  return other && `host ${other.cellId} has a different image with this name`;
}

export const uncheckedImageText = (image: string, silent: readonly string[]): string =>
  `could not check whether any host has image ${image}: ${someOf(silent, 5)} did not respond`;
