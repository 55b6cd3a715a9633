/** Structured details in an event's `cause`, so that consumers need neither the message text nor old records. */
import { z } from 'zod';
import type { ClusterEvent } from './event.ts';

const factsSchema = z
  .object({
    /** For a crash, the container that exited. */
    instanceGuid: z.string(),
    sidecar: z.string(),
    /** When it exited, by its host's clock. */
    endedAt: z.number(),
    /** When a late report arrived. Only set in timelines, which move the event to `endedAt`. */
    noticedAt: z.number(),
    /** The definition that crashed, or an update's target definition. */
    definition: z.number(),
    /**
     * Whether the event concerns the instance being replaced after a host loss, drain or update, instead of its
     * replacement.
     */
    isOld: z.boolean(),
    /** The host restarted the container locally. */
    isRestarted: z.boolean(),
    /** The instance will not be restarted. */
    isFinal: z.boolean(),
    /** The affected indexes, for an event about several instances. Omitted if there are very many. */
    indexes: z.array(z.number()),
    /** For an update, the previous definition. `differences` lists the changes, redacted for viewers. */
    previous: z.number(),
    differences: z.array(
      z.object({ field: z.string(), before: z.string().optional(), after: z.string().optional() }),
    ),
    moreDifferences: z.number(),
    /** The update's message. */
    note: z.string(),
    /** An update or a restart has replaced all instances. */
    isDone: z.boolean(),
    /** The new number of instances. */
    instances: z.number(),
    /** For a lost instance, the volume that its replacement is waiting for. */
    volume: z.string(),
    /** The definition that a failed update rolls back to. */
    returnsTo: z.number(),
    /** For an alert, the problem's subject, followed by its resolution state and title. */
    subject: z.string(),
    isResolved: z.boolean(),
    title: z.string(),
    /** The text of an alert or the output of a readiness check. */
    reason: z.string(),
    /**
     * For `events.dropped` and `backup.restored`, the start of the gap in the event log. The gap ends at this event.
     */
    since: z.number(),
  })
  .partial();
export type EventFacts = Readonly<z.infer<typeof factsSchema>>;

/** Returns an empty object for events from older releases. */
export const eventFacts = ({ cause }: ClusterEvent): EventFacts =>
  (cause && factsSchema.safeParse(cause).data) ?? {};

export const taskSucceeded = 'completed';

export const isFailedTask = ({ type, message }: ClusterEvent): boolean =>
  type === 'task.completed' && message !== taskSucceeded;

/** Returns an instance's LRP or a run's schedule. Other subjects are returned unchanged. */
export const sourceOf = ({ type, subject }: ClusterEvent): string =>
  subject.replace(type.startsWith('task.') ? /-\d{8}-\d{6}(-\d+)?$/ : /\/\d+$/, '');

type Scaled = { readonly instances: number };

/** The cause of a change without a new definition. */
export const scaledCause = (before: Scaled, { instances }: Scaled) =>
  before.instances === instances ? undefined : { code: 'scaled', instances };
