/** Splits an alert into size-limited text parts without control characters, which each channel then formats. */

import type { AlertMessage } from '../../../../api/alerts/alert-message.ts';
import { withTimes } from '../../../../api/moments.ts';
import { cleanLine, cleanText } from '../../../../base/core/clean-text.ts';
import { andMore, clipped, plural } from '../../../../base/core/text.ts';
import { spanOf } from '../../../../base/core/words.ts';
import { alertStory } from '../../../../wording/alerts/alert-story.ts';

/** The most recent lines that fit within `budget` characters. */
export function newestLines(lines: readonly string[], budget: number): string[] {
  const kept = lines.slice(-20).map((line) => cleanLine(line, Math.min(300, budget)));
  while (kept.join('\n').length > budget) kept.shift();
  return kept;
}

export interface Paragraph {
  readonly text: string;
  /** The heading for a log excerpt or command, which chats render as a code block. */
  readonly label?: string;
}

export interface Parts {
  readonly title: string;
  /** Contains no empty paragraphs. */
  readonly body: readonly Paragraph[];
}

const utc = (at: number): string => `${new Date(at).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

const stateWords = { error: 'Error', warning: 'Warning', resolved: 'Resolved', test: 'Test' };

export const toneOf = ({ state, severity }: AlertMessage): keyof typeof stateWords =>
  state === 'firing' ? severity : state;

const affectedMax = 25;

function affectedText({ affected, code, state }: AlertMessage): string {
  // "web is down" would be wrong once resolved. Any lasting effect gets its own alert.
  if (affected.length === 0 || (state === 'resolved' && code !== 'alert.many')) return '';
  const names = affected.slice(0, affectedMax).map((name) => cleanLine(name, 100));
  // In a summary, `affected` holds the individual alert titles.
  const list = code === 'alert.many' ? names.join('\n') : `Affected: ${names.join('; ')}`;
  return list + andMore(affected.length - affectedMax);
}

/** Builds the title, reason, last log lines and next commands. A `share` below 1 shortens the long parts. */
export function partsOf(message: AlertMessage, share = 1): Parts {
  const { at, since, more = 0 } = message;
  const room = (chars: number): number => Math.ceil(chars * share);
  const isOver = message.state === 'resolved';
  const reason = withTimes(cleanText(message.text, room(1_000)), utc).trim();
  const facts = [
    // Give the start rather than the duration, because a problem is only resolved after being absent for a while.
    since !== undefined && isOver ? `Resolved. The problem started ${spanOf(at - since)} ago.` : '',
    isOver && reason !== '' && message.code !== 'alert.many' ? `Original problem: ${reason}` : reason,
    clipped(affectedText(message), room(1_000)),
    since !== undefined && !isOver ? `Since ${utc(since)}` : '',
    more > 0 ? `${plural(more, 'more alert')} arrived at the same time. For details: skep alert ls` : '',
  ];
  const hint = isOver ? '' : (message.hint ?? '');
  const sender = `server ${cleanLine(message.server, 64)} in cluster ${cleanLine(message.cluster, 64)}`;
  const body = [
    { text: facts.filter((fact) => fact !== '').join('\n') },
    { label: 'Last log lines:', text: newestLines(message.lastLines, room(2_400)).join('\n') },
    { label: 'Next:', text: cleanLine(hint, Math.max(200, room(600))) },
    { label: 'What happened:', text: alertStory(message) ?? '' },
    { text: `Skep, ${sender}, ${utc(at)}` },
  ];
  // Mail clients and ntfy decode `=?…?=` in titles, which could reintroduce control characters.
  const title = cleanLine(message.title, 140).replaceAll('=?', '= ?');
  return {
    title: `${stateWords[toneOf(message)]}: ${title}`,
    body: body.filter(({ text }) => text.trim() !== ''),
  };
}

/** Shrinks the message until it `fits`. Escaping adds length, so only the final form can be measured. */
export function fitted<T>(message: AlertMessage, form: (parts: Parts) => T, fits: (made: T) => boolean): T {
  for (let share = 1; ; share *= 0.8) {
    const made = form(partsOf(message, share));
    if (fits(made) || share < 0.02) return made;
  }
}

/** Indents log lines, so they cannot be mistaken for Skep's own text. */
export const plainBody = ({ body }: Parts): string =>
  body
    .map(({ label, text }) => (label === undefined ? text : `${label}\n${text.replace(/^/gm, '  ')}`))
    .join('\n\n');
