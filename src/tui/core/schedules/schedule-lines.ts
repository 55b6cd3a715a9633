/** Formats a schedule's details for pages and panes. */
import type { ScheduleView } from '../../../api/schedules/schedule-routes.ts';
import { jobText, nextText, rulesText, runText } from '../../../api/schedules/schedule-text.ts';
import { lastBadRun } from '../../../model/schedule.ts';
import type { TextLine } from '../text-line.ts';

export function scheduleLines(schedule: ScheduleView): TextLine[] {
  const { cron, timeZone, job, obstacle } = schedule;
  const bad = lastBadRun(schedule);
  return [
    ...(bad ? [{ text: runText(timeZone, bad), role: 'bad' as const }] : []),
    ...(obstacle ? [{ text: `The job cannot run now: ${obstacle}`, role: 'warn' as const }] : []),
    { text: `Job: ${jobText(job)}` },
    { text: `When: ${cron} (${timeZone})   Next: ${nextText(schedule)}` },
    { text: `Rules: ${rulesText(schedule)}` },
  ];
}
