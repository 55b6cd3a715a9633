/** `skep ctx`: manages named contexts for the clusters that the user can access. */

import { SkepError } from '../../base/core/errors.ts';
import { readText } from '../../base/read-text.ts';
import {
  checkContextName,
  contextSchema,
  contextText,
  parseContext,
  withOwnServers,
} from '../core/context.ts';
import { formatDuration } from '../core/format.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, hostAndPort, printData, printListing, runCli } from '../session/cli.ts';
import { loadContext } from '../session/load-context.ts';
import { checkDestination } from '../ssh/core/ssh-words.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
A context holds a cluster's addresses and your client certificate. Commands select one from
--context, SKEP_CONTEXT or 'skep ctx use', in that order. Without a context, they connect to
the local agent. Contexts are stored in ~/.config/skep/contexts/, readable only by you.

Every command refreshes the server list from the cluster. Addresses that you set manually
are preserved.

Examples:
  $ skep ctx add alice.json --name prod
  $ skep ctx use prod
  $ skep ctx set prod --address 203.0.113.7
  $ skep ctx set prod --ssh alice@host-a --ssh alice@host-b
  $ skep --context lab ps`;

export function ctxCommand(host: CliProcess): Command {
  return new Command('ctx')
    .description('Manages contexts, which store the addresses and credentials for each cluster.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(listCommand(host))
    .addCommand(useCommand(host))
    .addCommand(addCommand(host))
    .addCommand(setCommand(host))
    .addCommand(renameCommand(host))
    .addCommand(removeCommand(host))
    .addCommand(showCommand(host))
    .details(manual);
}

function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list contexts')
    .description('Lists contexts and marks the current one.')
    .watchable()
    .action(() => offline(host, command, list));
  return withGlobals(command);
}

async function list(cli: Cli): Promise<void> {
  const { contexts } = cli.io;
  const rows = contexts.list().map((name) => {
    const { user, servers, clusterId, endsAt, renewAt } = loadContext(contexts, name).context;
    const current = name === contexts.current;
    return { name, user, clusterId, servers, current, endsAt, renews: renewAt !== undefined };
  });
  await printListing(cli, {
    columns: [
      { title: '', cell: (row) => (row.current ? '*' : ' ') },
      { title: 'NAME', cell: (row) => row.name },
      { title: 'USER', cell: (row) => row.user },
      { title: 'CLUSTER', cell: (row) => row.clusterId },
      { title: 'ENDS', cell: (row) => endText(row, cli.io.clock.now()) },
      { title: 'SERVERS', cell: (row) => row.servers.join(' ') },
    ],
    rows,
    nameOf: (row) => row.name,
    none: "No contexts. Add one with 'skep ctx add FILE'.",
  });
}

/** Contexts from older releases do not record their expiry. */
function endText({ endsAt, renews }: { endsAt: number | undefined; renews: boolean }, now: number): string {
  if (endsAt === undefined) return '-';
  if (endsAt <= now) return 'expired';
  return `in ${formatDuration(endsAt - now)}${renews ? ', renews automatically' : ''}`;
}

function useCommand(host: CliProcess): Command {
  const command = new Command('use')
    .summary('set the current context')
    .description("Sets the current context. Use '-' to unset it.")
    .argument('<name>', 'context name')
    .action((name: string) =>
      offline(host, command, ({ io: { contexts }, note }) => {
        if (name === '-') return contexts.use(undefined);
        contexts.use(loadContext(contexts, name).name);
        note(`Switched to context ${name}.`);
      }),
    );
  return withGlobals(command);
}

function addCommand(host: CliProcess): Command {
  const command = new Command('add')
    .alias('create')
    .summary('import a context file')
    .description('Imports a context file. The first context you import becomes the current one.')
    .argument('<file>', "file created by 'skep user add'")
    .option('--name <name>', 'context name (default: the cluster ID)')
    .action((file: string, flags: { name?: string }) =>
      offline(host, command, ({ io, note }) => {
        const context = parseContext(readText(file, io.readBytes), file);
        const name = checkContextName(flags.name ?? context.clusterId);
        const old = io.contexts.read(name) === undefined ? undefined : loadContext(io.contexts, name).context;
        const isExpired = old?.clusterId === context.clusterId && (old.endsAt ?? Infinity) <= io.clock.now();
        if (old !== undefined && !isExpired) throw taken(name);
        io.contexts.write(name, contextText(context));
        if (io.contexts.current === undefined) io.contexts.use(name);
        note(`Added context ${name}. Delete ${file} now: it contains a private key and is no longer needed.`);
      }),
    );
  return withGlobals(command);
}

interface SetFlags {
  readonly address?: readonly string[] | false;
  readonly ssh?: string[] | false;
}

function setCommand(host: CliProcess): Command {
  const command = new Command('set')
    .summary('configure how a context connects to the servers')
    .description(
      'Sets the server addresses to use from this machine, replacing any you set earlier. They are kept alongside the addresses discovered from the cluster. With --ssh, connections are tunnelled through your SSH client and use the same certificate.',
    )
    .argument('[name]', 'context name (default: the current context)')
    .option(
      '--address <host:port>',
      'server address (repeatable; default port: 7400)',
      (text, before: readonly string[] | false | undefined) => [
        ...(before || []),
        hostAndPort(text, '--address'),
      ],
    )
    .option('--no-address', 'remove manually configured addresses')
    .option(
      '--ssh <login>',
      'tunnel through this SSH host: USER@HOST, or a name from ~/.ssh/config (repeatable)',
      (text, before: readonly string[] | false | undefined) => [...(before || []), checkDestination(text)],
    )
    .option('--no-ssh', 'connect directly')
    .action((given: string | undefined, { address, ssh }: SetFlags) =>
      offline(host, command, (cli) => {
        const { name, context } = loadContext(cli.io.contexts, nameOrCurrent(cli, given));
        const next = {
          ...(address === undefined ? context : withOwnServers(context, address || [])),
          ssh: (ssh ?? context.ssh) || undefined,
        };
        if ((address ?? ssh) === undefined || next.servers.length === 0) {
          throw new SkepError('InvalidRequest', `context ${name} requires at least one address`, {
            field: '--address',
            hint: `for example: skep ctx set ${name} --address 10.0.0.11`,
          });
        }
        cli.io.contexts.write(name, contextText(next));
        const through = next.ssh === undefined ? '' : ` via SSH to ${next.ssh.join(' or ')}`;
        cli.note(`Context ${name} now connects to ${next.servers.join(', ')}${through}.`);
      }),
    );
  return withGlobals(command);
}

function nameOrCurrent({ flags, io }: Cli, given: string | undefined): string {
  const name = given ?? flags.context ?? (io.env['SKEP_CONTEXT'] || io.contexts.current);
  if (name !== undefined) return name;
  throw new SkepError('ResourceNotFound', 'no current context is set', {
    hint: "list contexts with 'skep ctx ls'",
  });
}

function renameCommand(host: CliProcess): Command {
  const command = new Command('rename')
    .summary('rename a context')
    .description('Renames a context.')
    .argument('<name>', 'context name')
    .argument('<new-name>', 'the new name')
    .example('default prod')
    .action((from: string, to: string) =>
      offline(host, command, ({ io: { contexts } }) => {
        const { name, context } = loadContext(contexts, from);
        if (contexts.read(checkContextName(to)) !== undefined) throw taken(to);
        contexts.write(to, contextText(context));
        if (contexts.current === name) contexts.use(to);
        contexts.remove(name);
      }),
    );
  return withGlobals(command);
}

const taken = (name: string): SkepError =>
  new SkepError('ResourceExists', `context ${name} already exists`, {
    hint: 'choose another name with --name NAME, or remove the existing context: skep ctx rm ' + name,
  });

function removeCommand(host: CliProcess): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove a context')
    .description('Removes a context and its key. Its certificate stays valid until it expires or is revoked.')
    .argument('<name>', 'context name')
    .example('prod')
    .action((given: string) =>
      offline(host, command, ({ io: { contexts } }) => {
        const { name } = loadContext(contexts, given);
        if (contexts.current === name) contexts.use(undefined);
        contexts.remove(name);
      }),
    );
  return withGlobals(command);
}

function showCommand(host: CliProcess): Command {
  const command = new Command('show')
    .aliases(['inspect', 'describe'])
    .summary('show a context, omitting its private key')
    .description('Shows a context, omitting its private key.')
    .argument('[name]', 'context name (default: the current context)')
    .action((given: string | undefined) =>
      offline(host, command, async (cli) => {
        const { contexts } = cli.io;
        const name = nameOrCurrent(cli, given);
        const shown = contextSchema.omit({ key: true, v: true });
        const data = { name, ...shown.parse(loadContext(contexts, name).context) };
        await printData(cli.format === 'table' ? { ...cli, format: 'yaml' } : cli, data);
      }),
    );
  return withGlobals(command);
}

/** Contexts are local files, so these commands need no cluster and must work even with a broken context. */
function offline(
  host: CliProcess,
  command: Command,
  work: (cli: Cli) => Promise<void> | void,
): Promise<void> {
  return runCli(
    host,
    command,
    async (cli) => {
      await work(cli);
      return undefined;
    },
    { offline: true },
  );
}
