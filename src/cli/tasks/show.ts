/** `skep task ls`, `show`, `cancel` and `rm`. */

import { stepsText } from '../../api/workloads/steps-text.ts';
import { formatMb } from '../../base/core/text.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { shownUrl } from '../../model/step-tree.ts';
import type { Task } from '../../model/task.ts';
import { isData, printData, printListing, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { escapeLines } from '../core/escape.ts';
import { formatAge, formatDuration } from '../core/format.ts';
import { taskColumns, taskReason, taskState } from '../core/rows.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { liveTable } from '../live-table.ts';
import { findTask, listTasks, requireWholeName } from '../lookup.ts';
import { confirm } from '../prompt.ts';

const cancelManual = `
A pending task never starts, and a running task is stopped. Either way, it is marked as
failed with the reason "task was cancelled".

Example:
  $ skep task cancel night`;

const rmManual = `
Only finished tasks can be removed. To stop one first, use 'skep task cancel NAME'. The
command asks for confirmation, or requires --yes when there is no terminal.

Example:
  $ skep task rm night --yes`;

export function taskCancelCommand(host: Host): Command {
  const command = new Command('cancel')
    .alias('abort')
    .summary('cancel a task')
    .description('Cancels a pending or running task.')
    .argument('<name>', 'task name')
    .details(cancelManual)
    .plannable()
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const { guid } = await findTask(cli, name);
        requireWholeName(name, guid);
        await cli.client.call('cancelTask', { params: { guid } }, { signal: cli.signal });
        cli.note(`${guid} was cancelled.`);
        return undefined;
      }),
    );
  return withGlobals(command);
}

export function taskRmCommand(host: Host): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove a finished task and its result')
    .description('Removes a finished task and its result.')
    .argument('<name>', 'task name')
    .details(rmManual)
    .plannable()
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const { guid } = await findTask(cli, name);
        requireWholeName(name, guid);
        await confirm(cli, `Remove task ${guid} and its result?`);
        await cli.client.call('deleteTask', { params: { guid } }, { signal: cli.signal });
        cli.note(`${guid} was removed.`);
        return undefined;
      }),
    );
  return withGlobals(command);
}

const listManual = `
Examples:
  $ skep task ls
  $ skep task ls -w`;

const showManual = `
Example:
  $ skep task show night`;

export function taskListCommand(host: Host): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list tasks')
    .description('Lists pending, running and recently finished tasks.')
    .option('--app <name>', 'only list tasks in this application')
    .option('-w, --watch', 'keep running and show changes as they happen')
    .details(`\n${listManual.trim()}`)
    .action((flags: { watch?: boolean; app?: string }) =>
      runCli(host, command, async (cli) => {
        const nameOf = (task: Task): string => task.guid;
        const isShown = ({ domain }: Task): boolean => domain === (flags.app ?? domain);
        if (flags.watch === true) {
          return await liveTable<Task>(cli, { kind: 'tasks' }, { columns: taskColumns, nameOf, isShown });
        }
        const rows = (await listTasks(cli)).filter(isShown);
        const columns = taskColumns(cli.io.clock.now());
        await printListing(cli, {
          columns,
          rows,
          nameOf,
          none: flags.app
            ? 'This application has no tasks.'
            : 'No tasks. To run one: skep task run NAME IMAGE',
        });
        return undefined;
      }),
    );
  return withGlobals(command);
}

export function taskShowCommand(host: Host): Command {
  const command = new Command('show')
    .aliases(['inspect', 'describe'])
    .summary("show a task's details and result")
    .description("Shows a task's details and result.")
    .argument('<name>', 'task name')
    .details(`\n${showManual.trim()}`)
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const task = await findTask(cli, name);
        if (isData(cli)) await printData(cli, task);
        else if (cli.format === 'name') cli.print(task.guid);
        else for (const line of taskLines(task, cli.io.clock.now())) cli.print(line);
        return undefined;
      }),
    );
  return withGlobals(command);
}

function taskLines(task: Task, now: number): string[] {
  const started = task.startedAt;
  const facts: [string, string | undefined][] = [
    ['Task', task.guid],
    ['State', taskState(task)],
    ['Why', taskReason(task) || undefined],
    ['Schedule', task.schedule],
    ['Host', task.cellId],
    ['Inside', task.inside && withSidecarName(task.inside.instance, task.inside.sidecar)],
    ['Image', task.image],
    ['Command', task.action.args.length === 0 ? undefined : JSON.stringify(task.action.args)],
    ['Setup', task.setup && stepsText(task.setup)],
    ['Steps', task.main && stepsText(task.main)],
    ['Time limit', task.timeLimitMs === undefined ? undefined : formatDuration(task.timeLimitMs)],
    ['Callback', task.completionCallbackUrl && shownUrl(task.completionCallbackUrl)],
    ['Memory', formatMb(task.memoryMb)],
    ['Age', formatAge(task.createdAt, now)],
    ['Took', started === undefined ? undefined : formatDuration((task.firstCompletedAt ?? now) - started)],
    ['Exit status', task.exitCode === undefined ? undefined : String(task.exitCode)],
    [
      'Rejections',
      task.rejectionCount === 0 ? undefined : `${task.rejectionCount}, last error: ${task.rejectionReason}`,
    ],
  ];
  const lines = facts.flatMap(([title, text]) => (text === undefined ? [] : [`${title.padEnd(12)} ${text}`]));
  if (task.result !== undefined && task.result !== '')
    lines.push('Result', ...escapeLines(task.result.trimEnd()).split('\n'));
  return lines;
}
