/** `skep task logs`: prints a task's output. */

import { SkepError } from '../../base/core/errors.ts';
import { endNote } from '../logs/end-note.ts';
import {
  asSearch,
  type LogFlags,
  noteDefaultLimit,
  printerOptionsOf,
  rangeOf,
  withLogFlags,
} from '../logs/log-flags.ts';
import { LogPrinter } from '../logs/log-printer.ts';
import { readRest } from '../logs/read-rest.ts';
import { hasStored, nothingStored, openStored } from '../logs/stored-logs.ts';
import { findTask } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
With -f, the command exits when the task finishes. Logs remain on the host after a task is
removed; use the task's full name to read them. --history includes earlier tasks with the
same name.

Example:
  $ skep task logs -f night`;

export function taskLogsCommand(host: CliProcess): Command {
  const command = new Command('logs')
    .summary("show a task's logs")
    .description("Prints a task's standard output and standard error.")
    .argument('<name>', 'task name');
  withLogFlags(command)
    .details(manual)
    .action((name: string, flags: LogFlags) =>
      runCli(host, command, (cli) => printTaskLog(cli, name, flags), { moreFormats: ['jsonl'] }),
    );
  return withGlobals(command, ['jsonl']);
}

export async function printTaskLog(cli: Cli, name: string, flags: LogFlags): Promise<number> {
  const task = await findTask(cli, name).catch((error: unknown) => {
    if (error instanceof SkepError && (error.code === 'ResourceNotFound' || error.code === 'InvalidRequest'))
      return error;
    throw error;
  });
  const isExact = !(task instanceof SkepError) && task.guid === name;
  const isPast = !isExact || (flags.history === true && flags.follow !== true);
  if (isPast && (await hasStored(cli, { task: [name] }))) return await printStoredTasks(cli, [name], flags);
  if (task instanceof SkepError) throw task;
  const follow = flags.follow === true;
  if (task.cellId === undefined && !follow) {
    throw new SkepError('NotRunning', `${task.guid} has not started yet`, {
      hint: `skep why ${task.guid}`,
    });
  }
  const { guid, attempt: instanceGuid } = task;
  const range = rangeOf(cli, flags);
  const printer = new LogPrinter(cli, { ...(await printerOptionsOf(cli, flags)), until: range.until });
  const origin = { name: guid, cellId: task.cellId ?? '(no host yet)', id: guid };
  const query = { target: guid, task: true, follow, previous: false };
  const isOpen = task.state === 'PENDING' || task.state === 'RUNNING';
  // Output from a job inside an instance has no position from which to continue after the stored lines.
  const isStored = instanceGuid !== undefined && !(isOpen && task.inside !== undefined);
  const about = { task: [guid], instanceGuid, cell: task.cellId };
  const stored = isStored ? await openStored(cli, printer, range, about) : nothingStored;
  const printed = stored.print();
  const rest = readRest({ cli, printer, stored, range }, printed, { origin, query, instanceGuid, isOpen });
  const [{ code, counts }, end] = await Promise.all([printed, rest]).finally(() => printer.finish());
  if (counts.size === 0 && !follow) noteDefaultLimit(cli, range, [printer.longest]);
  if (end.at !== undefined) cli.note(endNote(cli, origin, end));
  return code;
}

/** Works even after the task records are deleted. */
export async function printStoredTasks(cli: Cli, task: string[], flags: LogFlags): Promise<number> {
  const printer = new LogPrinter(cli, await printerOptionsOf(cli, flags));
  const stored = await openStored(cli, printer, asSearch(rangeOf(cli, flags)), { task });
  return (await stored.print()).code;
}
