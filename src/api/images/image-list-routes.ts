/** Routes that list and remove the images on cells. */

import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { digestSchema, watchImageSchema } from '../../model/image-watch.ts';
import { paths } from '../paths.ts';
import { prunedAtOnce } from './image-copies.ts';

/** An image as reported by a host. */
export const storedImageSchema = z.object({
  id: z.string().max(200),
  /** Tag and digest references. */
  names: z.array(z.string().max(1_024)),
  /** Images that share layers use less space than the sum of their sizes. */
  bytes: z.number(),
  /** True if a running or stopped container on the host uses it. */
  isUsed: z.boolean(),
});

const imageRowSchema = storedImageSchema.extend({
  cellId: cellIdSchema,
  /** Services and tasks that run it on this host. */
  usedBy: z.array(z.string()),
  /** Up to 8 other workloads that reference it, including in earlier versions. */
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
  /** Time of the last registry check, in ms since 1970. Omitted if this image has not been checked yet. */
  askedAt: z.number().optional(),
  /** Why the last check failed. */
  failure: z.string().optional(),
  /** `outlook` describes when Skep will update to the image, or why it will not. Empty without `autoUpdate`. */
  newer: z.object({ image: z.string(), digest: z.string(), outlook: z.string() }).optional(),
  /** The highest version in any release series. Omitted if no other tag was compared, or if `newer` has a later tag. */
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
