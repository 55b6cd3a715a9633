/** Parses job and backup schedules. */
import { Cron } from 'croner';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { resolveZone } from './time-zone.ts';

export interface Calendar {
  /** A five-field cron expression, or a phrase such as `daily 02:30`. */
  readonly schedule: string;
  readonly timeZone: string;
}

const days = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday'];

/** Maps aliases from other schedulers to Skep's equivalents. */
const otherWords = new Map([
  ['@midnight', '@daily'],
  ['every 1d', '@daily'],
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
]);

/** Normalizes a schedule to the syntax that is stored. */
export function inUsualWords({ schedule, timeZone }: Calendar): Calendar {
  const [, zone = timeZone, rest = schedule] = /^\s*(?:CRON_)?TZ=(\S+)\s+(.+)$/.exec(schedule) ?? [];
  const text = rest
    .replace(/^\s*@every /i, 'every ')
    .replace(/^[a-z]{3}\b/i, (word) => days.find((day) => day.startsWith(word.toLowerCase())) ?? word);
  return { schedule: otherWords.get(text.trim().toLowerCase()) ?? text, timeZone: zone };
}

/**
 * In Debian's cron, a date must match both day fields if either starts with `*`. In a stored schedule, either field is
 * enough unless the other is a plain `*`. Returns an expression for each interpretation, or undefined if they agree.
 */
export function twoMeanings(schedule: string): { asInCron: string; asStored: string } | undefined {
  const fields = schedule.trim().split(/\s+/);
  const [minute, hour, day = '', month, weekday = ''] = fields;
  const isEither = (form: RegExp): boolean => form.test(day) || form.test(weekday);
  if (fields.length !== 5 || !isEither(/^\*\//) || isEither(/^([*?](,|$)|\+)/)) return undefined;
  if (/^(\*|1-31)(\/1)?$/.test(day) && /^(\*|0-[67]|1-7)(\/1)?$/.test(weekday)) return undefined;
  return {
    asInCron: `${minute} ${hour} ${day} ${month} +${weekday}`,
    asStored: `${minute} ${hour} ${day.replace('*', '1-31')} ${month} ${weekday.replace('*', '0-7')}`,
  };
}

/** New schedules use Debian cron semantics. A stored schedule keeps its meaning, even if a file specifies it again. */
export function calendarToStore(given: Calendar, stored: Calendar | undefined): Calendar {
  const { schedule, timeZone } = inUsualWords(given);
  if (schedule === stored?.schedule) return { schedule, timeZone };
  return { schedule: twoMeanings(schedule)?.asInCron ?? schedule, timeZone };
}

/** Converts phrases to cron expressions. Anything else is passed on for the library to validate. */
function patternOf(schedule: string): string {
  const text = schedule.trim().toLowerCase();
  if (text === '@daily') return '0 0 * * *';
  if (text === '@weekly') return '0 0 * * 0';
  if (text === '@monthly') return '0 0 1 * *';
  if (text === 'hourly' || text === '@hourly') return '0 * * * *';
  const [, count, unit] = /^every (\d+) ?(m|h)$/.exec(text) ?? [];
  if (unit === 'm' && 60 % Number(count) === 0) return `*/${count} * * * *`;
  if (unit === 'h' && 24 % Number(count) === 0) return `0 */${count} * * *`;
  const [, day = '', hour = '3', minute = '0'] = /^([a-z]+)(?: (\d\d?):(\d\d))?$/.exec(text) ?? [];
  const time = `${Number(minute)} ${Number(hour)}`;
  if (day === 'daily') return `${time} * * *`;
  if (day === 'monthly') return `${time} 1 * *`;
  return day === 'weekly' || days.includes(day) ? `${time} * * ${Math.max(0, days.indexOf(day))}` : text;
}

/**
 * Returns the next run time, or undefined for `never`. Throws `InvalidRequest` for an invalid schedule or time zone.
 */
export function nextRun({ schedule, timeZone }: Calendar, after: number): number | undefined {
  resolveZone(timeZone);
  if (schedule === 'never') return undefined;
  const pattern = patternOf(schedule);
  let why = /^[\d*]\S*(\s+\S+){5}$/.test(pattern)
    ? ': expected five cron fields, but got six. If the first field is seconds, remove it'
    : '';
  try {
    // Require five fields, because the library also accepts seconds and dates.
    if (/^[^\s:]+(\s+[^\s:]+){4}$/.test(pattern)) {
      // As in cron, `30 2,14 * * *` runs only once if a DST change repeats 02:30.
      const next = new Cron(pattern, { timezone: timeZone, fixedTimeRule: 'no-wildcard' }).nextRun(
        new Date(after),
      );
      if (next !== null) return next.getTime();
      why = ': that date never occurs';
    }
  } catch (error) {
    why = `: ${messageOf(error).replace(/^CronPattern: /, '')}`;
  }
  throw new SkepError('InvalidRequest', `invalid schedule ${JSON.stringify(schedule)}${why}`, {
    field: 'schedule',
    hint: 'for example hourly, "daily 02:30", "sunday 04:00", "every 6h" (must divide evenly into 24h) or "30 2 * * 1-5"',
  });
}

/**
 * Returns the last run in (`after`, `until`]. Searches backwards in doubling steps, so even a gap of years is cheap.
 */
export function lastRun(calendar: Calendar, after: number, until: number): number | undefined {
  for (let spanMs = 60_000; ; spanMs *= 2) {
    const from = Math.max(after, until - spanMs);
    let last: number | undefined;
    for (let at = nextRun(calendar, from); at !== undefined && at <= until; at = nextRun(calendar, at))
      last = at;
    if (last !== undefined || from === after) return last;
  }
}
