/**
 * Registers the `skep server` subcommands, including `recover`, which runs on the server while its agent is stopped.
 */

import { plural } from '../../base/core/text.ts';
import { loadHostConfig } from '../../daemon/agent-config-file.ts';
import { recover } from '../../daemon/recover.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { serverCommands } from '../server/command.ts';
import { type Cli, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { rejoinLines } from './print-restoration.ts';

const manual = `
Use this when the cluster has permanently lost quorum and no longer accepts changes. Run it
on a surviving server with its agent stopped. That server becomes the only one, keeping all
the services, instances and settings it has stored. The other servers then rejoin one at a
time with empty state. Containers keep running, and hosts reconnect and adopt them
automatically.

If several servers survive, choose the one with the highest revision in 'skep status'. If
the missing servers are only powered off, start them instead, so that nothing is lost.

The command first copies the data to etcd.before-recover-TIME in the data directory.

Example, on the surviving server:
  $ systemctl stop skep
  $ skep server recover
  $ systemctl start skep`;

const groupManual = `
Examples:
  $ skep server ls
  $ skep server add host-d
  $ skep server rm host-b
  $ skep server defrag`;

interface Flags {
  readonly config?: string;
  readonly dataDir?: string;
}

export function serverCommand(host: CliProcess): Command {
  const command = new Command('server')
    .description("Manages the cluster's servers.")
    .usage('COMMAND [OPTIONS]')
    .details(groupManual);
  for (const one of serverCommands(host)) command.addCommand(one);
  return command.addCommand(recoverCommand(host));
}

function recoverCommand(host: CliProcess): Command {
  const command = new Command('recover')
    .summary("recover from loss of quorum using this server's data")
    .description('Makes this host the only server after a permanent loss of quorum.')
    .option('--config <file>', 'agent configuration file (default: /etc/skep/agent.yaml if it exists)')
    .option('--data-dir <dir>', "override the agent's data directory")
    .details(manual)
    .action((flags: Flags) => runCli(host, command, (cli) => run(cli, flags)));
  return withGlobals(command);
}

async function run(cli: Cli, flags: Flags): Promise<number> {
  const config = loadHostConfig(
    flags,
    'log in to a surviving server and run: systemctl stop skep; skep server recover',
  );
  const recovery = await recover({
    config,
    signal: cli.signal,
    confirm: () =>
      confirm(
        cli,
        `Make ${config.name} the only server? The other servers must not be started again with their existing etcd data.`,
      ),
    say: cli.note,
  });
  if (cli.format !== 'table') {
    await printData(cli, recovery);
    return 0;
  }
  const { records, revision, dropped, copiedTo } = recovery;
  cli.print(`${config.name} is now the only server: ${plural(records, 'record')} at revision ${revision}.`);
  cli.print(`A copy of the old data is in ${copiedTo}`);
  for (const line of rejoinLines({ config, others: dropped })) cli.print(line);
  return 0;
}
