/** `skep user`: adds, lists and revokes people, each with a certificate of their own. */
import { Command } from 'commander';
import { SkepError } from '../../base/core/errors.ts';
import { type UserRole, userRoles } from '../../model/identity.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { type Cli, printListing, runCli } from '../cli.ts';
import type { Context } from '../core/context.ts';
import { formatAge, formatDuration } from '../core/format.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { choiceOption, withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

const manual = `
A viewer sees everything that the API shows. An operator also changes workloads, cells and
settings. An admin also manages users, tokens and certificates. --console lets a person
enter containers, whatever their role is.

Without --ttl the certificate is valid for 90 days, and renews itself in the last 30 days if
the person uses it. With --ttl the access ends after that time.

The file that 'add' writes is the person's key to the cluster, and there is no copy of it.
Send it in a safe way. The person types 'skep ctx add FILE'.

Examples:
  $ skep user add alice --role operator --console --file alice.json
  $ skep user ls
  $ skep user revoke alice`;

export function userCommand(host: Host): Command {
  return new Command('user')
    .summary('add, list and revoke users')
    .description('Adds, lists and revokes users: people with a certificate of their own.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(addCommand(host))
    .addCommand(listCommand(host))
    .addCommand(revokeCommand(host))
    .addHelpText('after', manual);
}

interface AddFlags {
  readonly role: UserRole;
  readonly console?: boolean;
  readonly ttl?: number;
  readonly file: string;
}

const defaultTtlMs = 90 * 24 * 60 * 60 * 1_000;

function addCommand(host: Host): Command {
  const command = new Command('add')
    .summary('add a user and write the file that lets them in')
    .description('Makes a key, lets the cluster sign it, and writes a context file that only you can read.')
    .argument('<name>', 'name of the user')
    .addOption(choiceOption('--role <role>', 'what they may do', userRoles).makeOptionMandatory())
    .option('--console', 'they may enter containers')
    .option(
      '--ttl <time>',
      'end the access after this time: 30d, 8h (default: no end while the person uses it)',
      (text) => parseDurationMs('--ttl', text),
    )
    .requiredOption('--file <file>', 'write the context of the user to this new file')
    .action((name: string, flags: AddFlags) => runCli(host, command, (cli) => add(cli, name, flags)));
  return withGlobals(command);
}

async function add(cli: Cli, name: string, flags: AddFlags): Promise<undefined> {
  const { client, io, signal } = cli;
  const checked = cellIdSchema.safeParse(name);
  if (!checked.success) {
    throw new SkepError(
      'InvalidRequest',
      `${JSON.stringify(name)}: ${checked.error.issues[0]?.message ?? ''}`,
      {
        field: 'NAME',
      },
    );
  }
  if (io.exists(flags.file)) {
    throw new SkepError('ResourceExists', `${flags.file} exists already`, {
      hint: 'name a file that does not exist',
    });
  }
  const { key, request } = await io.makeRequest(name);
  const body = {
    name: checked.data,
    role: flags.role,
    console: flags.console === true,
    ttlMs: flags.ttl ?? defaultTtlMs,
    renews: flags.ttl === undefined,
    request,
  };
  const answer = await client.call('addUser', { body }, { signal });
  const context: Context = { v: 1, user: name, ...answer, key };
  io.writeSecret(flags.file, `${JSON.stringify(context, null, 2)}\n`);
  cli.note(
    `${flags.file} gives ${name} access ${until(flags.ttl)}. The user types: skep ctx add ${flags.file}`,
  );
  return undefined;
}

const until = (ttlMs: number | undefined): string =>
  ttlMs === undefined
    ? `until you revoke it, if they use it at least every ${formatDuration(defaultTtlMs / 3)}`
    : `for ${formatDuration(ttlMs)}`;

function listCommand(host: Host): Command {
  const command = new Command('ls')
    .summary('list the users')
    .description('Lists the users, what they may do, and until when.')
    .action(() =>
      runCli(host, command, async (cli) => {
        const { rows } = await cli.client.call('listUsers', {}, { signal: cli.signal });
        const now = cli.io.clock.now();
        await printListing(cli, {
          columns: [
            { title: 'NAME', cell: (row) => row.name },
            { title: 'ROLE', cell: (row) => row.role },
            { title: 'CONSOLE', cell: (row) => (row.console ? 'yes' : 'no') },
            {
              title: 'EXPIRES',
              cell: (row) => (row.expiresAt <= now ? 'expired' : `in ${formatDuration(row.expiresAt - now)}`),
            },
            { title: 'AGE', align: 'right', cell: (row) => formatAge(row.createdAt, now) },
            { title: 'ADDED BY', wideOnly: true, cell: (row) => row.createdBy },
          ],
          rows,
          nameOf: (row) => row.name,
          none: 'No users.',
        });
        return undefined;
      }),
    );
  return withGlobals(command);
}

function revokeCommand(host: Host): Command {
  const command = new Command('revoke')
    .summary('lock a user out at once')
    .description(
      'Revokes the certificates of a user. Their connections end at once, and new ones are refused.',
    )
    .argument('<name>', 'name of the user')
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        await cli.client.call('revokeUser', { params: { name } }, { signal: cli.signal });
        cli.note(`${name} is locked out.`);
        return undefined;
      }),
    );
  return withGlobals(command);
}
