/** Sentences about schedules that the servers, the commands and the terminal UI share. */

import type { RunView, ScheduleView } from '../../api/schedules/schedule-routes.ts';
import { shellWord } from '../../base/core/text.ts';
import { exactSpan } from '../../base/core/words.ts';
import { argsOf, type Job, lastBadRun, type Run, type ScheduleSpec } from '../../model/schedule.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { isOpenTask, type Task } from '../../model/task.ts';

const formats = new Map<string, Intl.DateTimeFormat>();

/** Formats a time in the given zone, as in `2027-10-31 02:30`. */
export function timeIn(timeZone: string, at: number): string {
  const format =
    formats.get(timeZone) ??
    new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'short' });
  if (formats.size < 1_000) formats.set(timeZone, format);
  return format.format(at);
}

export const slotsText = (timeZone: string, { at, until }: Run): string =>
  timeIn(timeZone, at) + (until === undefined ? '' : ` to ${timeIn(timeZone, until)}`);

/** Describes where a job runs: `like shop_web`, `in shop_db`, or its image. */
export const placeText = (job: Job): string =>
  job.kind === 'image'
    ? job.task.image
    : `${job.kind} ${withSidecarName(job.service, job.kind === 'in' ? job.sidecar : undefined)}`;

export function jobText(job: Job): string {
  const args = argsOf(job).map(shellWord).join(' ');
  return args === '' ? placeText(job) : `${placeText(job)}: ${args}`;
}

export const rulesText = ({ startWithinMs, timeLimitMs, overlap }: Omit<ScheduleSpec, 'job'>): string =>
  [
    `starts at most ${exactSpan(startWithinMs)} late`,
    timeLimitMs === undefined ? 'no time limit' : `time limit ${exactSpan(timeLimitMs)}`,
    overlap === true ? 'runs may overlap' : 'no overlap',
  ].join(', ');

/** Describes a schedule for the event log. Omits the command, which may contain a password. */
export const scheduleText = (spec: ScheduleSpec): string =>
  `${spec.cron} (${spec.timeZone}), ${placeText(spec.job)}`;

/** `the run at 2027-10-31 02:30 UTC failed: …` */
export function runText(timeZone: string, run: Run): string {
  const [what, was] = run.until === undefined ? ['run at', 'was'] : ['runs from', 'were'];
  const end = run.result === 'missed' || run.result === 'cancelled' ? `${was} ${run.result}` : run.result;
  const text = `the ${what} ${slotsText(timeZone, run)} ${timeZone} ${end ?? 'started'}`;
  return run.reason === undefined ? text : `${text}: ${run.reason}`;
}

export function nextText({ next: [at], timeZone }: ScheduleView): string {
  return at === undefined ? 'paused' : timeIn(timeZone, at);
}

export const resultText = ({ state, by, reason }: RunView): string =>
  `${state}${by === undefined ? '' : ' (manual)'}${reason === undefined ? '' : `: ${reason}`}`;

/** The schedule's most relevant problem, if any. */
export function scheduleProblemText(schedule: ScheduleView): string | undefined {
  const bad = lastBadRun(schedule);
  const earlier =
    bad?.reason && `an earlier run ${bad.result === 'missed' ? 'was missed' : 'failed'}: ${bad.reason}`;
  return schedule.obstacle ?? schedule.runs[0]?.reason ?? earlier;
}

/** The newest task whose log is kept. */
export const newestLog = ({ runs }: ScheduleView): string | undefined =>
  runs.find(({ hasLog }) => hasLog)?.task;

/**
 * The warning for a command that stops this task's instance. Undefined unless the task is an unfinished job inside an
 * instance.
 */
export function endedJobText(task: Task): string | undefined {
  const { guid, schedule = guid, inside } = task;
  if (inside === undefined || !isOpenTask(task)) return undefined;
  return `job ${schedule} is running inside ${inside.instance} and will fail if that instance stops. To wait for the job: skep task wait ${guid}`;
}
