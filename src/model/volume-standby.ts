/** A standby copy of a volume waits on another cell, so that an operator can take it over when the home is lost. */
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
  /** The cell for the copy. Absent: Skep chooses one. */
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
  /** When it was turned on. */
  since: z.number(),
  /** `true`: volumes of further instances of its LRP get the same setting. */
  isForEach: z.boolean().optional(),
  /** The last pause of the containers. */
  pause: z.object({ at: z.number(), ms: z.number(), ranOut: z.boolean().optional() }).optional(),
  /** Refreshes that failed since the last complete one. `cellId`: the last of them failed on this receiver. */
  failed: z
    .object({
      count: z.number().int(),
      cellId: cellIdSchema.optional(),
      /** The home did not pause the containers, because it expected a pause of this length. */
      expectedMs: z.number().optional(),
      /** The last of them failed because the pause reached its limit. */
      ranOut: z.boolean().optional(),
    })
    .optional(),
  /** The loss of the home, by its time, for which an event has offered the takeover. */
  offeredFor: z.number().optional(),
  /** Why the standby host could not run the services that mount the volume. */
  obstacle: z.string().optional(),
  /** Why the volume syncs separately from its application's recovery group. */
  separation: separationSchema.optional(),
});
export type Standby = Readonly<z.infer<typeof standbySchema>>;

/** The target held every change of the set `data` before the time `at`, by the clock of the home. */
export const baselineSchema = z.object({ data: z.string(), at: z.number() });

/** A set that is being received, or that the next copy begins with. It never counts while it is listed as a spare. */
export const spareSchema = z.object({
  id: z.string(),
  cellId: cellIdSchema,
  baseline: baselineSchema.optional(),
});
export type Spare = Readonly<z.infer<typeof spareSchema>>;
