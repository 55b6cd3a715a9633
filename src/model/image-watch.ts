/** Watching the image of an LRP: what the user sets, and what the registry has said. */
import { z } from 'zod';
import { type Millis, processGuidSchema } from './ids.ts';

const minuteMs = 60_000;
export const watchEveryMs = 6 * 60 * minuteMs;
/** The longest pause that a registry may ask for. */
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

/** Throws `RangeError` for an unknown time zone. */
export function clockTime(now: Millis, timeZone = 'UTC'): string {
  const options = { timeZone, hour: '2-digit', minute: '2-digit', hourCycle: 'h23' } as const;
  return new Intl.DateTimeFormat('en-GB', options).format(now);
}

/** Hours such as `22:00-02:00` pass midnight. */
export function isUpdateTime({ autoUpdate, timeZone }: WatchImage, now: Millis): boolean {
  const [from, to] = autoUpdate?.split('-') ?? [];
  if (from === undefined || to === undefined) return false;
  const time = clockTime(now, timeZone);
  return from < to ? time >= from && time < to : time >= from || time < to;
}

export const digestSchema = z.string().regex(/^sha256:[a-f0-9]{64}$/);

/** The leader writes it. It has no password, so viewers may read it. */
export const imageWatchSchema = z.object({
  v: z.literal(1),
  guid: processGuidSchema,
  domain: z.string(),
  /** What the LRP ran when the leader last looked. All findings are about this image. */
  image: z.string(),
  imageDigest: digestSchema.optional(),
  askedAt: z.number().optional(),
  /** The setting at that time. With another one, Skep asks again at once. */
  askedFor: watchImageSchema.optional(),
  /** The registry has asked for a pause until then. */
  notBefore: z.number().optional(),
  failure: z.object({ since: z.number(), text: z.string() }).optional(),
  /** The digest that counts as running, and its major version if that is known. Absent: the registry has not answered. */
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
  /** The highest version of any series. Absent: no other tag was compared, or its own series has a later one. */
  highestTag: z.string().optional(),
  /** Digests to which Skep has updated the LRP. It never does so twice. */
  tried: z.array(digestSchema),
  /** The names that these updates have replaced. A Compose file may still have one of them. */
  replaced: z.array(z.string()),
});
export type ImageWatch = Readonly<z.infer<typeof imageWatchSchema>>;

/** The message of a definition that such an update has made. */
export const automaticUpdate = 'automatic update';
