/** Image update checks for an LRP: the user's settings and the results from the registry. */
import { z } from 'zod';
import { type Millis, processGuidSchema } from './ids.ts';

const minuteMs = 60_000;
export const watchEveryMs = 6 * 60 * minuteMs;
/** The longest retry delay that a registry can request. */
export const pauseMaxMs = 7 * 1_440 * minuteMs;

const hoursForm = /^([01]\d|2[0-3]):([0-5]\d)-(?!\1:\2$)(?:([01]\d|2[0-3]):([0-5]\d)|24:00)$/;

export const watchImageSchema = z.strictObject({
  /** Registry polling interval in ms. Default: 6 hours. */
  everyMs: z
    .number()
    .int()
    .min(minuteMs, 'must be at least a minute')
    .max(30 * 1_440 * minuteMs, 'must be at most 30 days')
    .optional(),
  /** Window for automatic updates, such as `02:00-05:00`. If omitted, newer images are only reported. */
  autoUpdate: z
    .string()
    .regex(hoursForm, 'must be a time range, such as 02:00-05:00 or 00:00-24:00')
    .optional(),
  /** Time zone for the window, such as `Europe/Berlin`. Default: UTC. */
  timeZone: z.string().min(1).max(64).optional(),
  /** Requires the new image to pass a rehearsal on a copy of the data. */
  rehearse: z.boolean().optional(),
});
export type WatchImage = Readonly<z.infer<typeof watchImageSchema>>;

/** Formats the time of day in a time zone. Throws `RangeError` if the zone is unknown. */
export function clockTime(now: Millis, timeZone = 'UTC'): string {
  const options = { timeZone, hour: '2-digit', minute: '2-digit', hourCycle: 'h23' } as const;
  return new Intl.DateTimeFormat('en-GB', options).format(now);
}

/** Windows such as `22:00-02:00` span midnight. */
export function isUpdateTime({ autoUpdate, timeZone }: WatchImage, now: Millis): boolean {
  const [from, to] = autoUpdate?.split('-') ?? [];
  if (from === undefined || to === undefined) return false;
  const time = clockTime(now, timeZone);
  return from < to ? time >= from && time < to : time >= from || time < to;
}

export const digestSchema = z.string().regex(/^sha256:[a-f0-9]{64}$/);

/** Written by the leader. Contains no credentials, so viewers can read it. */
export const imageWatchSchema = z.object({
  v: z.literal(1),
  guid: processGuidSchema,
  domain: z.string(),
  /** The service's image at the last check. All results refer to this image. */
  image: z.string(),
  imageDigest: digestSchema.optional(),
  askedAt: z.number().optional(),
  /** The settings at the last check. Changing them triggers an immediate check. */
  askedFor: watchImageSchema.optional(),
  /** The earliest retry time that the registry allows. */
  notBefore: z.number().optional(),
  failure: z.object({ since: z.number(), text: z.string() }).optional(),
  /** The digest considered to be running, and its major version if known. Omitted until the registry responds. */
  running: z.object({ digest: digestSchema, major: z.string().optional() }).optional(),
  newer: z
    .object({
      image: z.string(),
      digest: digestSchema,
      major: z.string().optional(),
      since: z.number(),
      /** Why the update of this definition did not begin. */
      refusal: z.object({ definition: z.number(), text: z.string() }).optional(),
    })
    .optional(),
  /** The highest version in any series. Omitted if no other tag was compared, or the current series has a later tag. */
  highestTag: z.string().optional(),
  /** Digests that Skep has already updated the service to. None is tried twice. */
  tried: z.array(digestSchema),
  /** Image references that automatic updates have replaced. A Compose file may still use one. */
  replaced: z.array(z.string()),
});
export type ImageWatch = Readonly<z.infer<typeof imageWatchSchema>>;

/** The message on definitions created by automatic updates. */
export const automaticUpdate = 'automatic update';
