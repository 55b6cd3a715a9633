/** The data received from a page's feeds. */

import type { StatsSample } from '../../api/cells/stats-shapes.ts';
import type { ViewMessage, ViewRow } from '../../api/views/view-shapes.ts';
import { problemText } from './actions/subject.ts';
import { type ListedEvent, withEvents } from './event-lines.ts';
import type { LogLine } from './log-buffer.ts';
import type { Data, Want } from './page.ts';

/** The latest response and error of each feed, keyed by want ID. */
export interface Facts {
  readonly answers: Readonly<Record<string, unknown>>;
  readonly problems: Readonly<Record<string, string>>;
}

export const noFacts: Facts = { answers: {}, problems: {} };

const eventsMax = 200;
/** Keeps four minutes of samples at two-second intervals, which is more than the widest chart shows. */
export const samplesMax = 120;
/** Keeps more lines than the largest terminal shows. */
const linesMax = 300;

/** Merges in data from a feed. If the feed failed, records the error and keeps its earlier data. */
export function factsWith(facts: Facts, want: string, data: Data): Facts {
  const broken = (text: string): Facts => ({ ...facts, problems: { ...facts.problems, [want]: text } });
  if (data.kind === 'broken') return broken(problemText(data.error));
  if (data.kind === 'view' && data.message.type === 'refused') return broken(data.message.message);
  const answer = answerAfter(facts.answers[want], data);
  if (answer === undefined) return facts;
  return {
    answers: { ...facts.answers, [want]: answer },
    problems: { ...facts.problems, [want]: '' },
  };
}

/**
 * Returns the feed's new value, or undefined if it is unchanged.
 * @param before the feed's data so far
 */
function answerAfter(before: unknown, data: Exclude<Data, { kind: 'broken' }>): unknown {
  switch (data.kind) {
    case 'answer':
      return data.value;
    case 'events':
      return withEvents((before ?? []) as readonly ListedEvent[], data.events, eventsMax);
    case 'logs': {
      const lines = data.anew === true ? [] : ((before ?? []) as readonly LogLine[]);
      return [...lines, ...data.lines].slice(-linesMax);
    }
    case 'stats':
      return [...((before ?? []) as readonly StatsSample[]), data.sample].slice(-samplesMax);
    case 'view':
      return data.message.type === 'rows' ? data.message : undefined;
    case 'consoles':
      return data;
    case 'storedLogs':
      return data.answer;
  }
}

/** Keeps the facts for which `idOf` has an id, under that id. */
function picked({ answers, problems }: Facts, idOf: (id: string) => string | false): Facts {
  const pick = <T>(all: Readonly<Record<string, T>>): Readonly<Record<string, T>> =>
    Object.fromEntries(
      Object.entries(all).flatMap(([id, value]) => {
        const kept = idOf(id);
        return kept === false ? [] : [[kept, value]];
      }),
    );
  return { answers: pick(answers), problems: pick(problems) };
}

/** The facts whose ids begin with `scope`. In the result, `as` replaces `scope`. */
export const factsUnder = (facts: Facts, scope: string, as = scope): Facts =>
  picked(facts, (id) => id.startsWith(scope) && as + id.slice(scope.length));

/** Drops data that is no longer subscribed to, because it would be stale on resubscribing. */
export const factsFor = (facts: Facts, wants: readonly Want[]): Facts =>
  picked(facts, (id) => wants.some((want) => want.id === id) && id);

/** Returns a feed's samples, oldest first. */
export const samplesOf = ({ answers }: Facts, want: string): readonly StatsSample[] =>
  (answers[want] ?? []) as readonly StatsSample[];

export const logLines = ({ answers }: Facts, want: string): readonly LogLine[] =>
  (answers[want] ?? []) as readonly LogLine[];

export const viewOf = ({ answers }: Facts, want: string) =>
  answers[want] as Extract<ViewMessage, { type: 'rows' }> | undefined;

export const rowsOf = (facts: Facts, want: string): readonly ViewRow[] =>
  (viewOf(facts, want)?.rows ?? []).filter((row) => typeof row !== 'string');

/**
 * Returns why these feeds may be stale, or '' if they are current. Stats errors are ignored, because missing samples
 * are drawn as dashes.
 */
export function problemOf({ problems }: Facts, wants: readonly Want[]): string {
  return (
    wants
      .filter(({ kind }) => kind !== 'stats')
      .map(({ id }) => problems[id] ?? '')
      .find((problem) => problem !== '') ?? ''
  );
}
