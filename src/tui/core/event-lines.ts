/** Formats events, newest first, for a subject or as an instance's history with durations. */

import { roughSpan, spanOf } from '../../base/core/words.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { eventText } from '../../wording/status/event-text.ts';
import { formatTime } from './columns-format.ts';
import type { PageContext } from './page.ts';
import type { TextLine } from './text-line.ts';

// A restarted feed resends its last events, so the list deduplicates them by ID and keeps them oldest first.

export type ListedEvent = ClusterEvent & { readonly id: string };

/** Adds events to the list. If there are more than `max`, the oldest are removed. */
export function withEvents(
  before: readonly ListedEvent[],
  events: readonly ListedEvent[],
  max: number,
): readonly ListedEvent[] {
  const fresh = newEvents(before, events);
  if (fresh.length === 0) return before;
  return [...before, ...fresh].sort((a, b) => a.at - b.at).slice(-max);
}

/** The events that the list does not have yet. */
export function newEvents(
  before: readonly ListedEvent[],
  events: readonly ListedEvent[],
): readonly ListedEvent[] {
  const known = new Set(before.map(({ id }) => id));
  return events.filter(({ id }) => !known.has(id) && known.add(id));
}

/** An event with its repeat count. */
export type JoinedEvent = ClusterEvent & { readonly times?: number | undefined };

/** Merges repeated events for the same LRP, keeping the time of the first. */
export function joinedEvents(events: readonly ClusterEvent[]): readonly JoinedEvent[] {
  const groups = new Map<string, ClusterEvent[]>();
  for (const event of events) {
    const { type, subject, actor } = event;
    const key = JSON.stringify([type, lrpOf(subject), eventText(event), actor]);
    groups.set(key, [...(groups.get(key) ?? []), event]);
  }
  return [...groups.values()].flatMap((group) => {
    const first = group.reduce((one, other) => (other.at < one.at ? other : one));
    if (group.length === 1) return [first];
    const isOne = group.every(({ subject }) => subject === first.subject);
    const subject = isOne ? first.subject : lrpOf(first.subject);
    const cellId = group.every((each) => each.cellId === first.cellId) ? first.cellId : undefined;
    return [{ ...first, subject, cellId, times: group.length }];
  });
}

export const timesText = ({ times }: JoinedEvent): string => (times === undefined ? '' : `, ${times} times`);

const lrpOf = (subject: string): string => subject.replace(/\/\d+$/, '');

/** Whether the event's type indicates a problem. */
export const isProblem = ({ type }: Pick<ClusterEvent, 'type'>): boolean =>
  /crashed|unready|lost|unplaced|stuck|suspect|storm|corrupt|rejected/.test(type);

/** @param of the page's subject, whose name is omitted from its own events */
export function eventLines(
  events: readonly JoinedEvent[],
  context: PageContext,
  of?: string,
): readonly TextLine[] {
  return newestFirst(events).map((event): TextLine => {
    const { actor, subject } = event;
    const by = actor === undefined ? '' : ` (${actor})`;
    const about = subject === of ? '' : `${subject} `;
    return {
      key: whenText(event, context),
      text: `${about}${eventSentence(event)}${timesText(event)}${by}`,
      role: isProblem(event) ? 'warn' : 'text',
    };
  });
}

/** The events of one instance, with the time that each state lasted. */
export function historyLines(events: readonly ClusterEvent[], context: PageContext): readonly TextLine[] {
  const rows = newestFirst(events);
  return rows.map((event, at): TextLine => {
    const after = rows[at - 1];
    const lasted =
      event.type === 'instance.running' && after !== undefined ? spanOf(after.at - event.at) : '';
    const by = event.actor === undefined ? '' : ` (${event.actor})`;
    return {
      key: whenText(event, context),
      text: `${eventSentence(event)}${lasted === '' ? '' : `, for ${lasted}`}${by}`,
      role: isProblem(event) ? 'warn' : event.type === 'instance.running' ? 'ok' : 'text',
    };
  });
}

const newestFirst = <E extends ClusterEvent>(events: readonly E[]): readonly E[] =>
  [...events].sort((a, b) => b.at - a.at);

function whenText({ at }: ClusterEvent, { now, settings }: PageContext): string {
  return settings.times === 'age' ? `${roughSpan(now - at)} ago` : formatTime(at, settings.times);
}

/** The text of an event. Adds its type or its cell if the message does not name them. */
export function eventSentence(event: ClusterEvent): string {
  const { type, cellId, subject } = event;
  const word = wordOf(type);
  const message = eventText(event);
  // The message of an `.ended` event gives the outcome, and the type would make a success sound like a shutdown.
  const isWhole =
    type.endsWith('.ended') ||
    message.startsWith(word) ||
    /^(is |cannot be |(failed|stopping|abandoned|removed|rescheduling): )/.test(message);
  const said = isWhole ? message : `${word}: ${message}`;
  return cellId === undefined || cellId === subject || names(message, cellId)
    ? said
    : `${said} (on ${cellId})`;
}

/** Event types are stable codes. These would be unclear or misleading if read as words. */
const typeLabels = new Map([
  ['lrp.desired', 'created'],
  ['task.desired', 'submitted'],
  ['instance.unready', 'not ready'],
  ['application.applied', 'deployment'],
  ['volume.offered', 'failover available'],
  ['volume.takeover', 'failover'],
  ['brain.storm', 'mass host failure'],
  ['brain.settings', 'settings'],
  ['brain.rebalance', 'rebalance'],
  ['brain.elected', 'leader elected'],
]);

/**
 * `instance.crashed` becomes `crashed`, because the subject is named anyway. `console.opened` becomes `console opened`.
 */
const wordOf = (type: string): string =>
  typeLabels.get(type) ?? type.replace(/^(lrp|instance|task|cell)\./, '').replace('.', ' ');

/** Matches whole words only, since a cell could be named `a`. */
const names = (message: string, cellId: string): boolean => message.split(/[^\w.-]+/).includes(cellId);
