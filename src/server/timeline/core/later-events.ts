/** Selects the events to show: those after the incident, and others on its host. */
import type { ClusterEvent, EventType } from '../../../model/event.ts';
import { eventFacts, isFailedTask, sourceOf } from '../../../model/event-facts.ts';
import type { Millis } from '../../../model/ids.ts';
import { alertSubject, minutesOf, type StoryContext } from './context.ts';
import { isChange } from './outage.ts';

/** The end of the reported period, allowing time for an alert or a rollback. */
export const endOf = ({ at, focusAt }: StoryContext): Millis => Math.max(at, focusAt) + 30 * 60_000;

/** Finds the host's next outage, which is a separate incident. */
export function nextLoss(context: StoryContext): ClusterEvent | undefined {
  const { allEvents, cellId, focusAt } = context;
  const later = allEvents.filter(
    ({ subject, at }) => subject === cellId && at > focusAt && at <= endOf(context),
  );
  const back = later.find(({ type }) => type === 'cell.joined');
  return back && later.find(({ type, at }) => type === 'cell.lost' && at > back.at);
}

/** Returns the events after the incident, or after the requested time if there is none. */
export function laterEvents(context: StoryContext): ClusterEvent[] {
  const { kind, name, incident, first, focusAt, cellId, allEvents, own } = context;
  const isLoss = incident?.type === 'instance.suspect' || incident?.type === 'cell.lost';
  const subjects = [name, incident?.subject, ...(isLoss ? [cellId] : [])];
  const until = (isLoss ? nextLoss(context)?.at : undefined) ?? endOf(context);
  const since = first?.at ?? focusAt + 1;
  // The auction may refuse a replacement before the event of the loss is written.
  const isThen = (event: ClusterEvent): boolean =>
    event.at >= since - (isLoss && event.type === 'instance.unplaced' ? 10_000 : 0) &&
    event.at < until &&
    event !== first;
  const then = allEvents.filter(isThen);
  // The brain notes the loss of a cell and of its instances in either order.
  const isMoved = ({ type, cellId: from, at }: ClusterEvent): boolean =>
    type === 'instance.suspect' && from === name && at >= since - 10_000 && at < until;
  const moved = kind === 'cell' ? allEvents.filter(isMoved) : [];
  const movedLrps = new Set(moved.map(sourceOf));
  const others = then.filter((event) => {
    if (event.type === 'alert.sent') return subjects.includes(alertSubject(event) ?? '');
    if (kind !== 'cell') return isLoss && event.type === 'cell.joined' && event.subject === cellId;
    const isAnswer = ['instance.running', 'instance.recovered', 'instance.unplaced'].includes(event.type);
    return isAnswer && (movedLrps.has(sourceOf(event)) || event.subject === incident?.subject);
  });
  return [...own.filter(isThen), ...moved, ...others].sort((a, b) => a.at - b.at);
}

/** Intermediate events, hidden because the next event is more informative. */
const steps: readonly EventType[] = [
  'instance.placed',
  'instance.evacuating',
  'schedule.started',
  'events.dropped',
];
const isStep = ({ type, cause, actor }: ClusterEvent): boolean =>
  steps.includes(type) ||
  (type === 'instance.retired' && actor === undefined && [undefined, 'replaced'].includes(cause?.code));

/** Whether the event marks a successful update or restart. */
export const isGoodEnd = (event: ClusterEvent): boolean => eventFacts(event).isDone === true;

/** Hides the starts and stops caused by a change, unless something has gone wrong since. */
function withoutRoutine(sequel: readonly ClusterEvent[]): ClusterEvent[] {
  let isPlanned = false;
  return sequel.filter((event) => {
    if (isStep(event) || isGoodEnd(event)) return false;
    const isRoutine = ['instance.running', 'instance.ready', 'instance.retired'].includes(event.type);
    if (isRoutine) return !isPlanned || event.actor !== undefined || event.cause?.code === 'killed';
    if (isChange(event)) isPlanned = true;
    else if (event.type.startsWith('instance.')) isPlanned = false;
    return true;
  });
}

const shownMax = 10;

/** A crash loop must not hide the rollback or the alert, or how it ended. */
export function shownLaterEvents(sequel: readonly ClusterEvent[]): {
  events: ClusterEvent[];
  moreEvents: number;
} {
  const all = withoutRoutine(sequel);
  const rare = all.filter(({ type }) => !type.startsWith('instance.') && !type.startsWith('task.'));
  const chosen = new Set([...new Set([...rare.slice(0, 6), ...all.slice(-1), ...all])].slice(0, shownMax));
  return { events: all.filter((event) => chosen.has(event)), moreEvents: all.length - chosen.size };
}

const hostEventsMax = 4;
const onHost: readonly EventType[] = ['task.started', 'volume.backup', 'volume.copied'];

/** Returns other events on the host, preferring problems and then those closest in time. */
export function hostEvents(
  context: StoryContext,
  cellId: string,
  shown: readonly ClusterEvent[],
  neighbours: readonly { readonly name: string }[],
) {
  const { allEvents, own, incident, focusAt } = context;
  const { since, until } = minutesOf(context);
  const isKnown = new Set([...own, ...shown, incident]);
  const isGrave = (event: ClusterEvent): boolean =>
    event.type === 'instance.crashed' || event.type.startsWith('cell.') || isFailedTask(event);
  const all = allEvents.filter(
    (event) =>
      event.at >= since &&
      event.at < until &&
      (event.cellId === cellId || event.subject === cellId) &&
      (isGrave(event) ||
        onHost.includes(event.type) ||
        (event.type === 'instance.running' && neighbours.some(({ name }) => name === event.subject))) &&
      !isKnown.has(event),
  );
  const distance = (event: ClusterEvent): number =>
    Math.abs(event.at - focusAt) + (isGrave(event) ? 0 : until - since);
  const events = all.toSorted((a, b) => distance(a) - distance(b)).slice(0, hostEventsMax);
  return { since, until, events: events.sort((a, b) => a.at - b.at), moreEvents: all.length - events.length };
}
