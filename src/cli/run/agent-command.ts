/** `skep agent`: the daemon on each host. This file only reads its flags. */
import { InvalidArgumentError } from 'commander';
import type { ConfigOverrides } from '../../daemon/agent-config-file.ts';
import { Command } from '../command.ts';
import { parseOneOf } from '../core/quantity.ts';
import { choiceOption } from '../flags.ts';
import type { Host } from '../io.ts';

interface AgentFlags {
  readonly config?: string;
  readonly name?: string;
  readonly dataDir?: string;
  readonly socket?: string;
  readonly address?: string;
  readonly server?: boolean | 'auto';
  readonly join?: readonly string[];
  readonly tokenFile?: string;
  readonly insecure?: boolean;
  readonly etcdEndpoints?: readonly string[];
  readonly zone?: string;
  readonly logLevel?: string;
  readonly explain?: boolean;
  readonly metricsListen?: string;
  readonly reload?: number;
}

const manual = `
This is the daemon on a host. The host is a cell that runs containers, unless the settings
say otherwise. It may also be a server, which keeps the cluster's state and answers its API.
The agent runs in the foreground and logs JSON lines to standard error. If you stop it
(SIGTERM) or kill it, its containers run on. The next agent on the host adopts them.

The first server founds the cluster and makes its certificates. A host that joins needs a
token once: type 'skep token add' on a server. A token is a secret, so the agent reads it
from a file or standard input, never from the command line. Certificates renew themselves.

Settings come from a YAML file, and flags override it. docs/reference/settings.md describes
every setting. If a setting is wrong, the agent does not start, and names the file, the
line, the field and the reason.

After SIGHUP the agent reads the file again, and takes what containers may do: cell.devices
and all of cell.allow…. 'systemctl reload skep' does that with --reload, which fails when the
file has an error, or when another setting has changed. Those need a restart.

With --explain, the brain writes a line for every decision to explain.jsonl in the data
directory, while this server leads: where it placed an instance, with the score and the
second-best cell; what it refused and why; what it restarted, moved or stopped, and by which
rule. SIGUSR2 switches this on and off. docs/placement.md says how to read the file.

Examples:
  The first server of a cluster, which is also a cell:
    $ skep agent --name host-a --address 10.0.0.1
  A second server; first type 'skep token add --role server' on the first one:
    $ skep agent --name host-b --address 10.0.0.2 --join 10.0.0.1:7400 --token-file -
  A cell that may become a server when the cluster needs one (never: --server=false):
    $ skep agent --name host-c --address 10.0.0.3 --server=auto \\
        --join 10.0.0.1:7400 --token-file /root/token`;

export function agentCommand(host: Host): Command {
  return new Command('agent')
    .description('Runs the daemon of this host: a cell, and maybe a server.')
    .option('--config <file>', 'read settings from FILE (default: /etc/skep/agent.yaml if it exists)')
    .option('--name <name>', 'cell id and server name (default: the host name)')
    .option('--data-dir <dir>', 'keep the data in this directory (default: /var/lib/skep)')
    .option('--socket <path>', 'socket of the API for root and group skep (default: /run/skep/skep.sock)')
    .option('--address <address>', 'address of this host to listen on (default: 127.0.0.1)')
    .option('--server <yes>', 'false: a cell only; auto: a cell that may become a server', parseServer)
    .option('--join <address...>', 'join the cluster of this server, ADDRESS:PORT')
    .option('--token-file <file>', 'file with the join token, for a new host; - reads standard input')
    .option('--insecure', 'use HTTP without TLS, on loopback addresses only')
    .option('--etcd-endpoints <urls>', 'use this etcd instead of starting one, URL,URL', (text) =>
      text.split(','),
    )
    .option('--zone <zone>', 'zone of this host: hosts that fail together, such as a rack (default: default)')
    .addOption(choiceOption('--log-level <level>', 'how much to log', ['debug', 'info', 'warn', 'error']))
    .option('--explain', 'write what the brain decides, and why, to explain.jsonl in the data directory')
    .option(
      '--metrics-listen <address>',
      'also serve /metrics on this loopback ADDRESS:PORT, for a cell without an API',
    )
    .option('--reload <pid>', 'make the running agent with this process id read its settings again', parsePid)
    .details(manual)
    .action(async (flags: AgentFlags) => {
      const { reloadAgent, runAgent } = await import('../../daemon/agent.ts');
      const settings = [flags.config, overridesOf(flags)] as const;
      host.setExit(
        await (flags.reload === undefined ? runAgent(...settings) : reloadAgent(flags.reload, ...settings)),
      );
    });
}

function parsePid(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be the id of a process, such as 4711.');
}

function parseServer(text: string): boolean | 'auto' {
  const choice = parseOneOf('--server', text, ['true', 'false', 'auto']);
  return choice === 'auto' ? choice : choice === 'true';
}

function overridesOf(flags: AgentFlags): ConfigOverrides {
  const { config: _file, reload: _pid, zone, ...settings } = flags;
  return { ...settings, ...(zone === undefined ? {} : { cell: { zone } }) };
}
