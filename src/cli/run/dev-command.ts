/** `skep dev`: runs a test cluster on this machine in the foreground. */

import { parseWhole } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Starts local agents on 127.0.0.1, 127.0.0.2 and so on, all using the same ports. Their data
is stored in a temporary directory. Ctrl-C stops the agents and removes their containers.
Volumes are kept, so the directory is deleted only if it contains none.

This requires root or permission to use Docker, and etcd (apt-get install etcd-server).

Example:
  $ skep dev --cells 3
  and in another terminal:
  $ export SKEP_SERVER=127.0.0.1:7400
  $ skep hosts`;

export function devCommand(host: CliProcess): Command {
  return new Command('dev')
    .description('Runs a test cluster on this machine, in the foreground.')
    .option(
      '--cells <n>',
      'number of agents to run, from 1 to 20',
      (text) => parseWhole('--cells', text, 1, 20),
      3,
    )
    .option(
      '--servers <n>',
      'number of agents that act as servers (default: 3, or 1 with fewer than 3 agents)',
      (text) => parseWhole('--servers', text, 1, 7),
    )
    .option(
      '--port <n>',
      'first of three ports, used for the API, etcd clients and etcd peers',
      (text) => parseWhole('--port', text, 1, 65_533),
      7400,
    )
    .details(manual)
    .action(async (flags: { cells: number; servers?: number; port: number }) => {
      const { runDev } = await import('./dev.ts');
      const servers = flags.servers ?? (flags.cells >= 3 ? 3 : 1);
      host.setExit(
        await runDev({
          cells: flags.cells,
          servers: Math.min(servers, flags.cells),
          port: flags.port,
        }),
      );
    });
}
