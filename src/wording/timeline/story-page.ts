/** The page of `skep why --at`. The command and the terminal UI both show these lines, and escape them. */

import { minuteMs, type Point, type Series } from '../../api/metrics/history-shapes.ts';
import { withTimes } from '../../api/moments.ts';
import type { Difference } from '../../api/status/plan-shapes.ts';
import type { Change, Story } from '../../api/timeline/story-shapes.ts';
import { clipped, formatBytes, plural } from '../../base/core/text.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { eventFacts } from '../../model/event-facts.ts';
import { hidden } from '../../model/shown-command.ts';
import { eventText, personOf } from '../status/event-text.ts';
import { differenceText, fieldText } from '../updates/definition-diff.ts';

export interface PageLine {
  readonly text: string;
  /** `table` lines must not be wrapped. `log` lines are workload output. */
  readonly role?: 'title' | 'bad' | 'table' | 'log';
}

interface Clock {
  /** `03:12:04`, with the date if it differs from the report's. */
  readonly time: (at: number) => string;
  readonly minute: (at: number) => string;
}

/** @param offsetMinutes returns the reader's `Date.getTimezoneOffset` at a given time */
export function storyPage(story: Story, offsetMinutes: (at: number) => number): PageLine[] {
  const local = (at: number): string =>
    new Date(at - offsetMinutes(at) * 60_000).toJSON()?.slice(0, 19).replace('T', ' ') ?? '-';
  const day = local(story.at).slice(0, 11);
  const clock: Clock = { time: (at) => local(at).replace(day, ''), minute: (at) => local(at).slice(11, 16) };
  const said = (text: string): PageLine => ({ text: withTimes(text, clock.time) });
  const { subject, kind, change, usage, host, events, moreEvents, verdict } = story;
  const name = kind === 'lrp' ? subject : `${kind} ${subject}`;
  return [
    { text: `${name} at ${local(story.at)} ${zoneText(offsetMinutes(story.at))}`, role: 'title' },
    ...story.summary.map((text, place): PageLine => {
      const line = indented(said(text));
      return place === 0 && verdict === 'trouble' ? { ...line, role: 'bad' } : line;
    }),
    ...section(
      change?.later.length ? 'Preceding changes' : 'Preceding change',
      change ? changeLines(change, clock, subject) : [],
    ),
    ...logSection(story, clock),
    ...section(`CPU and memory usage of ${usage?.name}`, usage ? usageLines(usage, clock) : []),
    ...(host
      ? section(
          `On host ${host.cellId}, ${clock.minute(host.since)} to ${clock.minute(host.until)}`,
          hostLines(host, clock),
        )
      : []),
    ...section(
      story.incident ? "Skep's actions and subsequent events" : 'Later events',
      eventLines(events, moreEvents, clock, subject),
    ),
    ...section('Missing', story.missing.map(said)),
    ...section(
      'More',
      story.next.map((text) => ({ text })),
    ),
  ];
}

const indented = (line: PageLine): PageLine => ({ ...line, text: `  ${line.text}` });

const section = (title: string, lines: readonly PageLine[]): PageLine[] =>
  lines.length === 0 ? [] : [{ text: '' }, { text: title, role: 'title' }, ...lines.map(indented)];

function zoneText(offsetMinutes: number): string {
  if (offsetMinutes === 0) return 'UTC';
  const span = new Date(Math.abs(offsetMinutes) * 60_000).toISOString().slice(11, 16);
  return `UTC${offsetMinutes < 0 ? '+' : '-'}${span}`;
}

const byText = (actor: string | undefined): string => (actor ? `, by ${personOf(actor)}` : '');

const changedText = (one: Difference): string =>
  one.before === hidden && one.after === hidden ? `${fieldText(one.field)} changed` : differenceText(one);

function changeLines(
  { at, by, text, differences, moreDifferences, later }: Change,
  clock: Clock,
  subject: string,
): PageLine[] {
  return [
    { text: `${clock.time(at)}  ${text}${byText(by)}` },
    ...differences.map((one) => ({ text: `  ${changedText(one)}` })),
    ...(moreDifferences > 0 ? [{ text: `  and ${plural(moreDifferences, 'more difference')}` }] : []),
    ...eventLines(later, 0, clock, subject),
  ];
}

function logSection({ lines }: Story, clock: Clock): PageLine[] {
  const names = new Set(lines.map(({ name }) => name));
  const [only] = names.size === 1 ? names : [];
  return section(
    only === undefined ? 'Last log lines' : `Last log lines from ${only}`,
    lines.map(({ at, name, stream, text }) => {
      const said = stream === 'stdout' || stream === 'stderr' ? `| ${text}` : `(${text})`;
      return { text: `${clock.time(at)} ${only === undefined ? `${name} ` : ''}${said}`, role: 'log' };
    }),
  );
}

const bytes = (count: number | undefined): string => (count === undefined ? '-' : formatBytes(count));
const whole = (count: number | undefined): string => (count === undefined ? '-' : `${Math.round(count)}`);

function usageLines({ points: read }: Series, clock: Clock): PageLine[] {
  const [first = 0, last = -1] = [read[0]?.at, read.at(-1)?.at];
  const points = Array.from({ length: Math.min(60, (last - first) / minuteMs + 1) }, (_, place): Point => {
    const at = first + place * minuteMs;
    return read.find((one) => one.at === at) ?? { at, minutes: 0 };
  });
  const row = (title: string, cell: (point: Point) => string): PageLine => ({
    text: title.padEnd(7) + points.map((point) => cell(point).padStart(7)).join(''),
    role: 'table',
  });
  return [
    row('', ({ at }) => clock.minute(at)),
    row('memory', ({ memoryBytes }) => bytes(memoryBytes)),
    row('limit', ({ memoryLimitBytes }) => bytes(memoryLimitBytes || undefined)),
    row('CPU', ({ cpuPercent }) => (cpuPercent === undefined ? '-' : `${whole(cpuPercent)}%`)),
  ];
}

function peakText({ memoryBytes, memoryLimitBytes, cpuPeakPercent, diskPercent }: Point): string {
  const limit = memoryLimitBytes ? ` of ${bytes(memoryLimitBytes)}` : '';
  return [
    ...(memoryBytes === undefined ? [] : [`peak memory ${bytes(memoryBytes)}${limit}`]),
    ...(cpuPeakPercent === undefined ? [] : [`peak CPU ${whole(cpuPeakPercent)}%`]),
    ...(diskPercent === undefined ? [] : [`disk ${whole(diskPercent)}% full`]),
  ].join(', ');
}

function hostLines(
  { usage, neighbours, events, moreEvents }: NonNullable<Story['host']>,
  clock: Clock,
): PageLine[] {
  const rows = [...(usage ? [{ ...usage, name: 'whole host' }] : []), ...neighbours];
  const width = Math.max(0, ...rows.map(({ name }) => name.length));
  return [
    ...rows.map(({ name, total }) => ({
      text: `${name.padEnd(width)}  ${peakText(total) || 'no data'}`,
    })),
    ...eventLines(events, moreEvents, clock),
  ];
}

function eventLines(events: readonly ClusterEvent[], more: number, clock: Clock, of?: string): PageLine[] {
  return [
    ...events.map((event) => ({
      text: `${clock.time(event.at)}  ${withTimes(eventWords(event, of), clock.time)}`,
    })),
    ...(more > 0 ? [{ text: `and ${plural(more, 'more event')}` }] : []),
  ];
}

/** @param of the page's subject, whose name is omitted from its own changes */
function eventWords(event: ClusterEvent, of: string | undefined): string {
  const { type, subject, actor, cellId, count } = event;
  const text = clipped(eventText(event), 240);
  const { volume } = eventFacts(event);
  const plain: Partial<Record<ClusterEvent['type'], string>> = {
    'alert.sent': `alert to ${subject} ${text}`,
    'instance.running': `${subject} started on ${cellId}`,
    'instance.ready': `${subject} is ready`,
    'instance.unready': `${subject} ${text}`,
    'instance.crashed': `${subject} crashed: ${text}`,
    'instance.suspect': `${count ? `${count} instances of ` : ''}${subject} lost host ${cellId}${volume ? `; its replacement is waiting for volume ${volume}` : ''}`,
    'cell.lost': `${subject} went down: ${text}`,
    'cell.joined': `${subject} connected`,
  };
  const name = type.startsWith('lrp.') && subject === of ? '' : `${subject}: `;
  return plain[type] ?? `${name}${type === 'lrp.changed' ? changeWords(event, text) : text}${byText(actor)}`;
}

/** Rewords an update event, whose stored message uses API field names. */
function changeWords(event: ClusterEvent, text: string): string {
  const { definition, differences = [], moreDifferences = 0 } = eventFacts(event);
  if (differences.length === 0) return text;
  const shown = differences.slice(0, 3).map(changedText);
  const more = differences.length + moreDifferences - shown.length;
  const all = [...shown, ...(more > 0 ? [`and ${more} more`] : [])].join(', ');
  return `${event.cause?.code} to version ${definition}: ${clipped(all, 200)}`;
}
