/** `skep console ls` and `skep console close`: lists and closes console sessions. */

import { type ConsoleInfo, type ConsoleList, consoleRuns } from '../../api/cells/console-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { closeConsole, listConsoles } from '../../client/console-sessions.ts';
import { allHosts } from '../../client/pages.ts';
import type { CellId } from '../../model/ids.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatAge } from '../core/format.ts';
import type { Column } from '../core/table.ts';
import { selectInstances } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const closeManual = `
The process receives SIGHUP, followed by SIGKILL two seconds later. All attached users are
told who closed the console.

Example:
  $ skep console close host-4.x7f3k2`;

export function consoleCloseCommand(host: CliProcess): Command {
  const command = new Command('close')
    .summary('close a console')
    .description('Closes a console and terminates its process.')
    .argument('<id>', "console ID, as shown by 'skep console ls'")
    .details(closeManual)
    .action((id: string) => runCli(host, command, (cli) => close(cli, id)));
  return withGlobals(command);
}

async function close(cli: Cli, id: string): Promise<undefined> {
  await closeConsole(cli, id);
  cli.note(`closed console ${id}`);
  return undefined;
}

const manual = `
A console stays open for ten minutes after the last user detaches. LOOKING is the number of
attached users.

Examples:
  $ skep console ls
  $ skep console ls hello
  $ skep console ls --host host-4 -o json`;

export function consoleListCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .summary('list consoles')
    .description('Lists the consoles for a service, a host or the whole cluster.')
    .argument('[name]', 'service name or NAME/INDEX')
    .option('--host <name>', 'only list consoles on this host')
    .details(manual)
    .watchable()
    .action((name: string | undefined, flags: { host?: string }) =>
      runCli(host, command, (cli) => list(cli, name, flags.host)),
    );
  return withGlobals(command);
}

async function list(cli: Cli, name: string | undefined, cell: string | undefined): Promise<number> {
  if (name !== undefined && cell !== undefined) {
    throw new SkepError('InvalidRequest', 'specify either NAME or --host, not both', { field: '--host' });
  }
  const wanted = name === undefined ? undefined : await selectInstances(cli, name);
  const cells =
    wanted?.cells ??
    (cell === undefined ? (await allHosts(cli)).map(({ presence }) => presence.cellId) : [cell as CellId]);
  const { lists, failed } = await askCells(cli, cells);
  const rows = lists
    .flatMap(({ consoles }) => consoles)
    .filter(({ target }) => wanted?.isMeant(target) ?? true)
    .sort((a, b) => a.openedAt - b.openedAt);
  await printListing(cli, {
    columns: columns(cli.io.clock.now()),
    rows,
    nameOf: (info) => info.session,
    none: 'No open consoles. To open one: skep console NAME',
  });
  return failed === 0 ? exitCodes.done : exitCodes.partial;
}

/** Reports unresponsive cells on standard error, and still lists the others. */
async function askCells(
  cli: Cli,
  cells: readonly CellId[],
): Promise<{ readonly lists: readonly ConsoleList[]; readonly failed: number }> {
  const { client, signal, io } = cli;
  const { lists, failures } = await listConsoles({ client, signal, clock: io.clock }, cells);
  if (failures.length === cells.length && failures[0] !== undefined) throw failures[0].error;
  for (const { cell, error } of failures) cli.warn(`${cell}: ${messageOf(error)}`);
  return { lists, failed: failures.length };
}

function columns(now: number): Column<ConsoleInfo>[] {
  return [
    { title: 'CONSOLE', cell: (row) => row.session },
    { title: 'INSTANCE', cell: (row) => row.target },
    { title: 'AGE', align: 'right', cell: (row) => formatAge(row.openedAt, now) },
    { title: 'LOOKING', align: 'right', cell: (row) => String(row.clients) },
    {
      title: 'LEFT',
      align: 'right',
      cell: (row) => (row.detachedAt === undefined ? '' : `${formatAge(row.detachedAt, now)} ago`),
    },
    { title: 'BY', cell: (row) => row.by },
    { title: 'SIZE', wideOnly: true, cell: (row) => `${row.columns}x${row.rows}` },
    { title: 'RUNS', cell: consoleRuns },
    { title: 'TITLE', wideOnly: true, cell: (row) => row.title },
  ];
}
