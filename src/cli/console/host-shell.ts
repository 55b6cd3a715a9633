/** `skep host shell`: opens a shell on the host of a cell, if the host's settings allow it. */

import type { CellId } from '../../model/ids.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { openConsole } from './session.ts';

const manual = `
This requires the admin and console roles, and "hostShell: true" under "cell:" in the host's
/etc/skep/agent.yaml. The audit log records who opened each shell.

The shell is a root login shell. If the agent stops, the shell and every process started
from it are terminated. Key bindings, detaching and reattaching work as in 'skep console'.

Examples:
  $ skep host shell host-4
  $ skep console ls --host host-4
  $ skep console --session host-4.x7f3k2`;

export function cellShellCommand(host: CliProcess): Command {
  const command = new Command('shell')
    .summary('open a shell on a host, if the host allows it')
    .description('Opens a login shell directly on a host, outside any container.')
    .argument('<host>', 'host name')
    .details(manual)
    .action((cell: string) =>
      runCli(host, command, (cli) => shell(cli, cell as CellId), { forwardsInterrupt: true }),
    );
  return withGlobals(command);
}

/** Looks up the cell first, so that an unknown name is reported before a missing terminal. */
async function shell(cli: Cli, cell: CellId): Promise<number> {
  await cli.client.call('getCell', { params: { id: cell } }, { signal: cli.signal });
  return await openConsole(
    cli,
    { kind: 'console', cell },
    { name: `host ${cell}`, isWatching: false, forScripts: `in scripts, use: ssh ${cell} COMMAND` },
  );
}
