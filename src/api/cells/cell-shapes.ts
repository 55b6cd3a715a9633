/** Input and output of the routes about cells, drains and the settings of the brain. */
import { z } from 'zod';
import { brainSettingsSchema, cellLabelsSchema, cellSpecSchema } from '../../model/cell-spec.ts';
import { defaults } from '../../model/defaults.ts';
import { cellIdSchema, processGuidSchema } from '../../model/ids.ts';

/** Reason to display with the host's status. */
const reason = z.string().max(1_024).default('');
const maxDeadlineMs = 30 * 86_400_000;

/** A cell that is away. It is listed until it is back or forgotten. */
export const lostCellSchema = z.object({
  cellId: cellIdSchema,
  zone: z.string(),
  /** When it was lost. For a drained cell: when the drain ended. */
  lostAt: z.number(),
  /** `true`: it has not connected since the restore at `lostAt`. */
  isUnheard: z.boolean().optional(),
  /** Set when the cell was drained before it went off. */
  drained: z.object({ by: z.string(), reason: z.string() }).optional(),
});
export type AwayCell = z.infer<typeof lostCellSchema>;

/** A running container that the restored state does not know. */
export const strayViewSchema = z.object({
  guid: z.string(),
  /** Absent: it is a task. */
  index: z.number().int().optional(),
  cellId: cellIdSchema,
  /** `true`: its cell is away, so nobody knows whether it still runs. */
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
  /** Other hosts being drained, which are excluded as destinations. */
  alongside: z.array(cellIdSchema).max(10_000).default([]),
});

/** One instance on a drained cell. `queued` comes first and `stopping` last. */
export const drainRowSchema = z.object({
  guid: processGuidSchema,
  index: z.number().int(),
  state: z.enum(['queued', 'waiting', 'starting', 'not ready', 'crashed', 'healthy', 'stopping']),
  /** The cell of its replacement. */
  to: cellIdSchema.optional(),
  why: z.string().optional(),
  /** `true`: its LRP runs on every cell, so it stops last and nothing replaces it. */
  isLast: z.boolean().optional(),
});
export type DrainRow = z.infer<typeof drainRowSchema>;

export const drainViewSchema = z.object({
  cellId: cellIdSchema,
  present: z.boolean(),
  /** Since when it is away. Absent: it is present, or the server is older. */
  away: lostCellSchema.optional(),
  /** Absent when the cell is neither cordoned nor drained. */
  spec: cellSpecSchema.optional(),
  left: z.object({
    ordinary: z.number().int(),
    evacuating: z.number().int(),
    suspect: z.number().int(),
    tasks: z.number().int(),
  }),
  /** At most 1,000 instances, by name. */
  rows: z.array(drainRowSchema),
  /** How many instances there were when the drain began, if that is known. */
  instances: z.number().int().optional(),
  /**
   * How long the rest will take at this speed, in ms. Absent while nothing has left, and when nothing more can leave.
   */
  remainingMs: z.number().optional(),
  /** Before a drain: the updates that it could make fail. `skep host drain` waits for them. Absent: none. */
  updates: z.array(z.string()).optional(),
  /** `true`: the cell is drained, and nothing is left there. */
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
