/** Request and response schemas for the host, drain and scheduler settings routes. */
import { z } from 'zod';
import { brainSettingsSchema, cellLabelsSchema, cellSpecSchema } from '../../model/cell-spec.ts';
import { defaults } from '../../model/defaults.ts';
import { cellIdSchema, processGuidSchema } from '../../model/ids.ts';

/** Reason to display with the host's status. */
const reason = z.string().max(1_024).default('');
const maxDeadlineMs = 30 * 86_400_000;

/** An offline host. It is listed until it returns or is forgotten. */
export const lostCellSchema = z.object({
  cellId: cellIdSchema,
  zone: z.string(),
  /** When the host was lost or, for a drained host, when the drain ended. */
  lostAt: z.number(),
  /** True if the host has not connected since the restore at `lostAt`. */
  isUnheard: z.boolean().optional(),
  /** The host's Skep version, if the host is running but the cluster refuses it as too old. */
  refusedVersion: z.string().optional(),
  /** Set if the host was drained before it went offline. */
  drained: z.object({ by: z.string(), reason: z.string() }).optional(),
});
export type AwayCell = z.infer<typeof lostCellSchema>;

/** A running container that is missing from the restored state. */
export const strayViewSchema = z.object({
  guid: z.string(),
  /** Omitted for a task. */
  index: z.number().int().optional(),
  cellId: cellIdSchema,
  /** True if its host is offline, so the container may no longer be running. */
  isAway: z.boolean().optional(),
});

export const cellReasonSchema = z.strictObject({ reason });

export const drainRequestSchema = z.strictObject({
  reason,
  /** Time in ms until any remaining instances are stopped, or `null` for no deadline. */
  deadlineMs: z.number().int().min(0).max(maxDeadlineMs).nullable().default(defaults.drainDeadlineMs),
  /** Stops everything immediately. */
  force: z.boolean().default(false),
  /** Number of instances to move at once. Defaults to all. */
  maxParallel: z.number().int().min(1).max(10_000).optional(),
  /** Drains even if some instances cannot be rescheduled. They keep running until the deadline. */
  anyway: z.boolean().default(false),
  /** Moves the host's volumes first, keeping each application's together. `force` overrides this. */
  moveVolumes: z.boolean().optional(),
  /** Other hosts being drained, which are excluded as destinations. */
  alongside: z.array(cellIdSchema).max(10_000).default([]),
});

/** An instance on a draining host. Its state progresses from `queued` to `stopping`. */
export const drainRowSchema = z.object({
  guid: processGuidSchema,
  index: z.number().int(),
  state: z.enum(['queued', 'waiting', 'starting', 'not ready', 'crashed', 'healthy', 'stopping']),
  /** The host of its replacement. */
  to: cellIdSchema.optional(),
  why: z.string().optional(),
  /** True if the service runs on every host, so the instance stops last and is not replaced. */
  isLast: z.boolean().optional(),
});
export type DrainRow = z.infer<typeof drainRowSchema>;

export const drainViewSchema = z.object({
  cellId: cellIdSchema,
  present: z.boolean(),
  /** When the host went offline. Omitted if it is online. */
  away: lostCellSchema.optional(),
  /** Omitted if the host is neither cordoned nor drained. */
  spec: cellSpecSchema.optional(),
  left: z.object({
    ordinary: z.number().int(),
    evacuating: z.number().int(),
    suspect: z.number().int(),
    tasks: z.number().int(),
  }),
  /** At most 1,000 instances, by name. */
  rows: z.array(drainRowSchema),
  /** The volume moves that `spec.pendingDrain` is waiting for, and their progress. */
  moves: z.array(z.object({ volumes: z.array(z.string()), to: cellIdSchema, text: z.string() })).optional(),
  /** How many instances there were when the drain began, if that is known. */
  instances: z.number().int().optional(),
  /** Estimated time remaining in ms. Omitted until an instance has moved, and when no more can move. */
  remainingMs: z.number().optional(),
  /** Before a drain, any updates that it could cause to fail. `skep host drain` waits for them. */
  updates: z.array(z.string()).optional(),
  /** True if the host is fully drained. */
  done: z.boolean(),
});
export type DrainView = z.infer<typeof drainViewSchema>;

/** Other labels are unchanged. */
export const labelChangeSchema = z.strictObject({
  /** Labels to add or change. */
  set: cellLabelsSchema.default({}),
  /** Names of labels to remove. */
  remove: z.array(z.string().max(128)).max(64).default([]),
});

export const labelledSchema = z.object({ revision: z.number(), labels: z.record(z.string(), z.string()) });

const {
  networks,
  maxStarting,
  maxStartingPerCell,
  startingWeight,
  binPackWeight,
  preemption,
  autoRebalance,
  serviceRange,
  requestWaitSeconds,
} = brainSettingsSchema.shape;

/** Omitted fields are unchanged. */
export const settingsChangeSchema = z.strictObject({
  maxStarting: maxStarting.unwrap().optional(),
  maxStartingPerCell: maxStartingPerCell.unwrap().optional(),
  startingWeight: startingWeight.unwrap().optional(),
  binPackWeight: binPackWeight.unwrap().optional(),
  preemption: preemption.unwrap().optional(),
  autoRebalance: autoRebalance.unwrap().optional(),
  serviceRange: serviceRange.unwrap().optional(),
  networks,
  requestWaitSeconds,
  /** Confirms a mass host failure for this many ms, allowing instances to be replaced. Use 0 to end the confirmation. */
  stormConfirmForMs: z.number().int().min(0).max(maxDeadlineMs).optional(),
});
export type SettingsChange = z.infer<typeof settingsChangeSchema>;
