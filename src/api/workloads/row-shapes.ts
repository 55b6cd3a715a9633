/** The rows of the lists that the API answers. */
import { z } from 'zod';
import { actualLrpSchema } from '../../model/actual-lrp.ts';
import { cellPresenceSchema, resourcesSchema } from '../../model/cell.ts';
import { cellSpecSchema } from '../../model/cell-spec.ts';
import { desiredLrpSchema } from '../../model/desired-lrp.ts';
import { taskSchema } from '../../model/task.ts';
import { containerMetricsSchema, hostMetricsSchema } from '../cells/usage-shapes.ts';
import { rolloutViewSchema } from '../updates/rollout-routes.ts';

/** How far its cell is with its image, for people. Absent: the cell does not pull it. */
const pulling = z.string().optional();

/** The steps that run, for people. An instance has it until it is ready. */
const step = z.string().optional();

/** An LRP with the counts that `skep ps` shows. */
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
    /** Instances that have ended well. Absent: none. */
    completed: z.number().int().optional(),
    suspect: z.number().int(),
    /** Instances that still run on a cell that is being drained. */
    evacuating: z.number().int(),
    stopping: z.number().int(),
  }),
  /** The restart or the update that is in progress, or that ended in the last minutes. Absent: there is none. */
  rollout: rolloutViewSchema.optional(),
  /** An instance, or the task before an update, that waits for its image. Absent: none waits. */
  pull: z.object({ name: z.string(), cellId: z.string(), progress: z.string() }).optional(),
  /** The steps that run in one of its starting instances. */
  step,
  /** What its instances use now, all together. Absent: nobody knows. */
  usage: containerMetricsSchema.optional(),
});
export type LrpView = z.infer<typeof lrpViewSchema>;

export const cellViewSchema = z.object({
  presence: cellPresenceSchema.omit({ runs: true, lastStarts: true }),
  used: resourcesSchema,
  /** How many of its GPUs (`gpu`) and named devices are reserved, and by whom. Absent: none. */
  usedDevices: z.array(z.object({ name: z.string(), count: z.number().int(), by: z.string() })).optional(),
  /** All instances on the cell, with those in `evacuating`. */
  instances: z.number().int(),
  /** Instances that run until their replacement runs, because the cell is being drained. */
  evacuating: z.number().int(),
  tasks: z.number().int(),
  /** What operators set for the cell. */
  spec: cellSpecSchema.optional(),
  /** What the whole host uses now. Absent: nobody knows. */
  usage: hostMetricsSchema.optional(),
});
export type CellView = z.infer<typeof cellViewSchema>;

export const instanceViewSchema = actualLrpSchema.extend({
  pulling,
  step,
  /** What its container uses now. Absent: nobody knows. */
  usage: containerMetricsSchema.optional(),
});
export type InstanceView = z.infer<typeof instanceViewSchema>;

export const taskViewSchema = taskSchema.extend({ pulling, step });
export type TaskView = z.infer<typeof taskViewSchema>;
