/** Text page helpers for reading responses and formatting headings, small tables and `skep why` output. */

import type { RouteName, RouteOutput } from '../../api/endpoints.ts';
import { withTimes } from '../../api/moments.ts';
import { type ScoreRow, scoreColumns, scoreSentences } from '../../api/status/placement-scores.ts';
import { helpLines, shortfallColumns } from '../../api/status/shortfall.ts';
import type { Why } from '../../api/status/why-shapes.ts';
import { formatMb, grouped } from '../../base/core/text.ts';
import { roughSpan } from '../../base/core/words.ts';
import type { Refusal } from '../../model/actual-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import { type WhyGroup, whyGroups } from '../../wording/status/why-groups.ts';
import { formatTime } from './columns-format.ts';
import type { ListedEvent } from './event-lines.ts';
import { eventLines, joinedEvents } from './event-lines.ts';
import type { Facts } from './facts.ts';
import type { PageContext } from './page.ts';
import { fit, widthOf } from './screen/text.ts';
import type { Role } from './screen/theme.ts';
import type { TextLine } from './text-line.ts';

/** Returns the latest response to the poll with this ID, or undefined before the first. */
export function answerOf<N extends RouteName>(
  { answers }: Facts,
  id: string,
  _route: N,
): RouteOutput<N> | undefined {
  return answers[id] as RouteOutput<N> | undefined;
}

/** All events that an `events` want has received, the oldest first. */
export const eventsOf = ({ answers }: Facts): readonly ListedEvent[] =>
  (answers['events'] ?? []) as readonly ListedEvent[];

/** Lists feed errors, so that stale data is not mistaken for current data. */
export function problemLines({ problems }: Facts): readonly TextLine[] {
  return [...new Set(Object.values(problems))]
    .filter((problem) => problem !== '')
    .map((text) => ({ text, role: 'bad' as const }));
}

/** Formats a time as both relative and absolute: `3m12s ago (11-21 21:41:25)`. */
export function timeText(at: Millis, { now, settings }: PageContext): string {
  const clock = formatTime(at, settings.times);
  return `${roughSpan(now - at)} ago (${clock})`;
}

/** Converts the timestamps in a server message to the display time zone: `retrying at 22:10:36`. */
export const withLocalTimes = (sentence: string, { now, settings }: PageContext): string =>
  withTimes(sentence, (at) => {
    const time = formatTime(at, settings.times);
    return Math.abs(now - at) < dayMs ? time.slice(6) : time;
  });
const dayMs = 86_400_000;

export const heading = (text: string): TextLine => ({ text, role: 'title' });
export const gap: TextLine = { text: '' };

/** Returns a key-value line, or undefined if the text is empty. `present` filters those out. */
export const fact = (key: string, text: string | undefined, role: Role = 'text'): TextLine | undefined =>
  text ? { key, text, role } : undefined;

export const present = (lines: readonly (TextLine | undefined)[]): readonly TextLine[] =>
  lines.filter((line) => line !== undefined);

interface TextColumn<T> {
  readonly title: string;
  readonly align?: 'right' | undefined;
  /** Leaves empty values blank. By default they are shown as a dash, meaning unknown. */
  readonly isBlank?: boolean | undefined;
  cell(row: T): string;
}

/** Only the last column may be wider than this. Longer texts are cut and end in an ellipsis. */
const cellMax = 40;
const lastMax = 400;

export function tableLines<T>(
  columns: readonly TextColumn<T>[],
  rows: readonly T[],
  roleOf: (row: T) => Role = () => 'text',
): readonly TextLine[] {
  const cells = rows.map((row) =>
    columns.map((column) => column.cell(row) || (column.isBlank === true ? '' : '-')),
  );
  const widths = columns.map(({ title }, at) =>
    cells.reduce(
      (widest, line) =>
        Math.max(widest, Math.min(at === columns.length - 1 ? lastMax : cellMax, widthOf(line[at] ?? ''))),
      widthOf(title),
    ),
  );
  const joined = (line: readonly string[]): string =>
    line
      .map((cell, at) => fit(cell, widths[at] ?? 0, columns[at]?.align === 'right' ? 'end' : 'start'))
      .join('  ')
      .trimEnd();
  const titles = columns.map(({ title }) => title);
  return [
    { text: joined(titles), role: 'header', table: true },
    ...cells.map((line, at): TextLine => {
      const row = rows[at];
      return { text: joined(line), role: row === undefined ? 'text' : roleOf(row), table: true };
    }),
  ];
}

const eventsShown = 20;

export function whyLines(why: Why, context: PageContext): readonly TextLine[] {
  const events = eventLines(joinedEvents(why.events).slice(-eventsShown), context, why.subject);
  const groups = whyGroups(why.instances);
  const { shortfall, head, summary } = why;
  // Summaries of multiple instances, or of an unschedulable one, go below the headline.
  const isBelow = head !== undefined && (shortfall !== undefined || (groups[0]?.count ?? 0) > 1);
  const shown = groups.filter(({ first }) => shortfall === undefined || !isRefused(first));
  const said: readonly TextLine[] = [
    ...(why.outage === undefined ? [] : [{ text: why.outage, role: 'strong' } as const]),
    ...(isBelow && head === '' ? [] : [{ text: isBelow ? head : summary, role: 'strong' } as const]),
    ...shortfallLines(why, context),
    ...shown.flatMap((each) => instanceLines(each, why)),
    ...(shortfall === undefined ? taskLines(why) : []),
  ];
  return [
    ...said.map((line) => ({ ...line, text: withLocalTimes(line.text, context) })),
    ...scoreLines(why),
    ...(events.length === 0 ? [] : [gap, heading('Events'), ...events]),
  ];
}

const isRefused = ({ actual }: Why['instances'][number]): boolean =>
  actual.state === 'UNCLAIMED' && actual.placementError !== undefined;

/** Lists why each cell does not fit, followed by the smallest possible fixes. */
function shortfallLines({ shortfall, instances, task }: Why, { now }: PageContext): readonly TextLine[] {
  if (shortfall === undefined) return [];
  const { name, memoryMb, cells, more } = shortfall;
  const since = instances.find(isRefused)?.actual.since ?? task?.task.createdAt ?? now;
  const isShort = cells.every(({ missingMemoryMb }) => missingMemoryMb !== 0);
  const needs = `It needs ${formatMb(memoryMb)} of memory${isShort ? ', and no host has that much free capacity' : ''}.`;
  const helps = helpLines(shortfall);
  const width = Math.max(...helps.map(([change]) => widthOf(change)));
  return [
    { text: `${name} has been unschedulable for ${roughSpan(now - since)}. ${needs}` },
    gap,
    ...tableLines(shortfallColumns(now), cells),
    ...(more === 0 ? [] : [{ text: `${grouped(more)} more` }]),
    gap,
    heading('POSSIBLE FIXES'),
    ...helps.map(([change, effect]) => ({ text: `${fit(change, width)}  ${effect}` })),
  ];
}

/** Omits anything the headline already covers. */
function instanceLines({ name, first, count }: WhyGroup, { head, instances }: Why): readonly TextLine[] {
  const { actual, summary, hint } = first;
  const bad = actual.state === 'CRASHED' || actual.placementError !== undefined;
  const isSaid = count === 1 && head !== undefined && first === instances[0];
  const lines: TextLine[] = isSaid ? [] : [gap, { text: `${name} ${summary}`, role: bad ? 'bad' : 'text' }];
  if (hint !== undefined) lines.push({ text: `  ${hint}`, role: 'hint' });
  return actual.placementError === undefined ? lines : [...lines, ...refusalLines(actual.placementError)];
}

/** Lists how many cells each rule excluded. The headline names the closest match. */
function refusalLines({ counts, cells }: Refusal): readonly TextLine[] {
  const all = Object.entries(counts).sort(([, a], [, b]) => b - a);
  const width = String(cells).length;
  return all.map(([filter, count]) => ({
    text: `  ${String(count).padStart(width)} of ${cells} hosts: ${filter}`,
  }));
}

function taskLines({ task, summary }: Why): readonly TextLine[] {
  if (task === undefined) return [];
  const lines: TextLine[] =
    task.summary === summary ? [] : [gap, { text: `The task with the same name ${task.summary}` }];
  if (task.hint !== undefined) lines.push({ text: `  ${task.hint}`, role: 'hint' });
  return [
    ...lines,
    ...(task.task.placementError === undefined ? [] : refusalLines(task.task.placementError)),
  ];
}

/** Lists the eligible cells, best first. Empty if the instance is not placed. */
export function scoreLines({ standing }: Pick<Why, 'standing'>): readonly TextLine[] {
  if (standing === undefined) return [];
  const { ranking } = standing;
  const table = tableLines<ScoreRow>(scoreColumns(ranking), ranking, ({ isHere }) =>
    isHere ? 'strong' : 'text',
  );
  return [
    gap,
    heading('Why this host was chosen'),
    ...scoreSentences(standing).map((text) => ({ text })),
    ...table.map((line) => ({ ...line, text: `  ${line.text}` })),
  ];
}
