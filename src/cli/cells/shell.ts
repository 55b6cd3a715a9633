/** `skep cell shell`: opens a shell on the host of a cell, if the host's settings allow it. */

import type { CellId } from '../../model/ids.ts';
import { type Cli, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { openConsole } from '../console/session.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

const manual = `
Works only if /etc/skep/agent.yaml on that host says "hostShell: true" under "cell:", and
only for admins who also have the console right. The audit log notes who opened one. It is a
login shell of root and ends with the agent, and so does everything that was started in it.
Keys, leaving and coming back are as in 'skep console'.

Examples:
  $ skep host shell host-4
  $ skep console ls --cell host-4
  $ skep console --session host-4.x7f3k2`;

export function cellShellCommand(host: Host): Command {
  const command = new Command('shell')
    .summary('open a shell on a host, if the host allows it')
    .description("Opens a login shell on a cell's host, not in a container.")
    .argument('<cell>', 'CELL')
    .details(manual)
    .action((cell: string) =>
      runCli(host, command, (cli) => shell(cli, cell as CellId), { forwardsInterrupt: true }),
    );
  return withGlobals(command);
}

/** Asks for the cell first: a wrong name matters more than a missing terminal. */
async function shell(cli: Cli, cell: CellId): Promise<number> {
  await cli.client.call('getCell', { params: { id: cell } }, { signal: cli.signal });
  return await openConsole(
    cli,
    { kind: 'console', cell },
    { name: `the host of ${cell}`, isWatching: false, forScripts: `for scripts: ssh ${cell} COMMAND` },
  );
}
