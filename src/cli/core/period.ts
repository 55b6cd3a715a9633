/** Reads the times that people type for `--since`, `--until` and `--at`. */

import { SkepError } from '../../base/core/errors.ts';
import { withShortUnits } from '../../base/core/words.ts';
import { parseDurationMs, wrongValue } from './quantity.ts';

/** The local time of the operator. */
export interface LocalClock {
  readonly now: number;
  /** `Date.getTimezoneOffset` at a time. */
  offsetMinutes(at: number): number;
}

export interface Period {
  readonly since: number | undefined;
  readonly until: number | undefined;
}

const dayMs = 86_400_000;
/** `Z`, `UTC`, `+02`, `-05:30`, `UTC+2`, and Go's `+0000 UTC`. Other names of zones have several meanings. */
const zoneAtEnd = /\s*(?:Z|UTC|GMT|(?:UTC|GMT)?([+-])(0?\d|1[0-4])(?::?([0-5]\d))?(?: [A-Z]{3,5})?)$/i;
const timeOfDay = /^(\d\d?):([0-5]\d)(?::([0-5]\d(?:\.\d{1,3})?)(?:(?<=\.\d{3})\d+)?)?$/;

/**
 * `--since` and `--until`. A time of day in `--until` is the first one after `--since`, so `23:00` to `01:00` is two
 * hours at any time of the day.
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
 * `15m` ago, the last `03:12`, `yesterday`, an ISO date or time, or seconds since 1970, as milliseconds since 1970. A date or time
 * without a zone is local.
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

/** The date so many days after `at`. Empty when no calendar has it. */
const dayAt = (at: number, days: number, { offsetMinutes }: LocalClock): string =>
  new Date(at - offsetMinutes(at) * 60_000 + days * dayMs).toJSON()?.slice(0, 10) ?? '';

/** A time of day on the days around `at`. Another zone may be a whole day apart. Empty for other text. */
function timesAround(text: string, at: number, clock: LocalClock): number[] {
  if (!/^([01]?\d|2[0-3]):/.test(text)) return [];
  return [-2, -1, 0, 1, 2]
    .map((days) => parseDate(`${dayAt(at, days, clock)}T${text}`, clock))
    .filter((time) => !Number.isNaN(time));
}

/** NaN unless it understands the whole text. `Date.parse` would skip a zone that it does not know. */
function parseDate(text: string, { offsetMinutes }: LocalClock): number {
  const [, date = '', rest = ''] = /^(\d{4}-\d\d-\d\d)(.*)$/.exec(text) ?? [];
  const day = Date.parse(`${date}T00:00Z`);
  // Otherwise the 30th of February would be the 2nd of March.
  if (Number.isNaN(day) || !new Date(day).toISOString().startsWith(date)) return Number.NaN;
  const [zone, sign, hoursAhead = 0, minutesAhead = 0] = zoneAtEnd.exec(rest) ?? [];
  const time = rest.replace(zoneAtEnd, '') || (sign === undefined ? '0:00' : '');
  const [, hour, minute, second = 0] = timeOfDay.exec(time.replace(/^(T| +)/i, '')) ?? [];
  const ms = (Number(hour) * 60 + Number(minute)) * 60_000 + Math.round(Number(second) * 1_000);
  if (Number.isNaN(ms) || ms > dayMs) return Number.NaN;
  const asUtc = day + ms;
  if (zone !== undefined)
    return asUtc + (sign === '-' ? 1 : -1) * (Number(hoursAhead) * 60 + Number(minutesAhead)) * 60_000;
  // Uses the offset of that time, which is not today's if summer time began or ended between.
  const near = asUtc + offsetMinutes(asUtc) * 60_000;
  return asUtc + offsetMinutes(near) * 60_000;
}
