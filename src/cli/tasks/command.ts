/** `skep task`: runs one-off tasks, each at most once. */
import { Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';
import { taskLogsCommand } from './logs.ts';
import { taskRunCommand, taskWaitCommand } from './run.ts';
import { taskCancelCommand, taskListCommand, taskRmCommand, taskShowCommand } from './show.ts';

const manual = `
A task runs at most once. After its command has started, Skep never restarts it, even if its
host fails. The result is kept for a while after the task finishes.

Example:
  $ skep task run backup registry.local/backup:3 -- backup --full
  $ skep task ls`;

export function taskCommand(host: CliProcess): Command {
  return new Command('task')
    .description('Runs and manages one-off tasks.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(taskRunCommand(host))
    .addCommand(taskListCommand(host))
    .addCommand(taskShowCommand(host))
    .addCommand(taskLogsCommand(host))
    .addCommand(taskWaitCommand(host))
    .addCommand(taskCancelCommand(host))
    .addCommand(taskRmCommand(host))
    .details(manual);
}
