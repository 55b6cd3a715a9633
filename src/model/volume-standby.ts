/** A standby copy is kept on another cell, so that an operator can fail over to it if the volume's home is lost. */
import { z } from 'zod';
import { cellIdSchema } from './ids.ts';

export const pauseLimitMaxMs = 600_000;

export const standbySettingSchema = z.strictObject({
  /** Sync interval. */
  everyMs: z
    .number()
    .int()
    .min(10_000, 'must be at least 10 s')
    .max(7 * 86_400_000, 'must be at most 7 days')
    .default(300_000),
  /** Maximum container pause before a sync is abandoned. */
  pauseLimitMs: z
    .number()
    .int()
    .min(100, 'must be at least 100 ms')
    .max(pauseLimitMaxMs, 'must be at most 10 min')
    .default(5_000),
  /** Host for the copy. Chosen automatically by default. */
  cell: cellIdSchema.optional(),
});
export type StandbySetting = Readonly<z.infer<typeof standbySettingSchema>>;

const separationSchema = z.object({
  text: z.string(),
  hint: z.string().optional(),
  at: z.number(),
  /** How many common syncs have failed in a row, which sets the retry delay. */
  count: z.number().int(),
  /** The IDs of the volumes that could not sync together. */
  volumes: z.array(z.string()),
  /** Their pause limit at the time. Raising it ends the retry delay. */
  pauseLimitMs: z.number(),
  /** The volume has left the group, as opposed to never having joined. */
  wasMember: z.boolean(),
});
export type Separation = Readonly<z.infer<typeof separationSchema>>;

export const standbySchema = z.object({
  ...standbySettingSchema.shape,
  /** When the standby copy was enabled. */
  since: z.number(),
  /** Also applies the setting to the volumes of the service's future instances. */
  isForEach: z.boolean().optional(),
  /** The last pause of the containers. */
  pause: z.object({ at: z.number(), ms: z.number(), ranOut: z.boolean().optional() }).optional(),
  /** Failed syncs since the last successful one. `cellId` is the receiver on which the last one failed. */
  failed: z
    .object({
      count: z.number().int(),
      cellId: cellIdSchema.optional(),
      /** The home did not pause the containers, because it expected a pause of this length. */
      expectedMs: z.number().optional(),
      /** The last sync failed because the pause reached its limit. */
      ranOut: z.boolean().optional(),
      /** A sync found that a container writes to another directory than the one that is copied. */
      missesWrites: z.boolean().optional(),
    })
    .optional(),
  /** The time of the host loss for which an event has already suggested a takeover. */
  offeredFor: z.number().optional(),
  /** Why the standby host could not run the services that mount the volume. */
  obstacle: z.string().optional(),
  /** Why the volume syncs separately from its application's recovery group. */
  separation: separationSchema.optional(),
});
export type Standby = Readonly<z.infer<typeof standbySchema>>;

/** The target has every change made to copy `data` before `at`, by the source host's clock. */
export const baselineSchema = z.object({ data: z.string(), at: z.number() });

/** A copy that is being received, or that seeds the next sync. A spare is never the active copy. */
export const spareSchema = z.object({
  id: z.string(),
  cellId: cellIdSchema,
  baseline: baselineSchema.optional(),
});
export type Spare = Readonly<z.infer<typeof spareSchema>>;
