/** `skep task logs`: prints what a task writes. */
import { Command } from 'commander';
import type { LogEnd } from '../../api/cells/log-end.ts';
import { SkepError } from '../../base/core/errors.ts';
import { readLog } from '../../client/log-source.ts';
import { type Cli, runCli } from '../cli.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { endNote } from '../logs/end-note.ts';
import {
  type LogFlags,
  logReader,
  printerOptionsOf,
  sinceOf,
  tailOf,
  withLogFlags,
} from '../logs/log-flags.ts';
import { LogPrinter } from '../logs/log-printer.ts';
import { findTask } from '../lookup.ts';

const manual = `
With -f, the command ends when the task ends. Skep keeps the log of a task for two minutes
after its end. If it failed, Skep keeps it for a week.

Example:
  $ skep task logs -f night`;

export function taskLogsCommand(host: Host): Command {
  const command = new Command('logs')
    .summary('print what a task writes')
    .description('Prints what a task writes to standard output and standard error.')
    .argument('<name>', 'NAME of a task');
  withLogFlags(command)
    .addHelpText('after', manual)
    .action((name: string, flags: LogFlags) =>
      runCli(host, command, (cli) => printTaskLog(cli, name, flags), { moreFormats: ['jsonl'] }),
    );
  return withGlobals(command, ['jsonl']);
}

export async function printTaskLog(cli: Cli, name: string, flags: LogFlags): Promise<number> {
  const task = await findTask(cli, name);
  if (task.cellId === undefined && flags.follow !== true) {
    throw new SkepError('NotRunning', `${task.guid} has not been started yet`, {
      hint: `skep why ${task.guid}`,
    });
  }
  const printer = new LogPrinter(cli, await printerOptionsOf(cli, flags));
  const origin = { name: task.guid, cellId: task.cellId ?? '(no cell yet)', id: task.guid };
  const listener = printer.add(origin);
  const query = { target: task.guid, task: true, follow: flags.follow === true, previous: false };
  let end: LogEnd = {};
  try {
    const isOpen = task.state === 'PENDING' || task.state === 'RUNNING';
    end = await readLog(
      logReader(cli),
      { ...query, tail: tailOf(flags), since: sinceOf(cli, flags) },
      listener,
      () => isOpen,
    );
  } finally {
    printer.finish();
  }
  if (end.at !== undefined) cli.note(endNote(cli, origin, end));
  return exitCodes.done;
}
