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
  /** Lists services with `watchImage` and their latest registry results. */
  listWatchedImages: {
    ...paths.listWatchedImages,
    response: z.object({ rows: z.array(watchedImageSchema) }),
  },
  /** Lists the images on each host. `silent` lists hosts that did not respond. */
  listImages: {
    ...paths.listImages,
    query: z.object({
      /** Limits the operation to this host. */
      cell: cellIdSchema.optional(),
    }),
    response: imageListSchema,
  },
  /** Lists unused images that Skep put on the hosts. `silent` lists hosts that did not respond. */
  listUnusedImages: {
    ...paths.listUnusedImages,
    query: z.object({
      /** Limits the operation to this host. */
      cell: cellIdSchema.optional(),
    }),
    response: imageListSchema,
  },
  /** Removes the given images from one or all hosts if they are still unused. `rows` lists those removed. */
  pruneImages: {
    ...paths.pruneImages,
    body: z.strictObject({
      /** IDs returned by `listUnusedImages`. */
      ids: z.array(digestSchema).max(prunedAtOnce),
      /** Limits the operation to this host. */
      cell: cellIdSchema.optional(),
    }),
    response: imageListSchema,
  },
  /**
   * Returns the image last pushed under a name, omitting `id` if there is none. `isOnCells` indicates whether a
   * reachable host has it.
   */
  getPushedImage: {
    ...paths.getPushedImage,
    query: z.object({
      /** Name of the image. */
      image: z.string().min(1).max(1_024),
    }),
    response: z.object({
      id: z.string().optional(),
      isOnCells: z.boolean(),
      /** Hosts that did not respond and may have the image. Only set if `isOnCells` is false. */
      silent: z.array(cellIdSchema).optional(),
    }),
  },
  /**
   * Removes an image from one or all hosts. Fails with `InvalidStateTransition` if it is in use. `failed` lists
   * hosts that may still have it.
   */
  removeImage: {
    ...paths.removeImage,
    body: z.strictObject({
      /** A name, or at least 12 digits of an id. */
      image: z.string().min(1).max(1_024),
      /** Limits the operation to this host. */
      cell: cellIdSchema.optional(),
    }),
    response: z.object({ removed: z.array(z.string()), failed: cellReasons }),
  },
} as const;
