/** The answer behind `skep why --at`. Its sentences have moments: pass them through `withTimes`. */
import { z } from 'zod';
import { clusterEventSchema } from '../../model/event.ts';
import { seriesSchema } from '../metrics/history-shapes.ts';
import { differenceSchema } from '../status/plan-shapes.ts';
import { storyKinds } from './story-command.ts';

export const storyQuerySchema = z.object({
  /** In ms since 1970. */
  at: z.coerce.number().int().min(0).max(Date.UTC(9999, 0)),
  /** Selects one instance of a service. */
  index: z.coerce.number().int().min(0).optional(),
  /** Defaults to the first resource type with a matching name. */
  kind: z.enum(storyKinds).optional(),
});

const pastStateSchema = z.object({
  name: z.string(),
  /** `running`, `unready`, `starting`, `waiting`, `crashed`, `stopped`, `lost`, `completed`, `failed` or `cancelled`; a cell is `present` or `lost`. */
  state: z.string(),
  since: z.number(),
  cellId: z.string().optional(),
});
export type PastState = Readonly<z.infer<typeof pastStateSchema>>;

const changeSchema = z.object({
  at: z.number(),
  by: z.string().optional(),
  text: z.string(),
  /** The definition that an update leads to. */
  definition: z.number().optional(),
  differences: z.array(differenceSchema),
  moreDifferences: z.number(),
  /** The last smaller changes after it, a bad end of it, and commands that people ran in the instances. */
  later: z.array(clusterEventSchema),
});
export type Change = Readonly<z.infer<typeof changeSchema>>;

export const storySchema = z.object({
  subject: z.string(),
  kind: z.enum(storyKinds),
  at: z.number(),
  /** `calm`: no trouble is on record around that time. `unknown`: the events of that time are gone. */
  verdict: z.enum(['trouble', 'calm', 'unknown']),
  /** The conclusion, in a few sentences. */
  summary: z.array(z.string()),
  /** Each instance, the task or the cell at `at`, as far as events and records show it. At most 100. */
  states: z.array(pastStateSchema),
  /** The crash, loss or failure that is nearest to `at`. What follows is about its time, or else about `at`. */
  incident: clusterEventSchema.optional(),
  change: changeSchema.optional(),
  /** As the workload wrote them, without secrets. Escape them before they reach a terminal. */
  lines: z.array(z.object({ at: z.number(), name: z.string(), stream: z.string(), text: z.string() })),
  /** The minutes before, of the instance, the task or the cell. */
  usage: seriesSchema.optional(),
  host: z
    .object({
      cellId: z.string(),
      /** The period of its metrics and events. */
      since: z.number(),
      until: z.number(),
      usage: seriesSchema.optional(),
      /** Those that used the most memory or CPU in the same minutes. */
      neighbours: z.array(seriesSchema),
      events: z.array(clusterEventSchema),
      moreEvents: z.number(),
    })
    .optional(),
  /** What Skep did, and what else followed. */
  events: z.array(clusterEventSchema),
  moreEvents: z.number(),
  /** What the answer lacks, and why. */
  missing: z.array(z.string()),
  /** Commands that show more. */
  next: z.array(z.string()),
});
export type Story = Readonly<z.infer<typeof storySchema>>;
