/** Row schemas for the API's list responses. */
import { z } from 'zod';
import { actualLrpSchema } from '../../model/actual-lrp.ts';
import { cellPresenceSchema, resourcesSchema } from '../../model/cell.ts';
import { cellSpecSchema } from '../../model/cell-spec.ts';
import { desiredLrpSchema } from '../../model/desired-lrp.ts';
import { taskSchema } from '../../model/task.ts';
import { containerMetricsSchema, hostMetricsSchema } from '../cells/usage-shapes.ts';
import { rolloutViewSchema } from '../updates/rollout-routes.ts';

/** Human-readable image pull progress. Omitted unless the host is pulling the image. */
const pulling = z.string().optional();

/** A description of the running steps. Set on an instance until it is ready. */
const step = z.string().optional();

/** A service with the counts that `skep ps` shows. */
export const lrpViewSchema = z.object({
  desired: desiredLrpSchema,
  counts: z.object({
    running: z.number().int(),
    ready: z.number().int(),
    claimed: z.number().int(),
    unclaimed: z.number().int(),
    crashed: z.number().int(),
    /** Running instances that crashed at least twice, the last time a few minutes ago. Absent in watches. */
    crashing: z.number().int().optional(),
    /** Instances that exited successfully. Omitted if there are none. */
    completed: z.number().int().optional(),
    suspect: z.number().int(),
    /** Instances still running on a draining host. */
    evacuating: z.number().int(),
    stopping: z.number().int(),
  }),
  /** Any restart or update that is in progress or ended in the last few minutes. */
  rollout: rolloutViewSchema.optional(),
  /** An instance or pre-update task that is waiting for its image, if any. */
  pull: z.object({ name: z.string(), cellId: z.string(), progress: z.string() }).optional(),
  /** The steps that run in one of its starting instances. */
  step,
  /** Current total usage of its instances, if known. */
  usage: containerMetricsSchema.optional(),
});
export type LrpView = z.infer<typeof lrpViewSchema>;

export const cellViewSchema = z.object({
  presence: cellPresenceSchema.omit({ runs: true, lastStarts: true, instanceFiles: true }),
  used: resourcesSchema,
  /** Reserved GPUs (`gpu`) and named devices, with their users. Omitted if there are none. */
  usedDevices: z.array(z.object({ name: z.string(), count: z.number().int(), by: z.string() })).optional(),
  /** All instances on the host, including `evacuating` ones. */
  instances: z.number().int(),
  /** Instances on a draining host that keep running until their replacement is running. */
  evacuating: z.number().int(),
  tasks: z.number().int(),
  /** Operator settings for the host. */
  spec: cellSpecSchema.optional(),
  /** Current usage of the whole host, if known. */
  usage: hostMetricsSchema.optional(),
});
export type CellView = z.infer<typeof cellViewSchema>;

export const instanceViewSchema = actualLrpSchema.extend({
  pulling,
  step,
  /** Current usage of its container, if known. */
  usage: containerMetricsSchema.optional(),
});
export type InstanceView = z.infer<typeof instanceViewSchema>;

export const taskViewSchema = taskSchema.extend({ pulling, step });
export type TaskView = z.infer<typeof taskViewSchema>;
