/** `skep agent`: the daemon on each host. This file only reads its flags. */
import { InvalidArgumentError } from 'commander';
import type { ConfigOverrides } from '../../daemon/agent-config-file.ts';
import { parseOneOf } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import { choiceOption } from '../parsing/flags.ts';
import type { CliProcess } from '../terminal/io.ts';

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
The agent is the daemon that runs on every host. By default, it runs containers. It can also
act as a server, which stores the cluster state and serves the API. The agent runs in the
foreground and logs JSON lines to standard error. If it is stopped (SIGTERM) or killed, its
containers keep running and are adopted when it restarts.

The first server creates the cluster and its certificates. Other hosts need a token the
first time they join; create one with 'skep token add' on a server. Because tokens are
secret, the agent reads them from a file or standard input, never from the command line.
Certificates renew automatically.

Settings are read from a YAML file and can be overridden with flags. See
docs/reference/settings.md for the full list. If a setting is invalid, the agent refuses to
start and reports the file, line, field and reason.

On SIGHUP, the agent reloads the settings for container permissions: cell.devices and
cell.allow*. All other settings require a restart. 'systemctl reload skep' uses --reload,
which fails if the file is invalid or one of those other settings has changed.

With --explain, the scheduler logs every decision to explain.jsonl in the data directory
while this server is the leader. It records each placement with its score and runner-up
host, each rejection with its reason, and the rule behind each restart, move or stop.
SIGUSR2 toggles this logging. See docs/reference/placement.md for the format.

Examples:
  Start the first server, which also runs containers:
    $ skep agent --name host-a --address 10.0.0.1
  Add a second server, after running 'skep token add --role server' on the first:
    $ skep agent --name host-b --address 10.0.0.2 --join 10.0.0.1:7400 --token-file -
  Add a host that can be promoted to a server (--server=false prevents this):
    $ skep agent --name host-c --address 10.0.0.3 --server=auto \\
        --join 10.0.0.1:7400 --token-file /root/token`;

export function agentCommand(host: CliProcess): Command {
  return new Command('agent')
    .description("Runs the Skep daemon, which manages this host's containers and can also act as a server.")
    .option('--config <file>', 'read settings from FILE (default: /etc/skep/agent.yaml if it exists)')
    .option('--name <name>', 'name of this host in the cluster (default: the system hostname)')
    .option('--data-dir <dir>', 'data directory (default: /var/lib/skep)')
    .option(
      '--socket <path>',
      'API socket, accessible to root and the skep group (default: /run/skep/skep.sock)',
    )
    .option('--address <address>', 'address to listen on (default: 127.0.0.1)')
    .option(
      '--server <yes>',
      'whether to act as a server; auto lets the cluster promote this host when needed',
      parseServer,
    )
    .option('--join <address...>', 'join a cluster through the server at ADDRESS:PORT')
    .option('--token-file <file>', 'file containing the join token for a new host, or - for standard input')
    .option('--insecure', 'use HTTP without TLS, on loopback addresses only')
    .option(
      '--etcd-endpoints <urls>',
      'comma-separated URLs of an external etcd to use instead of starting one',
      (text) => text.split(','),
    )
    .option('--zone <zone>', 'failure zone of this host, such as a rack (default: default)')
    .addOption(choiceOption('--log-level <level>', 'logging level', ['debug', 'info', 'warn', 'error']))
    .option('--explain', 'log scheduler decisions to explain.jsonl in the data directory')
    .option(
      '--metrics-listen <address>',
      'also serve /metrics on this loopback ADDRESS:PORT, for hosts that do not serve the API',
    )
    .option('--reload <pid>', 'tell the running agent with this PID to reload its settings', parsePid)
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
  throw new InvalidArgumentError('Expected a process ID, such as 4711.');
}

function parseServer(text: string): boolean | 'auto' {
  const choice = parseOneOf('--server', text, ['true', 'false', 'auto']);
  return choice === 'auto' ? choice : choice === 'true';
}

function overridesOf(flags: AgentFlags): ConfigOverrides {
  const { config: _file, reload: _pid, zone, ...settings } = flags;
  return { ...settings, ...(zone === undefined ? {} : { cell: { zone } }) };
}
