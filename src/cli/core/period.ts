/** Parses the values of `--since`, `--until` and `--at`. */

import { SkepError } from '../../base/core/errors.ts';
import { withShortUnits } from '../../base/core/words.ts';
import { parseDurationMs, wrongValue } from './quantity.ts';

/** The local time of the operator. */
export interface LocalClock {
  readonly now: number;
  /** Returns `Date.getTimezoneOffset` for the given time. */
  offsetMinutes(at: number): number;
}

export interface Period {
  readonly since: number | undefined;
  readonly until: number | undefined;
}

const dayMs = 86_400_000;
/** Matches `Z`, `UTC`, `+02`, `-05:30`, `UTC+2` and Go's `+0000 UTC`. Other time zone names are ambiguous. */
const zoneAtEnd = /\s*(?:Z|UTC|GMT|(?:UTC|GMT)?([+-])(0?\d|1[0-4])(?::?([0-5]\d))?(?: [A-Z]{3,5})?)$/i;
const timeOfDay = /^(\d\d?):([0-5]\d)(?::([0-5]\d(?:\.\d{1,3})?)(?:(?<=\.\d{3})\d+)?)?$/;

/**
 * Parses `--since` and `--until`. A time of day in `--until` means its first occurrence after `--since`, so `23:00` to
 * `01:00` always spans two hours.
 */
export function parsePeriod(
  flags: { readonly since?: string | undefined; readonly until?: string | undefined },
  clock: LocalClock,
): Period {
  const since = flags.since === undefined ? undefined : parseTime('--since', flags.since, clock);
  if (flags.until === undefined) return { since, until: undefined };
  const next =
    since === undefined
      ? undefined
      : timesAround(normalized(flags.until), since, clock).find((at) => at >= since);
  const until = next ?? parseTime('--until', flags.until, clock);
  if (since !== undefined && until < since) throw wrongValue('--until', flags.until, 'later than --since');
  return { since, until };
}

/**
 * Parses `15m` (ago), `03:12` (the most recent), `yesterday`, an ISO date or time, or Unix seconds into Unix
 * milliseconds. Values without a time zone are local.
 */
export function parseTime(what: string, typed: string, clock: LocalClock): number {
  const text = normalized(typed);
  if (text === 'now') return clock.now;
  const last = timesAround(text, clock.now, clock).findLast((at) => at <= clock.now);
  if (last !== undefined) return last;
  if (/^\d{9,11}(\.\d+)?$/.test(text)) return Math.round(Number(text) * 1_000);
  const at = parseDate(
    text.replace(/^(today|yesterday)\b/, (word) => dayAt(clock.now, word === 'today' ? 0 : -1, clock)),
    clock,
  );
  if (!Number.isNaN(at)) return at;
  try {
    return clock.now - parseDurationMs(what, withShortUnits(text.replace(/ ago$/, '')));
  } catch (cause) {
    const expected =
      'a time such as 15m, 03:12, 2026-11-21, 2026-11-21T18:00 (local), 2026-11-21T18:00Z or 1795300000';
    throw new SkepError('InvalidRequest', wrongValue(what, typed, expected).message, { field: what, cause });
  }
}

/** Rewrites capitalised words, a 12-hour time and systemd's weekday. A weekday that contradicts its date stays. */
const normalized = (text: string): string =>
  text
    .trim()
    .replace(/\b(now|today|yesterday|ago)\b/gi, (word) => word.toLowerCase())
    .replace(/^([a-z]{3}),? (\d{4}-\d\d-\d\d)/i, (all, weekday: string, date: string) =>
      new Date(date).toUTCString().toLowerCase().startsWith(weekday.toLowerCase()) ? date : all,
    )
    .replace(
      /(?<=^| )(0?[1-9]|1[0-2])((?::\d\d){0,2}) ?([ap])m\b/i,
      (_, hour: string, rest: string, half: string) =>
        `${(Number(hour) % 12) + (half.toLowerCase() === 'p' ? 12 : 0)}${rest || ':00'}`,
    );

/** Returns the local date `days` days after `at`, or '' if it is out of range. */
const dayAt = (at: number, days: number, { offsetMinutes }: LocalClock): string =>
  new Date(at - offsetMinutes(at) * 60_000 + days * dayMs).toJSON()?.slice(0, 10) ?? '';

/**
 * Returns the occurrences of a time of day within two days of `at`, since time zones can differ by a whole day. Empty
 * if `text` is not a time of day.
 */
function timesAround(text: string, at: number, clock: LocalClock): number[] {
  if (!/^([01]?\d|2[0-3]):/.test(text)) return [];
  return [-2, -1, 0, 1, 2]
    .map((days) => parseDate(`${dayAt(at, days, clock)}T${text}`, clock))
    .filter((time) => !Number.isNaN(time));
}

/** Returns NaN unless the whole text is valid. `Date.parse` would ignore an unknown time zone. */
function parseDate(text: string, { offsetMinutes }: LocalClock): number {
  const [, date = '', rest = ''] = /^(\d{4}-\d\d-\d\d)(.*)$/.exec(text) ?? [];
  const day = Date.parse(`${date}T00:00Z`);
  // Prevents February 30 from rolling over to March 2.
  if (Number.isNaN(day) || !new Date(day).toISOString().startsWith(date)) return Number.NaN;
  const [zone, sign, hoursAhead = 0, minutesAhead = 0] = zoneAtEnd.exec(rest) ?? [];
  const time = rest.replace(zoneAtEnd, '') || (sign === undefined ? '0:00' : '');
  const [, hour, minute, second = 0] = timeOfDay.exec(time.replace(/^(T| +)/i, '')) ?? [];
  const ms = (Number(hour) * 60 + Number(minute)) * 60_000 + Math.round(Number(second) * 1_000);
  if (Number.isNaN(ms) || ms > dayMs) return Number.NaN;
  const asUtc = day + ms;
  if (zone !== undefined)
    return asUtc + (sign === '-' ? 1 : -1) * (Number(hoursAhead) * 60 + Number(minutesAhead)) * 60_000;
  // Use the offset at that time, which may differ from today's because of daylight saving time.
  const near = asUtc + offsetMinutes(asUtc) * 60_000;
  return asUtc + offsetMinutes(near) * 60_000;
}
