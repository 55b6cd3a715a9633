/** The latest events and who caused them. Repeated events are collapsed into one line. */

import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { roughSpan } from '../../../base/core/words.ts';
import type { ClusterEvent } from '../../../model/event.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import { eventSentence, isProblem, joinedEvents, timesText } from '../event-lines.ts';
import { rowsOf } from '../facts.ts';
import { secondText } from '../logs/logs-draw.ts';
import { type DrawContext, type Settings, viewWant } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, wrap } from '../screen/text.ts';
import type { Part } from './part.ts';

/** Enough to fill a screen after repeated events are collapsed. */
const count = 60;
/** Hidden event types: side effects of other events, and those unrelated to workloads. */
const quiet = '^(instance\\.(placed|running|retired|kept|evacuating)|console|auth|domain|backup\\.saved)';
const dayMs = 86_400_000;
const whenColumns = 5;

/** @param subject omit to show events for all subjects */
export const latestPart = (subject?: string): Part => ({
  wants: [
    viewWant(
      'latest',
      { kind: 'events', scope: subject ? { subject } : {}, filter: `type:!${quiet}` },
      count,
    ),
  ],
  draw(canvas, facts, context) {
    canvas.text(3, 0, 'LATEST', context.theme.attr('header'));
    return drawLatest(canvas, latestLines(rowsOf(facts, 'latest')), context) + 1;
  },
});

export interface LatestLine {
  /** The time of the first occurrence. */
  readonly at: number;
  readonly text: string;
  /** The repeat count, if more than one. Never truncated. */
  readonly times: string;
  readonly isTrouble: boolean;
}

/** @param rows rows from the events list */
export function latestLines(rows: readonly ViewRow[]): readonly LatestLine[] {
  return joinedEvents(rows.map(eventOf))
    .toSorted((a, b) => b.at - a.at)
    .map((event) => ({
      at: event.at,
      text: sentence(event),
      times: timesText(event),
      isTrouble: isProblem(event),
    }));
}

function eventOf({ values }: ViewRow): ClusterEvent {
  const { at, type, subject, cell, actor } = values;
  const message = values['why'] || values['message'];
  return {
    v: 1,
    at: Number(at),
    type: String(type) as ClusterEvent['type'],
    subject: String(subject),
    message: String(message),
    ...(cell === '' ? {} : { cellId: String(cell) }),
    ...(actor === '' ? {} : { actor: String(actor) }),
  };
}

/** Describes an event, starting with the user: `tom: worker instances 6 → 8`. */
function sentence(event: ClusterEvent): string {
  const what = event.type.startsWith('lrp.') ? event.message : eventSentence(event);
  const who = event.actor === undefined ? '' : `${personOf(event.actor)}: `;
  return `${who}${event.subject} ${what}`;
}

function drawLatest(canvas: Canvas, lines: readonly LatestLine[], context: DrawContext): number {
  const { theme, settings } = context;
  const now = context.now + context.skewMs;
  const x = 3 + whenColumns + 2;
  const room = Math.max(1, canvas.columns - x - 1);
  let y = 1;

  for (const { at, text, times, isTrouble } of lines) {
    if (y >= canvas.rows) break;
    // The key detail is often at the end of a message, so allow a second row.
    const [first = '', ...rest] = y + 1 < canvas.rows ? wrap(text, Math.max(1, room - times.length)) : [text];
    const last = clip(rest.join(' ') || first, room - times.length, theme.glyphs.more) + times;

    canvas.text(3, y, whenText(at, now, settings), theme.attr('dim'));
    for (const row of rest.length > 0 ? [first, last] : [last])
      canvas.text(x, y++, row, theme.attr(isTrouble ? 'warn' : 'text'));
  }
  return y - 1;
}

/** Formats a time as `22:10`, or as an age such as `6d` once it is a day old. */
const whenText = (at: number, now: number, settings: Settings): string =>
  now - at < dayMs ? secondText(at, settings).slice(0, 5) : roughSpan(now - at);
