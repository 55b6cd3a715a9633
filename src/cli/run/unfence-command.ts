/** `skep unfence`, which runs on the fenced host itself and needs no cluster. */
import { loadHostConfig } from '../../daemon/agent-config-file.ts';
import { liftFence } from '../../daemon/fence.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
If a host can reach neither a quorum of servers nor a volume's standby host, it blocks all
traffic for the services that use automatic failover. This is called fencing. The fence
lifts automatically when the host reconnects.

To lift it sooner, run this command as root on the fenced host. First make sure that the
standby host is really down. If it has taken over, both hosts will accept writes, and only
the standby host's data will stay in use.

Example:
  $ skep unfence`;

interface Flags {
  readonly config?: string;
  readonly dataDir?: string;
}

export function unfenceCommand(host: CliProcess): Command {
  const command: Command = new Command('unfence')
    .description('Restores network access for the fenced services on this host.')
    .option('--config <file>', 'agent configuration file (default: /etc/skep/agent.yaml if it exists)')
    .option('--data-dir <dir>', "override the agent's data directory")
    .details(manual)
    .action((flags: Flags) => runCli(host, command, (cli) => unfence(cli, flags)));
  return withGlobals(command);
}

async function unfence(cli: Cli, flags: Flags): Promise<undefined> {
  const { dataDir, name } = loadHostConfig(flags, 'log in to the fenced host and run: skep unfence');
  const services = await liftFence(dataDir, async (names) => {
    cli.warn('Warning: if the standby host has already taken over, both hosts will accept writes.');
    await confirm(cli, `Lift the fence for ${names}?`);
  });

  if (isMachineOutput(cli)) await printData(cli, { services: services === '' ? [] : services.split(', ') });
  else if (services === '') cli.print(`No services are fenced on ${name}.`);
  else cli.print(`Lifted the fence for ${services}. Fencing is enabled again once ${name} reconnects.`);
}
