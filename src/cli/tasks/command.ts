/** `skep task`: runs images at most once. */
import { Command } from '../command.ts';
import type { Host } from '../io.ts';
import { taskLogsCommand } from './logs.ts';
import { taskRunCommand, taskWaitCommand } from './run.ts';
import { taskCancelCommand, taskListCommand, taskRmCommand, taskShowCommand } from './show.ts';

const manual = `
A task runs an image at most once: when its command has begun, Skep never starts it again,
whatever happens to its host. Skep keeps the result for a while after the end.

Example:
  $ skep task run backup registry.local/backup:3 -- backup --full
  $ skep task ls`;

export function taskCommand(host: Host): Command {
  return new Command('task')
    .description('Runs images once, as tasks.')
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
