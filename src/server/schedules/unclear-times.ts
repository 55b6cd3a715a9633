/**
 * Finds ambiguous cron expressions and time zones stored for jobs, backups and drills. They keep their meaning until
 * the user chooses one.
 */

import { type Calendar, twoMeanings } from '../../api/schedules/calendar.ts';
import { isUnclearZone, resolveZone } from '../../api/schedules/time-zone.ts';
import { type FoundProblem, problem, type Sentence } from '../../api/status/problem.ts';
import { advice, type Way } from '../../base/core/advice.ts';
import { shellWord } from '../../base/core/text.ts';
import type { Schedule } from '../../model/schedule.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { calendarOf } from './slots.ts';

/** Builds the commands that set the schedule or the time zone. */
type Setters = Readonly<Record<keyof Calendar, (text: string, value: string) => Way>>;

function choiceOf({ schedule, timeZone }: Calendar, set: Setters): Sentence | undefined {
  const meanings = twoMeanings(schedule);
  if (meanings !== undefined)
    return {
      text: `"${schedule}" runs on more days than it would in cron, which would require both the day of the month and the day of the week to match`,
      ...advice(
        set.schedule('to keep running on the same days', meanings.asStored),
        set.schedule('to match cron', meanings.asInCron),
      ),
    };
  if (!isUnclearZone(timeZone)) return undefined;
  const name = resolveZone(timeZone);
  return {
    text: `time zone ${timeZone} is interpreted as ${name}`,
    ...advice(set.timeZone('specify the time zone explicitly', name)),
  };
}

export function unclearTimesOf(schedule: Schedule): Sentence | undefined {
  const { name, application } = schedule;
  const set =
    (flag: string, key: string) =>
    (text: string, value: string): Way =>
      application === undefined
        ? { text, command: ['schedule', 'set', name, flag, value] }
        : { text: `${text}: set "${key}: ${shellWord(value)}" in the Compose file` };
  return choiceOf(calendarOf(schedule), {
    schedule: set('--schedule', 'cron'),
    timeZone: set('--time-zone', 'timeZone'),
  });
}

export function unclearBackupTimes(volume: Volume): FoundProblem[] {
  return (['backup', 'drill'] as const).flatMap((job) => {
    const calendar = volume[job];
    if (calendar === undefined) return [];
    const name = volumeText(volume);
    const command = ['volume', job === 'drill' ? job : 'backup-config', name, '--schedule'];
    const choice = choiceOf(calendar, {
      schedule: (text, times) => ({ text, command: [...command, times] }),
      timeZone: (text, zone) => ({ text, command: [...command, calendar.schedule, '--time-zone', zone] }),
    });
    if (choice === undefined) return [];
    return problem('volume.times', {
      subject: `${name}:${job}`,
      short: `${job}s of ${name} have an ambiguous schedule`,
      text: `${job}s of volume ${name}: ${choice.text}`,
      hint: choice.hint,
      ways: choice.ways,
    });
  });
}
