/** Reads the times of jobs and of backups. */
import { Cron } from 'croner';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { resolveZone } from './time-zone.ts';

export interface Calendar {
  /** Five fields of cron, or words such as `daily 02:30`. */
  readonly schedule: string;
  readonly timeZone: string;
}

const days = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday'];

/** Other programs' words, and ours for the same times. */
const otherWords = new Map([
  ['@midnight', '@daily'],
  ['every 1d', '@daily'],
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
]);

/** The same times in words that every release reads, so that an older leader runs them too. */
export function inUsualWords({ schedule, timeZone }: Calendar): Calendar {
  const [, zone = timeZone, rest = schedule] = /^\s*(?:CRON_)?TZ=(\S+)\s+(.+)$/.exec(schedule) ?? [];
  const text = rest
    .replace(/^\s*@every /i, 'every ')
    .replace(/^[a-z]{3}\b/i, (word) => days.find((day) => day.startsWith(word.toLowerCase())) ?? word);
  return { schedule: otherWords.get(text.trim().toLowerCase()) ?? text, timeZone: zone };
}

/**
 * In Debian's cron a day must fit both day fields when one begins with a star. In a stored text, one field is enough
 * unless the other is a plain star. Returns a text for each meaning, or undefined when they are the same.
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

/** New times get the meaning of Debian's cron. The stored text keeps its own, also when a file repeats it. */
export function calendarToStore(given: Calendar, stored: Calendar | undefined): Calendar {
  const { schedule, timeZone } = inUsualWords(given);
  if (schedule === stored?.schedule) return { schedule, timeZone };
  return { schedule: twoMeanings(schedule)?.asInCron ?? schedule, timeZone };
}

/** Words become cron. Anything else is left for the library to judge. */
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

/** Undefined for `never`. Throws `InvalidRequest`. */
export function nextRun({ schedule, timeZone }: Calendar, after: number): number | undefined {
  resolveZone(timeZone);
  if (schedule === 'never') return undefined;
  const pattern = patternOf(schedule);
  let why = /^[\d*]\S*(\s+\S+){5}$/.test(pattern)
    ? ': expected five cron fields, but got six. If the first field is seconds, remove it'
    : '';
  try {
    // The library would also take seconds, and a date.
    if (/^[^\s:]+(\s+[^\s:]+){4}$/.test(pattern)) {
      // As in cron, `30 2,14 * * *` runs once when 02:30 comes twice.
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

/** The last time in (`after`, `until`]. It looks back in growing steps, so a gap of years costs little. */
export function lastRun(calendar: Calendar, after: number, until: number): number | undefined {
  for (let spanMs = 60_000; ; spanMs *= 2) {
    const from = Math.max(after, until - spanMs);
    let last: number | undefined;
    for (let at = nextRun(calendar, from); at !== undefined && at <= until; at = nextRun(calendar, at))
      last = at;
    if (last !== undefined || from === after) return last;
  }
}
