/** Response schemas for `skep why --at`. The sentences contain timestamps, so pass them through `withTimes`. */
import { z } from 'zod';
import { clusterEventSchema } from '../../model/event.ts';
import { seriesSchema } from '../metrics/history-shapes.ts';
import { differenceSchema } from '../status/plan-shapes.ts';
import { storyKinds } from './story-command.ts';

export const storyQuerySchema = z.object({
  /** The time to explain, in ms since 1970. */
  at: z.coerce.number().int().min(0).max(Date.UTC(9999, 0)),
  /** Selects one instance of a service. */
  index: z.coerce.number().int().min(0).optional(),
  /** Defaults to the first resource type with a matching name. */
  kind: z.enum(storyKinds).optional(),
});

const pastStateSchema = z.object({
  name: z.string(),
  /**
   * `running`, `unready`, `starting`, `waiting`, `crashed`, `stopped`, `lost`, `completed`, `failed` or `cancelled`. A
   * host is `present` or `lost`.
   */
  state: z.string(),
  since: z.number(),
  cellId: z.string().optional(),
});
export type PastState = Readonly<z.infer<typeof pastStateSchema>>;

const changeSchema = z.object({
  at: z.number(),
  by: z.string().optional(),
  text: z.string(),
  /** The update's target version. */
  definition: z.number().optional(),
  differences: z.array(differenceSchema),
  moreDifferences: z.number(),
  /** Later events: recent minor changes, any failure of this change, and commands that users ran in the instances. */
  later: z.array(clusterEventSchema),
});
export type Change = Readonly<z.infer<typeof changeSchema>>;

export const storySchema = z.object({
  subject: z.string(),
  kind: z.enum(storyKinds),
  at: z.number(),
  /** `calm`: no problems were recorded around that time. `unknown`: events from that time are no longer retained. */
  verdict: z.enum(['trouble', 'calm', 'unknown']),
  /** The conclusion, in a few sentences. */
  summary: z.array(z.string()),
  /** The state of each instance, the task or the host at `at`, according to events and records. At most 100. */
  states: z.array(pastStateSchema),
  /**
   * The crash, loss or failure closest to `at`. The remaining fields refer to its time, or to `at` if there is none.
   */
  incident: clusterEventSchema.optional(),
  change: changeSchema.optional(),
  /** The workload's raw output, with secrets masked. Escape it before printing to a terminal. */
  lines: z.array(z.object({ at: z.number(), name: z.string(), stream: z.string(), text: z.string() })),
  /** Metrics for the instance, task or host in the preceding minutes. */
  usage: seriesSchema.optional(),
  host: z
    .object({
      cellId: z.string(),
      /** The start of the period that the metrics and events cover. */
      since: z.number(),
      until: z.number(),
      usage: seriesSchema.optional(),
      /** The workloads that used the most memory or CPU in the same period. */
      neighbours: z.array(seriesSchema),
      events: z.array(clusterEventSchema),
      moreEvents: z.number(),
    })
    .optional(),
  /** Skep's actions and other related events. */
  events: z.array(clusterEventSchema),
  moreEvents: z.number(),
  /** What is missing from the report, and why. */
  missing: z.array(z.string()),
  /** Suggested commands for more detail. */
  next: z.array(z.string()),
});
export type Story = Readonly<z.infer<typeof storySchema>>;
