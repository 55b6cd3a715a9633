/** `skep schedule ls`, `show` and `logs`. */

import type { RunView, ScheduleView } from '../../api/schedules/schedule-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { describeSchedule } from '../../wording/descriptions/schedule.ts';
import {
  jobText,
  newestLog,
  nextText,
  placeText,
  resultText,
  scheduleProblemText,
  slotsText,
  timeIn,
} from '../../wording/schedules/schedule-text.ts';
import { formatDuration } from '../core/format.ts';
import { type Column, renderTable } from '../core/table.ts';
import { type LogFlags, withLogFlags } from '../logs/log-flags.ts';
import { membersOf } from '../names/application-members.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { printDescription } from '../session/print-description.ts';
import { printStoredTasks, printTaskLog } from '../tasks/logs.ts';
import type { CliProcess } from '../terminal/io.ts';

export const getSchedule = ({ client, signal }: Cli, name: string): Promise<ScheduleView> =>
  client.call('getSchedule', { params: { name } }, { signal });

/** @param done describes the result, such as `is paused` */
export async function printChanged(cli: Cli, schedule: ScheduleView, done: string): Promise<void> {
  const { name, next, timeZone, obstacle } = schedule;
  if (isMachineOutput(cli)) await printData(cli, schedule);
  if (cli.format === 'name') cli.print(name);
  const times = next.map((at) => timeIn(timeZone, at)).join(', ');
  const rest =
    next.length > 0 ? `Next runs (${timeZone}): ${times}` : `To resume: skep schedule resume ${name}`;
  cli.note(`${name} ${done}${next.length === 0 && done !== 'is paused' ? ', but paused' : ''}. ${rest}`);
  if (obstacle !== undefined) cli.warn(`${name} cannot run now: ${obstacle}`);
}

const listColumns: readonly Column<ScheduleView>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'WHEN', cell: ({ cron }) => cron },
  { title: 'TIME ZONE', cell: ({ timeZone }) => timeZone },
  { title: 'NEXT', cell: nextText },
  {
    title: 'LAST',
    cell: ({ timeZone, runs: [last] }) => (last ? timeIn(timeZone, last.until ?? last.at) : '-'),
  },
  { title: 'RESULT', cell: ({ runs: [last] }) => last?.state ?? '-' },
  { title: 'COMMAND', wideOnly: true, cell: ({ job }) => jobText(job) },
  { title: 'JOB', cell: (one) => [placeText(one.job), scheduleProblemText(one) ?? []].flat().join(': ') },
];

export function scheduleListCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list schedules, with their last and next runs')
    .description(
      "Lists schedules with their last and next runs. Times are shown in each schedule's time zone.",
    )
    .details('\nExample:\n  $ skep schedule ls')
    .option('--app <name>', 'only list schedules in this application')
    .watchable()
    .action(({ app }: { readonly app?: string }) =>
      runCli(host, command, async (cli) => {
        const isMember = await membersOf(cli, app);
        const rows = (await cli.client.call('listSchedules', {}, cli)).rows.filter(({ job }) =>
          job.kind === 'image' ? app === undefined || job.task.domain === app : isMember(job.service),
        );
        const none =
          app !== undefined
            ? 'This application has no schedules.'
            : "No schedules found. To create one: skep schedule add NAME '0 3 * * *' --like SERVICE -- COMMAND";
        await printListing(cli, { columns: listColumns, rows, nameOf: ({ name }) => name, none });
        return undefined;
      }),
    );
  return withGlobals(command);
}

export function scheduleShowCommand(host: CliProcess): Command {
  const command = new Command('show')
    .aliases(['inspect', 'describe'])
    .summary('show a schedule and its runs')
    .description('Shows a schedule, its upcoming runs and its recent results.')
    .argument('<name>', 'schedule name')
    .details('\nExample:\n  $ skep schedule show report')
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const schedule = await getSchedule(cli, name);
        if (isMachineOutput(cli)) await printData(cli, schedule);
        else if (cli.format === 'name') cli.print(name);
        else {
          printDescription(cli, 'schedule', schedule.name, describeSchedule(schedule));
          for (const line of runLines(schedule, cli.io.clock.now())) cli.print(line);
        }
        return undefined;
      }),
    );
  return withGlobals(command);
}

function runLines({ timeZone, runs }: ScheduleView, now: number): string[] {
  if (runs.length === 0) return ['', 'No runs yet.'];
  const columns: Column<RunView>[] = [
    { title: 'RUN', cell: (run) => slotsText(timeZone, run) },
    {
      title: 'TOOK',
      align: 'right',
      cell: (run) => (run.startedAt ? formatDuration((run.endedAt ?? now) - run.startedAt) : '-'),
    },
    { title: 'CELL', cell: ({ cellId }) => cellId ?? '-' },
    { title: 'LOG', cell: ({ hasLog, task }) => (hasLog && task) || '-' },
    { title: 'RESULT', cell: resultText },
  ];
  const hint = runs.some(({ hasLog }) => hasLog) ? ['', "To view a run's logs: skep task logs LOG"] : [];
  return ['', ...renderTable(columns, runs, { headers: true, wide: false }), ...hint];
}

const logsManual = `
With --history, --since or --until, the command searches all runs listed by
'skep schedule show'.

Examples:
  $ skep schedule logs report
  $ skep schedule logs report --since 3d --grep error`;

export function scheduleLogsCommand(host: CliProcess): Command {
  const command = new Command('logs')
    .summary("show the logs from a schedule's latest run")
    .description("Shows the logs from a schedule's latest run.")
    .argument('<name>', 'schedule name');
  const logs = async (cli: Cli, name: string, flags: LogFlags): Promise<number> => {
    const schedule = await getSchedule(cli, name);
    const runs = schedule.runs.flatMap(({ task }) => task ?? []);
    const isSearch = (flags.history ?? flags.since ?? flags.until) !== undefined && flags.follow !== true;
    if (isSearch && runs.length > 0) return await printStoredTasks(cli, runs, flags);
    const task = newestLog(schedule);
    if (task === undefined)
      throw new SkepError('NotRunning', `no logs found for any run of ${name}`, {
        hint: `skep schedule show ${name}`,
      });
    if (schedule.runs[0]?.task !== task) cli.note(`The latest run has no logs. Showing logs from ${task}.`);
    return await printTaskLog(cli, task, flags);
  };
  withLogFlags(command)
    .details(logsManual)
    .action((name: string, flags: LogFlags) =>
      runCli(host, command, (cli) => logs(cli, name, flags), { moreFormats: ['jsonl'] }),
    );
  return withGlobals(command, ['jsonl']);
}
