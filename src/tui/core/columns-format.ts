/** Formats the values of tables. The text is not escaped yet; the canvas does that. */

import type { ViewColumn } from '../../api/views/view-columns.ts';
import type { Scalar } from '../../api/views/view-shapes.ts';
import { formatMb, grouped } from '../../base/core/text.ts';
import { roughSpan } from '../../base/core/words.ts';
import { stateName } from '../../model/display-state.ts';
import { summarizeMessage } from '../../wording/status/event-text.ts';
import type { Settings } from './page.ts';

export type ColumnFormat = ViewColumn['format'];

export interface TimeWriting {
  /** Now, by the cluster's clock, in milliseconds since 1970. */
  readonly now: number;
  readonly times: Settings['times'];
}

/** Numeric columns are right-aligned so their digits line up. */
export const isNumeric = (format: ColumnFormat): boolean =>
  format === 'count' || format === 'mb' || format === 'percent' || format === 'age' || format === 'until';

/** The text of one cell of the table: `2/3` when the total is known, '' for a count of zero. */
export function valueText(
  values: Readonly<Record<string, Scalar>>,
  { id, format, of, bar, isMoment }: ViewColumn,
  time: TimeWriting,
): string {
  const value = values[id];
  if (bar === true && typeof value === 'number') return `${Math.round(value)}%`;
  if (isMoment === true && typeof value === 'number' && time.times === 'age')
    return formatMoment(value, time.now);
  if (id === 'image' && typeof value === 'string') return imageName(value);
  if (id === 'message' && typeof value === 'string') return String(values['why'] || summarizeMessage(value));
  const whole = of === undefined ? undefined : values[of];
  if (typeof value === 'number' && typeof whole === 'number')
    // Hide the ratio when completed, so instances do not appear to be missing.
    return whole === 0 || values['state'] === 'completed'
      ? ''
      : `${formatCount(value)}/${formatCount(whole)}`;
  return format === 'count' && value === 0 ? '' : formatValue(value, format, time);
}

/** `shop/web:2.8.1@sha256:…` becomes `web:2.8.1`, because versions differ at the end. */
export const imageName = (image: string): string =>
  image.slice(image.lastIndexOf('/') + 1).replace(/@.*$/, '');

/** Formats a value. Unknown values are shown as a dash to distinguish them from zero or empty. */
export function formatValue(value: Scalar | undefined, format: ColumnFormat, time: TimeWriting): string {
  if (value === null || value === undefined) return '-';
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (typeof value === 'string') return format === 'state' ? stateName(value) : value;
  switch (format) {
    case 'age':
      return time.times === 'age' ? roughSpan(time.now - value) : formatTime(value, time.times);
    case 'until':
      return time.times === 'age' ? roughSpan(value - time.now) : formatTime(value, time.times);
    case 'mb':
      return formatMb(value);
    case 'percent':
      return `${Math.round(value)}`;
    default:
      return formatCount(value);
  }
}

/** Formats a count as `1204`, `12,345` or `1.2M`. Numbers are never truncated, since that would change their value. */
export function formatCount(count: number): string {
  if (Math.abs(count) >= 1_000_000) return `${(count / 1_000_000).toFixed(1)}M`;
  if (!Number.isInteger(count)) return count.toFixed(1);
  return Math.abs(count) < 10_000 ? String(count) : grouped(count);
}

const dayMs = 86_400_000;

/** The time of day by this host's clock, `22:10:36`; for earlier days the age, `6d`. */
function formatMoment(at: number, now: number): string {
  return now - at < dayMs ? formatTime(at, 'local').slice(6) : roughSpan(now - at);
}

/** `22:10` on this host's clock, or in UTC as `22:10Z`. */
export function formatClock(at: number, times: Settings['times']): string {
  const date = new Date(at);
  if (Number.isNaN(date.getTime())) return '-';
  if (times === 'utc') return `${date.toISOString().slice(11, 16)}Z`;
  return [date.getHours(), date.getMinutes()].map((part) => String(part).padStart(2, '0')).join(':');
}

/** `11-21 21:41:25` by this host's clock; in UTC with a Z. */
export function formatTime(at: number, times: Settings['times']): string {
  const date = new Date(at);
  if (Number.isNaN(date.getTime())) return '-';
  if (times === 'utc') return `${date.toISOString().slice(5, 19).replace('T', ' ')}Z`;
  const parts = [date.getMonth() + 1, date.getDate(), date.getHours(), date.getMinutes(), date.getSeconds()];
  const [month, dayOfMonth, hours, minutes, seconds] = parts.map((part) => String(part).padStart(2, '0'));
  return `${month}-${dayOfMonth} ${hours}:${minutes}:${seconds}`;
}

/** The column width for each time format. */
const timeWidth: Readonly<Record<Settings['times'], number>> = { age: 5, local: 14, utc: 15 };

/** Adjusts age columns for the current time format. */
export function columnsFor(columns: readonly ViewColumn[], times: Settings['times']): readonly ViewColumn[] {
  if (times === 'age') return columns;
  const width = timeWidth[times];
  return columns.map((column) =>
    column.format === 'age' ? { ...column, title: 'TIME', width: [width, width] as const } : column,
  );
}
