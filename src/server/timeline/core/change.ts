/** Finds the last change before the requested time. Retained definitions have the values, while events last longer. */
import type { Change } from '../../../api/timeline/story-shapes.ts';
import { type Definition, definitionsKept } from '../../../model/definition.ts';
import { type ClusterEvent, isAbout } from '../../../model/event.ts';
import { eventFacts } from '../../../model/event-facts.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { hidden } from '../../../model/shown-command.ts';
import { historyOf } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { definitionBefore, differencesOf } from '../../../wording/updates/definition-diff.ts';
import { shownDifferences, shownDifferencesMax } from '../../../wording/updates/shown-differences.ts';
import { type StoryContext } from './context.ts';
import { isGoodEnd } from './later-events.ts';

interface Found {
  readonly change?: Change | undefined;
  readonly missing: readonly string[];
}

const laterMax = 3;
const byHandMs = 5 * 60_000;
/** A definition and its event are written together, but their timestamps differ slightly. */
const togetherMs = 1_000;
const notKept = `Skep keeps only the last ${definitionsKept} versions of a service, and none for removed services`;

const plain = ({ at, actor: by, message: text }: ClusterEvent): Change => ({
  at,
  by,
  text,
  differences: [],
  moreDifferences: 0,
  later: [],
});

export function lastChange(state: ClusterState, context: StoryContext, seesValues: boolean): Found {
  const past = context.own.filter(({ at }) => at <= context.focusAt);
  if (context.kind === 'lrp') return ofLrp(state, context, past, seesValues);
  const last = past.findLast(
    ({ type, actor }) =>
      ['task.desired', 'schedule.changed', 'cell.changed'].includes(type) ||
      (context.kind === 'cell' && actor),
  );
  return { change: last && plain(last), missing: [] };
}

function ofLrp(
  state: ClusterState,
  context: StoryContext,
  past: readonly ClusterEvent[],
  seesValues: boolean,
): Found {
  const desired = state.desired.get(context.name as ProcessGuid)?.value;
  // An LRP of the same name may have been removed before this one was made.
  const kept = desired && desired.createdAt <= context.focusAt ? historyOf(state, desired) : [];
  const changes = past.filter(({ type }) => type.startsWith('lrp.'));
  const event = changes.findLast(
    (one) => one.type === 'lrp.desired' || eventFacts(one).previous !== undefined,
  );
  const made = kept.find(({ at }) => at <= context.focusAt);
  const isTold = event !== undefined && event.at > (made?.at ?? 0) - togetherMs;
  const { change, missing } = isTold
    ? told(event, kept, seesValues)
    : made
      ? recorded(made, kept, seesValues)
      : ({ missing: [] } as Found);
  const later = changes.filter(
    (one) =>
      one !== event &&
      one !== context.incident &&
      !isGoodEnd(one) &&
      one.at >= (change?.at ?? 0) + (isTold || !one.actor ? 0 : togetherMs),
  );
  if (change !== undefined) {
    const all = [...later, ...byHand(context, change.at)].sort((a, b) => a.at - b.at);
    return { change: { ...change, later: all.slice(-laterMax) }, missing };
  }
  const last = later.findLast(({ actor }) => actor !== undefined);
  const existed = context.states.length > 0 || past.length > 0;
  return {
    change: last && plain(last),
    missing: existed ? [`the diff of the preceding update: its event has expired, and ${notKept}`] : [],
  };
}

/** Recent manual actions on the instances. Kept as full events, so command arguments can be redacted for viewers. */
const byHand = ({ allEvents, subject, focusAt }: StoryContext, since: number): ClusterEvent[] =>
  allEvents.filter(
    (one) =>
      (one.type === 'console.entered' || (one.type === 'instance.retired' && one.actor !== undefined)) &&
      isAbout(one, subject) &&
      one.at >= Math.max(since, focusAt - byHandMs) &&
      one.at <= focusAt,
  );

function compared(before: Definition, after: Definition, seesValues: boolean) {
  const all = (seesValues ? differencesOf : shownDifferences)(before, after);
  const moreDifferences = Math.max(0, all.length - shownDifferencesMax);
  return { differences: all.slice(0, shownDifferencesMax), moreDifferences };
}

const updateText = (word: string, from: number, to: number, message = ''): string =>
  `${word} from version ${from} to ${to}${message === '' ? '' : ` (${message})`}`;

function told(event: ClusterEvent, kept: readonly Definition[], seesValues: boolean): Found {
  const { previous, definition, differences = [], moreDifferences = 0 } = eventFacts(event);
  if (previous === undefined || definition === undefined)
    return {
      change: { ...plain(event), text: `created: ${event.message}` },
      missing: [],
    };
  const [before, after] = [previous, definition].map((one) => kept.find(({ number }) => number === one));
  if (before && after) {
    const word = event.cause?.code ?? 'update';
    const text = updateText(word, previous, definition, word === 'update' ? after.message : '');
    return {
      change: { ...plain(event), text, definition, ...compared(before, after, seesValues) },
      missing: [],
    };
  }
  const lacksValues = seesValues && differences.some((one) => one.before === hidden || one.after === hidden);
  return {
    change: {
      ...plain(event),
      text: updateText(event.cause?.code ?? 'update', previous, definition, eventFacts(event).note),
      definition,
      differences,
      moreDifferences,
    },
    missing: lacksValues ? [`variable values and commands in the diff: ${notKept}`] : [],
  };
}

function recorded(made: Definition, kept: readonly Definition[], seesValues: boolean): Found {
  const { number, at, by, message, image } = made;
  const change = { at, by: by || undefined, differences: [], moreDifferences: 0, later: [] };
  if (number === 1) return { change: { ...change, text: `created with image ${image}` }, missing: [] };
  const before = definitionBefore(kept, number);
  if (before === undefined)
    return {
      change: { ...change, definition: number, text: `update to version ${number}` },
      missing: [`the diff of version ${number}: ${notKept}`],
    };
  const text = updateText('update', before.number, number, message);
  return {
    change: { ...change, text, definition: number, ...compared(before, made, seesValues) },
    missing: [],
  };
}
