import { expect, test } from 'vitest';
import { calendarToStore, nextRun, twoMeanings } from './calendar.ts';

const dayMs = 86_400_000;
const start = Date.parse('2027-01-01T00:00Z');
const stored = (schedule: string) => calendarToStore({ schedule, timeZone: 'UTC' }, undefined);

function runs(schedule: string, timeZone = 'UTC', after = start): number[] {
  let at = after;
  return Array.from({ length: 4 }, () => {
    at = nextRun({ schedule, timeZone }, at) ?? 0;
    return at;
  });
}

type Fields = Readonly<Record<string, (day: number) => boolean>>;
const ofMonth: Fields = {
  '*': () => true,
  '*/1': () => true,
  '*/2': (day) => day % 2 === 1,
  '1-7': (day) => day <= 7,
};
const ofWeek: Fields = {
  '*': () => true,
  '*/1': () => true,
  '*/2': (day) => day % 2 === 0,
  '*/7': (day) => day === 0,
  '6-7': (day) => day === 6 || day === 0,
  mon: (day) => day === 1,
};

test.each(Object.entries(ofMonth))(
  'combines day of month %s with each weekday field as crontab(5) does',
  (day, hasDay) => {
    for (const [weekday, hasWeekday] of Object.entries(ofWeek)) {
      const text = `0 3 ${day} * ${weekday}`;
      const needed = day.startsWith('*') || weekday.startsWith('*') ? 2 : 1;
      const wanted = Array.from({ length: 120 }, (_, at) => new Date(start + at * dayMs + dayMs / 8))
        .filter((date) => Number(hasDay(date.getUTCDate())) + Number(hasWeekday(date.getUTCDay())) >= needed)
        .map(Number);
      expect(runs(stored(text).schedule), text).toEqual(wanted.slice(0, 4));
      expect(runs(stored(twoMeanings(text)?.asStored ?? text).schedule), text).toEqual(runs(text));
    }
  },
);

test.each([
  ['@yearly', '0 0 1 1 *'],
  ['@midnight', '@daily'],
  ['every 1d', '@daily'],
  ['@every 5m', 'every 5m'],
  ['Sun 04:00', 'sunday 04:00'],
  ['monthly', 'monthly'],
  ['0 3 */2 * *', '0 3 */2 * *'],
  ['0 3 */1 * */1', '0 3 */1 * */1'],
])('%s is stored as %s', (given, schedule) => expect(stored(given).schedule).toBe(schedule));

test('CRON_TZ sets the time zone', () => {
  expect(stored('CRON_TZ=Asia/Tokyo 0 3 * * *')).toEqual({ schedule: '0 3 * * *', timeZone: 'Asia/Tokyo' });
});

test('reports a sixth cron field', () => expect(() => runs('0 0 4 * * *')).toThrow('but got six'));

test('a list of hours runs once during the repeated daylight saving hour', () => {
  const times = runs('30 2,14 * * *', 'Europe/Berlin', Date.parse('2027-10-30T20:00Z'));
  expect(times.slice(0, 2)).toEqual([Date.parse('2027-10-31T00:30Z'), Date.parse('2027-10-31T13:30Z')]);
});
