/** Response schemas for `skep why`. */
import { z } from 'zod';
import { actualLrpSchema } from '../../model/actual-lrp.ts';
import { clusterEventSchema } from '../../model/event.ts';
import { taskSchema } from '../../model/task.ts';
import { instanceActivitySchema } from '../workloads/instance-activity.ts';
import { placementScoresSchema } from './placement-scores.ts';
import { shortfallSchema } from './shortfall.ts';

/** Explains why something is not running, or why it runs where it does. */
export const whySchema = z.object({
  subject: z.string(),
  /** The failover status, while the application is recovering from a host failure. */
  outage: z.string().optional(),
  /** A one-sentence explanation. */
  summary: z.string(),
  /** The beginning of the summary, if it ends with the sentence about the first instance. */
  head: z.string().optional(),
  instances: z.array(
    z.object({
      actual: actualLrpSchema,
      summary: z.string(),
      hint: z.string().optional(),
      /** The host's current activity for the instance. Only a few hosts are queried. */
      doing: instanceActivitySchema.optional(),
      /** Why the host did not respond. */
      silence: z.string().optional(),
    }),
  ),
  task: z.object({ task: taskSchema, summary: z.string(), hint: z.string().optional() }).optional(),
  /** Why the instance was placed on its host. Only for single-instance queries. */
  standing: placementScoresSchema.optional(),
  /** For an unschedulable instance or task, what each host lacks and what would help. */
  shortfall: shortfallSchema.optional(),
  events: z.array(clusterEventSchema),
});
export type Why = z.infer<typeof whySchema>;
