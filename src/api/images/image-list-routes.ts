/** Routes that list and remove the images on cells. */

import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { digestSchema, watchImageSchema } from '../../model/image-watch.ts';
import { paths } from '../paths.ts';
import { prunedAtOnce } from './image-copies.ts';

/** An image as a cell lists it. */
export const storedImageSchema = z.object({
  id: z.string().max(200),
  /** With tags and with digests. */
  names: z.array(z.string().max(1_024)),
  /** Images that share layers take less room together. */
  bytes: z.number(),
  /** A container of the host has it, running or not. */
  isUsed: z.boolean(),
});

const imageRowSchema = storedImageSchema.extend({
  cellId: cellIdSchema,
  /** LRPs and tasks that run it on this cell. */
  usedBy: z.array(z.string()),
  /** Up to 8 others that name it, also in an earlier definition. */
  keptFor: z.array(z.string()),
});
export type ImageRow = z.infer<typeof imageRowSchema>;

const cellReasons = z.array(z.object({ cellId: z.string(), reason: z.string() }));
const imageListSchema = z.object({ rows: z.array(imageRowSchema), silent: cellReasons });
export type ImageList = z.infer<typeof imageListSchema>;

const watchedImageSchema = z.object({
  guid: z.string(),
  image: z.string(),
  watchImage: watchImageSchema,
  /** When Skep last asked the registry, in ms since 1970. Absent: not yet for this image. */
  askedAt: z.number().optional(),
  /** Why that failed. */
  failure: z.string().optional(),
  /** `outlook`: when Skep updates to it, or why not. Empty without `autoUpdate`. */
  newer: z.object({ image: z.string(), digest: z.string(), outlook: z.string() }).optional(),
  /** The highest version of any series. Absent: no other tag was compared, or `newer` has a later one. */
  highestTag: z.string().optional(),
});
export type WatchedImage = z.infer<typeof watchedImageSchema>;

export const imageListRoutes = {
  /** The LRPs with `watchImage`, and what their registries said last. */
  listWatchedImages: {
    ...paths.listWatchedImages,
    response: z.object({ rows: z.array(watchedImageSchema) }),
  },
  /** Asks the cells which images they have. `silent`: the cells that did not say. */
  listImages: {
    ...paths.listImages,
    query: z.object({
      /** Only this cell. */
      cell: cellIdSchema.optional(),
    }),
    response: imageListSchema,
  },
  /** The images that Skep has brought to the cells, and that nothing names. `silent`: the cells that did not say. */
  listUnusedImages: {
    ...paths.listUnusedImages,
    query: z.object({
      /** Only this cell. */
      cell: cellIdSchema.optional(),
    }),
    response: imageListSchema,
  },
  /** Removes those among `ids` that are still unused, from one cell or from all. `rows`: what is gone. */
  pruneImages: {
    ...paths.pruneImages,
    body: z.strictObject({
      /** From the answer of `listUnusedImages`. */
      ids: z.array(digestSchema).max(prunedAtOnce),
      /** Only this cell. */
      cell: cellIdSchema.optional(),
    }),
    response: imageListSchema,
  },
  /** What was last pushed under a name. `id` is absent if nothing was. `isOnCells`: a cell that answers still has it. */
  getPushedImage: {
    ...paths.getPushedImage,
    query: z.object({
      /** Name of the image. */
      image: z.string().min(1).max(1_024),
    }),
    response: z.object({ id: z.string().optional(), isOnCells: z.boolean() }),
  },
  /**
   * Removes an image from one cell, or from all. `InvalidStateTransition` when something needs it. `failed`: the cells
   * that may still have it.
   */
  removeImage: {
    ...paths.removeImage,
    body: z.strictObject({
      /** A name, or at least 12 digits of an id. */
      image: z.string().min(1).max(1_024),
      /** Only this cell. */
      cell: cellIdSchema.optional(),
    }),
    response: z.object({ removed: z.array(z.string()), failed: cellReasons }),
  },
} as const;
