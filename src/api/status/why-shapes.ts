/** The answer behind `skep why`. */
import { z } from 'zod';
import { actualLrpSchema } from '../../model/actual-lrp.ts';
import { clusterEventSchema } from '../../model/event.ts';
import { taskSchema } from '../../model/task.ts';
import { instanceActivitySchema } from '../workloads/instance-activity.ts';
import { placementScoresSchema } from './placement-scores.ts';
import { shortfallSchema } from './shortfall.ts';

/** The answer to "why does it not run?", or "why is it there?". */
export const whySchema = z.object({
  subject: z.string(),
  /** While its application is recovering from a host failure: what is happening. */
  outage: z.string().optional(),
  /** One sentence that answers the question. */
  summary: z.string(),
  /** The beginning of the summary, if it ends with the sentence about the first instance. */
  head: z.string().optional(),
  instances: z.array(
    z.object({
      actual: actualLrpSchema,
      summary: z.string(),
      hint: z.string().optional(),
      /** What its cell is doing with it now. Only a few cells are asked. */
      doing: instanceActivitySchema.optional(),
      /** Why the cell did not answer. */
      silence: z.string().optional(),
    }),
  ),
  task: z.object({ task: taskSchema, summary: z.string(), hint: z.string().optional() }).optional(),
  /** Why the instance is on its cell. Only for a question about one instance. */
  standing: placementScoresSchema.optional(),
  /** For an instance or a task without a place: what each cell lacks, and what would help. Older servers do not tell. */
  shortfall: shortfallSchema.optional(),
  events: z.array(clusterEventSchema),
});
export type Why = z.infer<typeof whySchema>;
