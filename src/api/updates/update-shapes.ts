/** The fields of an update request, shared by `startUpdate` and its plan. */
import { z } from 'zod';
import { defaults } from '../../model/defaults.ts';
import { definitionNumberSchema } from '../../model/definition.ts';
import { desiredLrpUpdateSchema, updatedFieldsSchema } from '../../model/desired-lrp.ts';
import { backPaceSchema, failureActionSchema, rolloutAtOnceMax } from '../../model/rollout.ts';

export const updateShape = {
  /** The fields to change. Each one replaces the whole old value. */
  change: updatedFieldsSchema.optional(),
  /** The number of an earlier definition, instead of `change`. */
  to: definitionNumberSchema.optional(),
  /** New instance count. Defaults to the current count. */
  instances: desiredLrpUpdateSchema.shape.instances,
  /** Replaces the DNS names, published ports and access rules without restarting instances. Use `null` to clear them. */
  service: desiredLrpUpdateSchema.shape.service,
  /** Runs one instance on every eligible host. `false` switches to `instances`, or the current count. */
  everyCell: z.boolean().optional(),
  /** Replaces the autoscaling settings without restarting instances. Use `null` to disable. */
  autoscale: desiredLrpUpdateSchema.shape.autoscale,
  /** Replaces the image update settings without restarting instances. Use `null` to disable. */
  watchImage: desiredLrpUpdateSchema.shape.watchImage,
  /** Replaces the list of mounts that several instances may write to, without restarting instances. */
  sharedMounts: desiredLrpUpdateSchema.shape.sharedMounts,
  /** A note for the history. */
  message: z.string().max(1_024).default(''),
  /** Applies the change only if this is still the current definition. */
  ifDefinition: definitionNumberSchema.optional(),
  /** Supersedes an update in progress, continuing from its current state. */
  takeOver: z.boolean().default(false),
  /** Number of instances to replace at once. Default: 1, or 10% if there are more than 10. */
  atOnce: z.number().int().min(1).max(rolloutAtOnceMax).optional(),
  /** Time a new instance must stay healthy before the next is replaced, in ms. */
  steadyMs: z.number().int().min(0).max(3_600_000).default(defaults.updateSteadyMs),
  /** Timeout for each replacement to become healthy, in ms, excluding active image pulls. */
  timeoutMs: z.number().int().min(1_000).max(86_400_000).default(defaults.updateTimeoutMs),
  /** Monitoring period after the last replacement, in ms. */
  watchMs: z.number().int().min(0).max(86_400_000).default(defaults.updateWatchMs),
  /** Allows a service's only instance to stop first if there is no capacity for two. */
  stopFirst: z.boolean().default(false),
  /** Always stops each old instance before starting its replacement. */
  noOverlap: z.boolean().optional(),
  /** Skips volume snapshots for this update, so data cannot be rolled back. */
  noSnapshot: z.boolean().optional(),
  /** Allows the update to upgrade PostgreSQL data to the image's major version, which stops the database. */
  upgradePostgres: z.boolean().optional(),
  /** The image upgrades its own PostgreSQL data, so Skep does not compare their major versions. */
  imageUpgradesData: z.boolean().optional(),
  /** What a failure does. By default, the update rolls back unless the new version may have changed data. */
  onFailure: failureActionSchema.optional(),
  /** `atOnce`, `steadyMs`, `watchMs` and `noOverlap` for the rollback, when the update fails. */
  backPace: backPaceSchema.optional(),
  /** Number of instances to replace before waiting for `continue` or `abort`. */
  canary: z.number().int().min(1).optional(),
  /** Command to run once with the new image before updating. It times out after an hour, or `timeoutMs` if longer. */
  before: z.array(z.string().max(131_072)).min(1).max(1_024).optional(),
};
export const updateRequestSchema = z.strictObject(updateShape);
export type UpdateRequest = z.output<typeof updateRequestSchema>;
