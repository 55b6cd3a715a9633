/** What the `cause` of an event holds besides its code, so that a reader needs neither the sentence nor old records. */
import { z } from 'zod';
import type { JournalEvent } from './event.ts';

const factsSchema = z
  .object({
    /** Of a crash: the container that ended. */
    instanceGuid: z.string(),
    sidecar: z.string(),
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
    /** An update has failed, and the LRP returns to this definition. */
    returnsTo: z.number(),
    /** Of an alert: the subject of its problem, whether it is over, and the reason that the alert gave. */
    subject: z.string(),
    isResolved: z.boolean(),
    reason: z.string(),
    /** Of `events.dropped`: when the period begins. It ends with the event. */
    since: z.number(),
  })
  .partial();
export type EventFacts = Readonly<z.infer<typeof factsSchema>>;

/** Events of older releases have none. */
export const eventFacts = ({ cause }: JournalEvent): EventFacts =>
  (cause && factsSchema.safeParse(cause).data) ?? {};

export const taskSucceeded = 'completed';

export const isFailedTask = ({ type, message }: JournalEvent): boolean =>
  type === 'task.completed' && message !== taskSucceeded;

/** The LRP of an instance, or the schedule of a run. Anything else is its own source. */
export const sourceOf = ({ type, subject }: JournalEvent): string =>
  subject.replace(type.startsWith('task.') ? /-\d{8}-\d{6}(-\d+)?$/ : /\/\d+$/, '');
