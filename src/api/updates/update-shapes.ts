/** What an update asks for. The route that begins it and the plan of it have the same fields. */
import { z } from 'zod';
import { defaults } from '../../model/defaults.ts';
import { definitionNumberSchema } from '../../model/definition.ts';
import { desiredLrpUpdateSchema, updatedFieldsSchema } from '../../model/desired-lrp.ts';
import { backPaceSchema, rolloutAtOnceMax } from '../../model/rollout.ts';

export const updateShape = {
  /** The fields to change. Each one replaces the whole old value. */
  change: updatedFieldsSchema.optional(),
  /** The number of an earlier definition, instead of `change`. */
  to: definitionNumberSchema.optional(),
  /** How many instances are to run from now on. Absent: as many as now. */
  instances: desiredLrpUpdateSchema.shape.instances,
  /** Names, published ports, and who may connect. It replaces all of the old value and no instance. Null: none. */
  service: desiredLrpUpdateSchema.shape.service,
  /** `true`: one instance on every cell that fits. `false`: a number of them, as many as now without `instances`. */
  everyCell: z.boolean().optional(),
  /** How the number of instances follows the load. It replaces all of the old value and no instance. Null: not at all. */
  autoscale: desiredLrpUpdateSchema.shape.autoscale,
  /** Whether the image is watched. It replaces all of the old value and no instance. Null: not at all. */
  watchImage: desiredLrpUpdateSchema.shape.watchImage,
  /** A note for the history. */
  message: z.string().max(1_024).default(''),
  /** The definition that was shown before somebody decided. If another one should run now, nothing changes. */
  ifDefinition: definitionNumberSchema.optional(),
  /** Continue from what a running update has reached. */
  takeOver: z.boolean().default(false),
  /** How many instances to replace at the same time. Absent: one, or a tenth of more than ten. */
  atOnce: z.number().int().min(1).max(rolloutAtOnceMax).optional(),
  /** A new instance must be healthy for so long before the next one is replaced, in ms. */
  steadyMs: z.number().int().min(0).max(3_600_000).default(defaults.updateSteadyMs),
  /** How long one instance may take until its replacement is healthy, in ms. A pull that makes progress does not count. */
  timeoutMs: z.number().int().min(1_000).max(86_400_000).default(defaults.updateTimeoutMs),
  /** For so long the new instances are watched after the last replacement, in ms. */
  watchMs: z.number().int().min(0).max(86_400_000).default(defaults.updateWatchMs),
  /** `true`: the only instance of an LRP may stop first when there is no room for two. */
  stopFirst: z.boolean().default(false),
  /** `true`: each old instance stops before its replacement starts, also when both would fit. */
  noOverlap: z.boolean().optional(),
  /** `true`: this update keeps no snapshot of the volumes, so their data cannot be rolled back. */
  noSnapshot: z.boolean().optional(),
  /** `atOnce`, `steadyMs`, `watchMs` and `noOverlap` for the rollback, when the update fails. */
  backPace: backPaceSchema.optional(),
  /** Replace so many instances, then wait for `continue` or `abort`. */
  canary: z.number().int().min(1).optional(),
  /**
   * A command that runs once with the new image before any instance is replaced. After an hour it is cancelled, or after
   * `timeoutMs` if that is longer.
   */
  before: z.array(z.string().max(131_072)).min(1).max(1_024).optional(),
};
export const updateRequestSchema = z.strictObject(updateShape);
export type UpdateRequest = z.output<typeof updateRequestSchema>;
