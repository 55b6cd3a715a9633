/** `skep task ls`, `show`, `cancel` and `rm`. */

import type { Task } from '../../model/task.ts';
import { describeTask } from '../../wording/descriptions/task.ts';
import { taskColumns } from '../core/rows.ts';
import { findTask, listTasks, requireWholeName } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { liveTable } from '../progress/live-table.ts';
import { isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { printDescription, timeFormatOf } from '../session/print-description.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';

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

export function taskCancelCommand(host: CliProcess): Command {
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

export function taskRmCommand(host: CliProcess): Command {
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

export function taskListCommand(host: CliProcess): Command {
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

export function taskShowCommand(host: CliProcess): Command {
  const command = new Command('show')
    .aliases(['inspect', 'describe'])
    .summary("show a task's details and result")
    .description("Shows a task's details and result.")
    .argument('<name>', 'task name')
    .details(`\n${showManual.trim()}`)
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const task = await findTask(cli, name);
        if (isMachineOutput(cli)) await printData(cli, task);
        else if (cli.format === 'name') cli.print(task.guid);
        else printDescription(cli, 'task', task.guid, describeTask(task, timeFormatOf(cli)));
        return undefined;
      }),
    );
  return withGlobals(command);
}
