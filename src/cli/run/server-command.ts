/** `skep server`: its commands, and `recover`, which works on the server's own host while the agent is stopped. */

import { plural } from '../../base/core/text.ts';
import { loadHostConfig } from '../../daemon/agent-config-file.ts';
import { recover } from '../../daemon/recover.ts';
import { type Cli, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { confirm } from '../prompt.ts';
import { serverCommands } from '../server/command.ts';
import { rejoinLines } from './print-restoration.ts';

const manual = `
Use this when most servers are gone for good and nothing can be changed any more. Run it on
one server that is left, with its agent stopped. That server becomes the only one and keeps
every LRP, instance and setting that it has. The others then join it again, one by one, with
empty data. No container stops: the cells come back by themselves and adopt what runs.

If more than one server is left, use the one with the highest revision: 'skep status' shows
it. If the lost servers are only switched off, start them instead: then nothing is lost.

The command first copies the data to etcd.before-recover-TIME in the data directory.

Example, on the server that is left:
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

export function serverCommand(host: Host): Command {
  const command = new Command('server')
    .description('Shows and changes the servers of the cluster.')
    .usage('COMMAND [OPTIONS]')
    .details(groupManual);
  for (const one of serverCommands(host)) command.addCommand(one);
  return command.addCommand(recoverCommand(host));
}

function recoverCommand(host: Host): Command {
  const command = new Command('recover')
    .summary('make this host the only server, with all its data')
    .description('Makes this host the only server after most were lost for good.')
    .option('--config <file>', "the agent's settings (default: /etc/skep/agent.yaml if it exists)")
    .option('--data-dir <dir>', "the agent's data directory, instead of the one in the settings")
    .details(manual)
    .action((flags: Flags) => runCli(host, command, (cli) => run(cli, flags)));
  return withGlobals(command);
}

async function run(cli: Cli, flags: Flags): Promise<number> {
  const config = loadHostConfig(
    flags,
    'log in to a server that survived, and type there: systemctl stop skep; skep server recover',
  );
  const recovery = await recover({
    config,
    signal: cli.signal,
    confirm: () =>
      confirm(
        cli,
        `Make ${config.name} the only server? The other servers must never start again with their old data.`,
      ),
    say: cli.note,
  });
  if (cli.format !== 'table') {
    await printData(cli, recovery);
    return 0;
  }
  const { records, revision, dropped, copiedTo } = recovery;
  cli.print(`${config.name} is now the only server: ${plural(records, 'record')} of revision ${revision}.`);
  cli.print(`A copy of the old data is in ${copiedTo}`);
  for (const line of rejoinLines({ config, others: dropped })) cli.print(line);
  return 0;
}
