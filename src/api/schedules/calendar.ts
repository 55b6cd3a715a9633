/** Reads the times of jobs and of backups. */
import { Cron } from 'croner';
import { messageOf, SkepError } from '../../base/core/errors.ts';

export interface Calendar {
  /** Five fields of cron, or words such as `daily 02:30`. */
  readonly schedule: string;
  readonly timeZone: string;
}

const days = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday'];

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
  try {
    new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions();
  } catch {
    const message = `${JSON.stringify(timeZone)} is no time zone`;
    throw new SkepError('InvalidRequest', message, {
      field: 'timeZone',
      hint: 'for example UTC or Europe/Berlin',
    });
  }
  if (schedule === 'never') return undefined;
  const pattern = patternOf(schedule);
  let why = '';
  try {
    // The library would also take seconds, and a date.
    if (/^[^\s:]+(\s+[^\s:]+){4}$/.test(pattern)) {
      const next = new Cron(pattern, { timezone: timeZone }).nextRun(new Date(after));
      if (next !== null) return next.getTime();
      why = ': its day never comes';
    }
  } catch (error) {
    why = `: ${messageOf(error).replace(/^CronPattern: /, '')}`;
  }
  throw new SkepError('InvalidRequest', `${JSON.stringify(schedule)} is no schedule${why}`, {
    field: 'schedule',
    hint: 'for example hourly, "daily 02:30", "sunday 04:00", "every 6h" (it must divide the day) or "30 2 * * 1-5"',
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
