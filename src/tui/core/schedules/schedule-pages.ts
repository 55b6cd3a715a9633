/** The schedule list and a schedule's run history. */

import type { RouteOutput } from '../../../api/endpoints.ts';
import type { RunView, ScheduleView } from '../../../api/schedules/schedule-routes.ts';
import { exactSpan } from '../../../base/core/words.ts';
import { isBad, lastBadRun } from '../../../model/schedule.ts';
import {
  jobText,
  nextText,
  resultText,
  scheduleProblemText,
  slotsText,
} from '../../../wording/schedules/schedule-text.ts';
import type { Command } from '../command.ts';
import { say } from '../dialogs/plan-lines.ts';
import { question } from '../dialogs/question.ts';
import { copies, opens } from '../keys.ts';
import { brokenFirst } from '../lists/local-rows.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { call, type Keys, type Page, poll, type Row } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { scheduleResource } from '../resource.ts';
import { localColumn } from '../table.ts';
import { scheduleLines } from './schedule-lines.ts';

const everyMs = 2_000;
export const schedulesWant = poll('schedules', 'listSchedules', {}, everyMs);
const orders = {
  run: { route: 'runSchedule', verb: 'Run', done: 'was triggered' },
  pause: { route: 'pauseSchedule', verb: 'Pause', done: 'is paused' },
  resume: { route: 'resumeSchedule', verb: 'Resume', done: 'is active' },
  rm: { route: 'removeSchedule', verb: 'Remove', done: 'was removed' },
} as const;

export function scheduleDialog(word: keyof typeof orders, { name, job }: ScheduleView): Page {
  const { route, verb, done } = orders[word];
  const stays = 'Any run in progress continues';
  const changes = {
    run: `Runs the job now ${job.kind === 'image' ? 'from ' : ''}${jobText(job)}`,
    pause: `No new runs will start. ${stays}`,
    resume: 'The job will run at its next scheduled time',
    rm: `The schedule's run history is deleted. ${stays}`,
  };
  return question({
    title: `${verb} schedule ${name}`,
    verb,
    parts: { changes: say(changes[word]) },
    call: call(word, route, { params: { name } }, true),
    command: `skep schedule ${word} ${name}`,
    done: `${name} ${done}`,
    ...(word === 'rm' && { danger: true }),
  });
}

const logOf = (task: string | undefined, pages: PageFactories, none: string): NonNullable<Keys['logs']> =>
  task === undefined ? none : opens(() => pages.logs({ target: { task }, tail: 200, previous: false }));

const listColumns = [
  localColumn('name', 'SCHEDULE', 1, [8, 60]),
  localColumn('cron', 'WHEN', 3, [9, 24]),
  localColumn('next', 'NEXT', 1, [16, 16]),
  localColumn('last', 'LAST', 2, [4, 5], 'age'),
  localColumn('result', 'RESULT', 1, [9, 9]),
  localColumn('job', 'JOB', 1, [10, 200]),
];

export function scheduleRow(schedule: ScheduleView): Row {
  const { name, cron, job, obstacle, runs } = schedule;
  const [last] = runs;
  const problem = scheduleProblemText(schedule);
  return {
    key: name,
    values: {
      name,
      cron,
      next: nextText(schedule),
      job: problem ?? jobText(job),
      ...(last && { last: last.until ?? last.at, result: last.state }),
    },
    severity: lastBadRun(schedule)
      ? 'bad'
      : (obstacle ?? (last?.state === 'waiting' && last.reason))
        ? 'warn'
        : undefined,
    details: () => scheduleLines(schedule),
    resource: scheduleResource(schedule),
  };
}

export const schedulesPage = (filter: string): Page =>
  rowsPage<RouteOutput<'listSchedules'>>(
    {
      kind: 'schedules',
      crumb: 'schedules',
      title: 'schedules',
      want: schedulesWant,
      pane: { rows: 5 },
      content: ({ rows }) => ({
        columns: listColumns,
        rows: rows.map(scheduleRow).sort(brokenFirst),
        none: "No schedules. To add one: skep schedule add NAME '0 3 * * *' --like SERVICE -- COMMAND",
      }),
      command: 'skep schedule ls',
    },
    filter,
  );

const runColumns = [
  localColumn('run', 'RUN', 1, [16, 36]),
  localColumn('took', 'TOOK', 2, [4, 9], 'count'),
  localColumn('cell', 'CELL', 3, [4, 32]),
  localColumn('result', 'RESULT', 1, [9, 400]),
];

function runRow(timeZone: string, run: RunView, pages: PageFactories): Row {
  const { at, task, startedAt, endedAt, cellId, hasLog } = run;
  const seconds = startedAt && endedAt && Math.max(1, Math.round((endedAt - startedAt) / 1_000));
  const log = logOf(hasLog ? task : undefined, pages, 'this run has no logs');
  return {
    key: task ?? `${at}`,
    values: {
      run: slotsText(timeZone, run),
      result: resultText(run),
      ...(seconds && { took: exactSpan(seconds * 1_000) }),
      ...(cellId && { cell: cellId }),
    },
    severity: isBad(run) ? 'bad' : undefined,
    keys: { enter: log, logs: log, ...(task && { copy: copies(task) }) },
  };
}

export const runsPage = (name: string, pages: PageFactories): Page =>
  rowsPage<ScheduleView>({
    kind: 'schedules',
    crumb: `schedule(${name})`,
    title: `runs of ${name}`,
    hintWords: { enter: 'open' },
    want: poll('schedule', 'getSchedule', { params: { name } }, everyMs),

    content: (schedule) => ({
      above: scheduleLines(schedule),
      columns: runColumns,
      rows: schedule.runs.map((run) => runRow(schedule.timeZone, run, pages)),
      none: 'This job has not run yet.',
      resource: scheduleResource(schedule),
    }),
    command: `skep schedule show ${name}`,
  });

export const schedulesCommand: Command = {
  names: ['schedules', 'cronjobs', 'schedule ls', 'schedule show'],
  takes: '[NAME] [/filter]',
  help: 'List schedules, or the runs of one schedule',
  run: ({ words: [name], filter = '', pages }) => [
    { do: 'open', page: name === undefined ? schedulesPage(filter) : runsPage(name, pages) },
  ],
};
