/** Automatic failover to a volume's standby copy: the setting, and the state that the leader keeps with it. */
import { z } from 'zod';
import { cellIdSchema } from './ids.ts';

/** The lowest allowed loss limit. Failure detection and fencing take up half of it. */
const maxLossMinMs = 180_000;
const maxLossMaxMs = 7 * 86_400_000;

export const failoverSettingSchema = z
  .strictObject({
    /** The longest period of writes that a failover may lose. 0 requires a PostgreSQL mirror. */
    maxLossMs: z
      .number()
      .int()
      .max(maxLossMaxMs, 'must be at most 7 days')
      .refine((ms) => ms === 0 || ms >= maxLossMinMs, 'must be at least 3m'),
    /** Whether PostgreSQL gets a mirror. By default, only if it is its application's only protected data. */
    mirror: z.literal([true, false]).optional(),
  })
  .refine(
    ({ maxLossMs, mirror }) => maxLossMs > 0 || mirror !== false,
    'cannot be lossless without a mirror',
  );
export type FailoverSetting = Readonly<z.infer<typeof failoverSettingSchema>>;

export const isLossless = ({ maxLossMs }: FailoverSetting): boolean => maxLossMs === 0;

export const allowsMirror = (setting: FailoverSetting | undefined): boolean =>
  setting !== undefined && setting.mirror !== false;

/** What a host reports once it stores a volume with failover and is able to fence containers. */
export const failoverPresenceSchema = z.object({
  publicKey: z.string().max(128),
  /** The latest pairs that this host agreed to take over. A restored store may have forgotten them. */
  consents: z.array(z.string().max(64)).max(256),
  /** The IDs of the copies that it has fenced. */
  fenced: z.array(z.string().max(64)).max(10_000),
  /** The pairs whose containers it has blocked for a handover. */
  blocked: z.array(z.string().max(64)).max(10_000).optional(),
});

const peerSchema = z.object({ cellId: cellIdSchema, address: z.string(), publicKey: z.string() });

/** A volume's home and standby host. A pair never changes: a new host, address or epoch gets a new ID. */
export const failoverPairSchema = z.object({
  id: z.string(),
  volumeId: z.string(),
  epoch: z.number(),
  /** The ID of the active copy. */
  data: z.string(),
  /** When the store that created the pair was restored, or 0. */
  restoredAt: z.number(),
  home: peerSchema,
  standby: peerSchema,
});
export type FailoverPair = Readonly<z.infer<typeof failoverPairSchema>>;

const obstacleSchema = z.object({
  text: z.string(),
  hint: z.string(),
  /** A sync or check is still running, and nothing has gone wrong so far. */
  isPending: z.literal(true).optional(),
  /** The home did not respond while it still counted as up. If it is down, this does not block the failover. */
  isHomeSilent: z.literal(true).optional(),
});
export type FailoverObstacle = Readonly<z.infer<typeof obstacleSchema>>;

export const failoverSchema = z.object({
  ...failoverSettingSchema.shape,
  pair: failoverPairSchema.optional(),
  /** The last check found that the volume would fail over within `maxLossMs`. */
  isReady: z.boolean().optional(),
  /** Why the volume cannot fail over. */
  obstacle: obstacleSchema.optional(),
  /** Identifies a failover in progress. While it is set, servers do not renew the home's permit. */
  attempt: z.string().optional(),
  /** When that failover began. Only used to estimate the remaining time. */
  attemptAt: z.number().optional(),
  /** The ID of a standby copy that is too old, or of unknown age. */
  staleCopy: z.string().optional(),
  /** The home kept running without its agent, so it cannot fence itself. Cleared when its agent reconnects. */
  cannotFence: z.literal(true).optional(),
});
export type Failover = Readonly<z.infer<typeof failoverSchema>>;

/** Keeps only the setting, so that both hosts must confirm a new pair. */
export const disarmed = ({ maxLossMs, mirror }: FailoverSetting): FailoverSetting => ({
  maxLossMs,
  ...(mirror !== undefined && { mirror }),
});
