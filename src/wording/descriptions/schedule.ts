/** Describes a schedule: its job, when it runs and what keeps it from running. */

import type { ScheduleView } from '../../api/schedules/schedule-routes.ts';
import { lastBadRun } from '../../model/schedule.ts';
import { jobText, nextText, rulesText, runText, timeIn } from '../schedules/schedule-text.ts';
import { type Description, details, fact, section } from './description.ts';

/** Times are in the schedule's own time zone. */
export function describeSchedule(schedule: ScheduleView): Description {
  const { cron, timeZone, job, obstacle, paused, application, next } = schedule;
  const bad = lastBadRun(schedule);
  const later = next.slice(1).map((at) => timeIn(timeZone, at));
  return section(undefined, [
    bad && { text: runText(timeZone, bad), tone: 'bad' },
    obstacle ? { text: `The job cannot run now: ${obstacle}`, tone: 'warn' } : undefined,
    fact('Job', jobText(job)),
    fact('When', `${cron} (${timeZone})`),
    fact('Next', nextText(schedule)),
    ...details([fact('Then', later.join(', '))]),
    fact('Rules', rulesText(schedule)),
    ...details([
      fact('From', application && `the Compose file for ${application}`),
      fact('Changed', `${timeIn(timeZone, schedule.changedAt)} by ${schedule.changedBy}`),
      fact('Paused', paused && `${timeIn(timeZone, paused.at)} by ${paused.by}`),
    ]),
  ]);
}
