/** What the `cause` of an event holds besides its code, so that a reader needs neither the sentence nor old records. */
import { z } from 'zod';
import type { ClusterEvent } from './event.ts';

const factsSchema = z
  .object({
    /** Of a crash: the container that ended. */
    instanceGuid: z.string(),
    sidecar: z.string(),
    /** When it ended, by the clock of its cell. */
    endedAt: z.number(),
    /** Only in a story, which moves a late report to `endedAt`: when it came. */
    noticedAt: z.number(),
    /** The definition that crashed, or that an update leads to. */
    definition: z.number(),
    /** It is about the instance on a lost or drained cell, or in an update, and not about its replacement. */
    isOld: z.boolean(),
    /** The cell has started the container again by itself. */
    isRestarted: z.boolean(),
    /** Nothing starts it again. */
    isFinal: z.boolean(),
    /** Of an event about several instances, unless there are very many. */
    indexes: z.array(z.number()),
    /** Of an update: the definition before it, and what differs, as a viewer may see it. */
    previous: z.number(),
    differences: z.array(
      z.object({ field: z.string(), before: z.string().optional(), after: z.string().optional() }),
    ),
    moreDifferences: z.number(),
    /** What the author of an update wrote about it. */
    note: z.string(),
    /** An update or a restart has replaced all instances. */
    isDone: z.boolean(),
    /** The new number of instances. */
    instances: z.number(),
    /** Of a lost instance: the volume that its replacement waits for. */
    volume: z.string(),
    /** An update has failed, and the LRP returns to this definition. */
    returnsTo: z.number(),
    /** Of an alert: the subject of its problem, whether it is over, and its title. */
    subject: z.string(),
    isResolved: z.boolean(),
    title: z.string(),
    /** What an alert or a readiness check said. */
    reason: z.string(),
    /** Of `events.dropped` and `backup.restored`: when the period without events begins. It ends with the event. */
    since: z.number(),
  })
  .partial();
export type EventFacts = Readonly<z.infer<typeof factsSchema>>;

/** Events of older releases have none. */
export const eventFacts = ({ cause }: ClusterEvent): EventFacts =>
  (cause && factsSchema.safeParse(cause).data) ?? {};

export const taskSucceeded = 'completed';

export const isFailedTask = ({ type, message }: ClusterEvent): boolean =>
  type === 'task.completed' && message !== taskSucceeded;

/** The LRP of an instance, or the schedule of a run. Anything else is its own source. */
export const sourceOf = ({ type, subject }: ClusterEvent): string =>
  subject.replace(type.startsWith('task.') ? /-\d{8}-\d{6}(-\d+)?$/ : /\/\d+$/, '');

type Scaled = { readonly instances: number };

/** The cause of a change without a new definition. */
export const scaledCause = (before: Scaled, { instances }: Scaled) =>
  before.instances === instances ? undefined : { code: 'scaled', instances };
