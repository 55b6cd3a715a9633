/** `skep host show`: shows one cell, its cordon or drain, and what runs on it. */

import { ignoreNotFound } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { describeHost, describeOfflineHost } from '../../wording/descriptions/host.ts';
import { isMesh, printPaths } from '../mesh/paths.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { printDescription, timeFormatOf } from '../session/print-description.ts';
import type { CliProcess } from '../terminal/io.ts';
import { composeProjectLines, fetchComposeProjects } from './compose-projects.ts';
import { diskLines, fetchDisks } from './disk-usage.ts';
import { rowLine } from './drain-progress.ts';
import { printHostProblems } from './host-problems.ts';

const manual = `
For a lost host, the output shows when it went down, what is affected and how to recover.

Example:
  $ skep host show host-4`;

export function cellShowCommand(host: CliProcess): Command {
  const command = new Command('show')
    .aliases(['inspect', 'describe'])
    .summary('show details of a host')
    .description('Shows a host, its cordon or drain status, its workloads and its disk usage.')
    .argument('<host>', 'host name')
    .details(manual)
    .action((name: string) =>
      runCli(host, command, (cli) => show(cli, name as CellId).then(() => undefined)),
    );
  return withGlobals(command);
}

async function show(cli: Cli, id: CellId): Promise<void> {
  const { client, signal } = cli;
  const drain = await client.call('getDrain', { params: { id } }, { signal });
  // The host may disappear between the two requests.
  const cell = drain.present
    ? await client.call('getCell', { params: { id } }, cli).catch(ignoreNotFound)
    : undefined;
  if (isMachineOutput(cli))
    return await printData(cli, {
      cell,
      drain,
      disks: cell && (await fetchDisks(cli, cell)),
      composeProjects: cell && (await fetchComposeProjects(cli, cell)),
    });
  if (cli.format === 'name') return cli.print(id);

  const time = timeFormatOf(cli);
  printDescription(
    cli,
    'host',
    id,
    cell ? describeHost(cell, time, { drain }) : describeOfflineHost(drain, time),
  );
  if (drain.spec?.drain !== undefined) for (const row of drain.rows) cli.print(`  ${rowLine(row)}`);
  if (cell === undefined || isMesh([cell])) await printPaths(cli, [id]);
  await printHostProblems(cli, id, `skep host show ${id}`);

  const disks = cell && (await fetchDisks(cli, cell));
  for (const line of disks ? diskLines(disks) : []) cli.print(line);
  for (const line of composeProjectLines(cell && (await fetchComposeProjects(cli, cell)))) cli.print(line);
}
