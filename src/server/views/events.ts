/** The list of events. */

import { type ClusterEvent, isAbout } from '../../model/event.ts';
import { eventFacts } from '../../model/event-facts.ts';
import { withoutExecArguments } from '../../rules/hidden-values.ts';
import { storyOfProblem } from '../../wording/alerts/alert-story.ts';
import { eventText } from '../../wording/status/event-text.ts';
import { clipText, noLabels, type Scope, type ViewSource } from './source.ts';

function isInScope(event: ClusterEvent, { guid, subject, cell }: Scope): boolean {
  return isAbout(event, guid) && isAbout(event, subject) && (cell === undefined || isOfCell(event, cell));
}

const isOfCell = (event: ClusterEvent, cell: string): boolean =>
  event.cellId === cell || event.subject === cell;

/** A short crash summary. The event's message has the full last output. */
const whyCrashed = (event: ClusterEvent): string =>
  event.type === 'instance.crashed' && event.cause !== undefined ? eventText(event) : '';

function aboutOf(event: ClusterEvent): string {
  const about =
    event.type === 'alert.sent' && storyOfProblem(event.cause?.code ?? '', eventFacts(event).subject);
  return about ? `${about.kind}:${about.name}` : '';
}

export function eventsSource(): ViewSource {
  /** The IDs reported so far, tracked because the event log drops events without notification. */
  let told: string[] = [];

  return {
    keyColumn: undefined,
    scopes: ['guid', 'subject', 'cell'],
    keys(state) {
      told.length = 0;
      told.push(...state.events.keys());
      // A copy, because the event log sorts its map again when it is read.
      return [...told];
    },
    *touched(touched, state) {
      for (const id of touched.events) {
        told.push(id);
        yield id;
      }
      if (told.length <= state.events.size) return;
      const { events } = state;
      const gone = told.filter((id) => !events.has(id));
      told = [...events.keys()];
      yield* gone;
    },
    estimate: (state) => state.events.size,
    stateOf(state, id, scope) {
      const event = state.events.get(id);
      return event === undefined || !isInScope(event, scope) ? undefined : '';
    },
    values(state, id) {
      const event = state.events.get(id);
      if (event === undefined) return undefined;
      return {
        at: event.at,
        type: event.type,
        subject: clipText(event.subject),
        // Redact for everyone: all roles share these rows, and a filter could reveal hidden text.
        message: clipText(withoutExecArguments(event.type, event.message)),
        cell: event.cellId ?? '',
        actor: clipText(event.actor ?? ''),
        about: aboutOf(event),
        why: clipText(whyCrashed(event)),
      };
    },
    labels: () => noLabels,
  };
}
