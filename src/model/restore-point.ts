/**
 * A restore point is an application's volumes at one instant. The host that made it stores and lists it, so the cluster
 * state has only a summary in that host's presence.
 */
import { z } from 'zod';
import { hostnamesSchema } from './hostname.ts';
import { processGuidSchema } from './ids.ts';
import { drawnIdSchema } from './volume.ts';

export const pointLimits = {
  /** A host makes at most one point in each such period of the clock. */
  everyMs: 5 * 60_000,
  /** Older points are thinned to one in each `thinnedEveryMs`. */
  recentMs: 2 * 3_600_000,
  thinnedEveryMs: 3_600_000,
  keptMs: 2 * 86_400_000,
  /** Points are deleted while less than this percentage of the disk is free. */
  freePercent: 25,
  /** The share of a host's time that making points may take. */
  timePercent: 2,
  /** The share of the time that a mirrored database may be paused for them. */
  pausePercent: 1,
  /** The most applications whose points a host's presence summarizes. */
  summaries: 256,
} as const;

export const pointIdPrefix = 'rp-';
export const pointIdSchema = z.string().regex(/^rp-[a-z0-9]{8}$/, 'is not the ID of a restore point');

/** A point's ID can take the place of a copy's ID, which never has this form. */
export const isPointId = (id: string): boolean => pointIdSchema.safeParse(id).success;

/** What was running when a point's data was written. */
export const pointWriterShape = {
  /** The application's revision. */
  revision: z.number().int().optional(),
  /** The version of each service, which can change without a new revision. */
  services: z.array(z.object({ guid: processGuidSchema, epoch: z.string(), definition: z.number().int() })),
};

export const pointVolumeSchema = z.object({
  id: drawnIdSchema,
  name: z.string(),
  bytes: z.number(),
  /** The hostnames of the instances that wrote it. */
  hostnames: hostnamesSchema.optional(),
});

export const hostPointSchema = z.object({
  id: pointIdSchema,
  application: z.string(),
  /** It contains every write before this time, in ms since 1970. */
  at: z.number(),
  ...pointWriterShape,
  volumes: z.array(pointVolumeSchema),
  /** Why it failed a check. */
  damage: z.string().optional(),
});
export type HostPoint = Readonly<z.infer<typeof hostPointSchema>>;

/** One application's points on one host. */
export const pointSummarySchema = z.object({
  application: z.string().max(256),
  count: z.number().int(),
  oldestAt: z.number().optional(),
  newestAt: z.number().optional(),
  /** The longest recent gap between points, or the wait for the next if that is longer. */
  gapMs: z.number().optional(),
  /** Why the host has fewer points than usual. */
  limit: z.enum(['time', 'space', 'failure']).optional(),
});
export type PointSummary = Readonly<z.infer<typeof pointSummarySchema>>;
