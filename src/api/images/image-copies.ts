/** Image transfers without a registry: request schemas, the choice of push targets, and verification of copies. */
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { CellPresence } from '../../model/cell.ts';
import { type CellId, cellIdSchema } from '../../model/ids.ts';
import { digestSchema, type ImageContent, layersMax, platformText } from '../../model/image-content.ts';
import { isExact } from '../../model/image-name.ts';
import { imageReferenceSchema } from '../../model/image-reference.ts';

/** The endpoint from which a host requests a missing image. */
export const cellImagePath = '/v1/cell/image';

export const copyQuerySchema = z.object({
  cell: cellIdSchema,
  image: z.string().max(1_024),
  /** If false, the host wants the image only if it was pushed, and otherwise pulls from the registry. */
  pullFailed: z.stringbool().default(false),
  /** The host also wants an image that was built on another host, unless its own copy is up to date. */
  ifBuilt: z.stringbool().default(false),
  /** Number of previous attempts. Each starts with a different host, so one bad copy cannot block the transfer. */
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
/** Images per prune request. A cell checks once whether they are needed, then takes about a second to remove each. */
export const prunedAtOnce = 8;

const copySchema = z.object({
  image: z.string(),
  /** The hash of the image config, if the engine reports it. */
  id: digestSchema.optional(),
  layers: z.array(digestSchema).max(layersMax),
  /** Identifies the content across image stores. */
  fingerprint: z.string().max(64).optional(),
  /** True if the host lacks the tag, and has a copy from another host instead. */
  isCopy: z.boolean().optional(),
});
export type ImageCopy = z.infer<typeof copySchema>;

/** The requested images that a cell has and is not about to delete. */
export const copiesSchema = z.object({
  /** Identifies the image store. Hosts that share an engine report the same value. */
  store: z.string().max(8_192),
  copies: z.array(copySchema).max(askedCopiesMax),
});
export type ImageCopies = z.infer<typeof copiesSchema>;

/** Drops the copies that differ from every original, as they do after a rebuild. Originals come first. */
export function currentBuilds<T extends ImageCopy>(all: readonly T[]): readonly T[] {
  const originals = all.filter(({ isCopy }) => isCopy !== true);
  if (originals.length === 0) return all;

  const isCurrent = (copy: T) => originals.some(({ fingerprint }) => fingerprint === copy.fingerprint);
  return [...originals, ...all.filter((one) => one.isCopy === true && isCurrent(one))];
}

export interface PushCell extends Pick<CellPresence, 'cellId' | 'zone' | 'os' | 'arch'> {
  /** The cell runs an image from the same repository. */
  readonly runsIt: boolean;
  /** The cell is connected, has a working engine and free space, and accepts new workloads. */
  readonly isWell: boolean;
}

/** The minimum number of copies, so that an image survives the loss of a host. */
const leastCopies = 2;

/** Chooses the cells to push to. Throws if there are none, or if a requested cell cannot run the image. */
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
  /** A workload on this cell references the image. */
  readonly runsIt: boolean;
}

/**
 * Returns why an offered image may differ from the requested one, or undefined if it is trusted. A registry digest
 * cannot be computed from a saved image, so the offer must match all cells that run the image or, if none does, all
 * cells that have it.
 * @param id the ID of a pushed image, which verifies the content
 */
export function doubtAbout(
  offer: Pick<ImageContent, 'id' | 'layers'>,
  id: string | undefined,
  holders: readonly Holder[],
): string | undefined {
  if (id !== undefined) return offer.id === id ? undefined : 'its content differs from the pushed image';
  // The containerd store lists no layers for a partial image.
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
