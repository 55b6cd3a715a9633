/** Formats a schedule's details for pages and panes. */
import type { ScheduleView } from '../../../api/schedules/schedule-routes.ts';
import { describeSchedule } from '../../../wording/descriptions/schedule.ts';
import { summaryLines } from '../description-lines.ts';
import type { TextLine } from '../text-line.ts';

export const scheduleLines = (schedule: ScheduleView): TextLine[] =>
  summaryLines(describeSchedule(schedule), ['When', 'Next']);
