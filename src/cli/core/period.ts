/** Reads the times that people type for `--since`, `--until` and `--at`. */
import { SkepError } from '../../base/core/errors.ts';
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
const timeOfDay = /^([01]?\d|2[0-3]):[0-5]\d(:[0-5]\d(\.\d{1,3})?)?$/;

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
    since === undefined ? undefined : timesAround(flags.until, since, clock).find((at) => at >= since);
  const until = next ?? parseTime('--until', flags.until, clock);
  if (since !== undefined && until < since) throw wrongValue('--until', flags.until, 'later than --since');
  return { since, until };
}

/**
 * `15m` ago, the last `03:12`, an ISO date or time, or seconds since 1970, as milliseconds since 1970. A date or time
 * without a zone is local.
 */
export function parseTime(what: string, text: string, clock: LocalClock): number {
  if (text === 'now') return clock.now;
  const last = timesAround(text, clock.now, clock).findLast((at) => at <= clock.now);
  if (last !== undefined) return last;
  if (/^\d{9,11}(\.\d+)?$/.test(text)) return Math.round(Number(text) * 1_000);
  if (/^\d{4}-\d\d-\d\d/.test(text)) {
    const at = parseDate(text, clock);
    if (!Number.isNaN(at)) return at;
  }
  try {
    return clock.now - parseDurationMs(what, text);
  } catch (cause) {
    const expected =
      'a time such as 15m, 03:12, 2026-11-21, 2026-11-21T18:00 (local), 2026-11-21T18:00Z or 1795300000';
    throw new SkepError('InvalidRequest', wrongValue(what, text, expected).message, { field: what, cause });
  }
}

/** A time of day on the local day of `at`, and on the days before and after. Empty for other text. */
function timesAround(text: string, at: number, clock: LocalClock): number[] {
  if (!timeOfDay.test(text)) return [];
  const local = at - clock.offsetMinutes(at) * 60_000;
  return [-dayMs, 0, dayMs].flatMap((shift) => {
    const day = new Date(local + shift).toJSON()?.slice(0, 10);
    return day === undefined ? [] : parseDate(`${day}T${text.replace(/^\d:/, '0$&')}`, clock);
  });
}

function parseDate(text: string, { offsetMinutes }: LocalClock): number {
  // Otherwise the 30th of February would be the 2nd of March.
  const day = Date.parse(`${text.slice(0, 10)}T00:00Z`);
  if (Number.isNaN(day) || !new Date(day).toISOString().startsWith(text.slice(0, 10))) return Number.NaN;
  if (/(?:Z|UTC|GMT|[+-]\d\d:?\d\d)$/i.test(text)) return Date.parse(text);
  const asUtc = Date.parse(text.length === 10 ? `${text}T00:00Z` : `${text}Z`);
  if (Number.isNaN(asUtc)) return asUtc;
  // Uses the offset of that time, which is not today's if summer time began or ended between.
  const near = asUtc + offsetMinutes(asUtc) * 60_000;
  return asUtc + offsetMinutes(near) * 60_000;
}
