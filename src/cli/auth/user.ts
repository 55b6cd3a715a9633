/** `skep user`: adds, lists and revokes users, each with their own certificate. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type UserRole, userRoles } from '../../model/identity.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { type Context, contextText } from '../core/context.ts';
import { formatAge, formatDuration } from '../core/format.ts';
import { parseTtlMs } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import { choiceOption, withGlobals } from '../parsing/flags.ts';
import { type Cli, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { grantCommand } from './grant.ts';

const manual = `
Viewers have read-only access to the API. Operators can also change workloads, hosts and
settings. Admins can also manage users, tokens and certificates. --console adds shell access
to containers to any role.

--app restricts a user to one application. An operator can then plan, deploy and roll back
that application, push its images and read its logs. Use 'skep user grant' to allow
hostnames, ports and other resources.

By default, a certificate is valid for 90 days and renews automatically when used during the
last 30. With --ttl, access expires after the given time.

The file created by 'add' contains the only copy of the user's credentials, so send it
securely. The user imports it with 'skep ctx add FILE'.

Examples:
  $ skep user add alice --role operator --console --file alice.json
  $ skep user add ci --app shop
  $ skep user ls
  $ skep user revoke alice`;

export function userCommand(host: CliProcess): Command {
  return new Command('user')
    .description('Adds, lists and revokes users. Each user has their own client certificate.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(addCommand(host))
    .addCommand(grantCommand(host))
    .addCommand(listCommand(host))
    .addCommand(revokeCommand(host))
    .details(manual);
}

interface AddFlags {
  readonly role?: UserRole;
  readonly app?: string;
  readonly console?: boolean;
  readonly ttl?: number;
  readonly file?: string;
}

const defaultTtlMs = 90 * 24 * 60 * 60 * 1_000;
const variableTtlMs = 365 * 24 * 60 * 60 * 1_000;

function addCommand(host: CliProcess): Command {
  const command = new Command('add')
    .alias('create')
    .summary('add a user and create their credentials')
    .description(
      'Generates a key, has the cluster sign it, and writes a context file that only you can read.',
    )
    .argument('<name>', 'user name')
    .addOption(choiceOption('--role <role>', "user's role (default with --app: operator)", userRoles))
    .option('--app <name>', 'restrict the user to this application')
    .option('--console', 'allow shell access to containers')
    .option(
      '--ttl <time>',
      'expire access after this time, such as 30d or 8h (default: the certificate renews automatically while in use)',
      (text) => parseTtlMs(text, 365),
    )
    .option(
      '--file <file>',
      "write the user's context to this new file (default with --app: print it for use in CI)",
    )
    .plannable()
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
  const { app, file, role = app === undefined ? undefined : 'operator' } = flags;
  if (role === undefined || (file ?? app) === undefined) {
    const flag = role === undefined ? '--role' : '--file';
    throw new SkepError('InvalidRequest', `${flag} is required`, {
      field: flag,
      hint: 'for a person: --role ROLE --file FILE. For a CI job: --app NAME',
    });
  }
  // A CI system cannot store a renewed certificate.
  const ttlMs = flags.ttl ?? (file === undefined ? variableTtlMs : undefined);
  if (file !== undefined && io.exists(file)) {
    throw new SkepError('ResourceExists', `${file} already exists`, {
      hint: 'choose a different file name',
    });
  }
  const { key, request } = await io.makeRequest(name);
  const body = {
    name: checked.data,
    role,
    application: app,
    console: flags.console === true,
    ttlMs: ttlMs ?? defaultTtlMs,
    renews: ttlMs === undefined,
    request,
  };
  const answer = await client.call('addUser', { body }, { signal });
  const context: Context = { v: 1, user: name, ...answer, key };
  if (file === undefined) {
    cli.print(Buffer.from(JSON.stringify(context)).toString('base64'));
    cli.note(
      `These credentials give ${name} access to ${app} ${until(ttlMs)}. Store them in a CI secret variable named SKEP_CONTEXT_DATA.`,
    );
    return undefined;
  }
  await saveOrRevoke(cli, file, { ...context, learned: answer.servers });
  cli.note(`${file} gives ${name} access ${until(ttlMs)}. They can import it with: skep ctx add ${file}`);
  return undefined;
}

/** The file holds the only copy of the key. If it cannot be written, revoke the user to free the name. */
async function saveOrRevoke({ client, io, signal }: Cli, file: string, context: Context): Promise<void> {
  const name = context.user;
  try {
    io.writeSecret(file, contextText(context));
  } catch (cause) {
    const hint = await client.call('revokeUser', { params: { name } }, { signal }).then(
      () => `user ${name} was revoked. Retry with a different --file`,
      () => `run 'skep user revoke ${name}', then retry with a different --file`,
    );
    const message = `cannot write ${file}: ${messageOf(cause)}`;
    throw new SkepError('InvalidRequest', message, { field: '--file', hint, cause });
  }
}

const until = (ttlMs: number | undefined): string =>
  ttlMs === undefined
    ? `until revoked, provided they connect at least every ${formatDuration(defaultTtlMs / 3)}`
    : `for ${formatDuration(ttlMs)}`;

function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list users')
    .description('Lists users with their permissions and expiry dates.')
    .watchable()
    .action(() =>
      runCli(host, command, async (cli) => {
        const { rows } = await cli.client.call('listUsers', {}, { signal: cli.signal });
        const now = cli.io.clock.now();
        await printListing(cli, {
          columns: [
            { title: 'NAME', cell: (row) => row.name },
            {
              title: 'ROLE',
              cell: ({ role, application }) =>
                application === undefined ? role : `${role} of ${application}`,
            },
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

function revokeCommand(host: CliProcess): Command {
  const command = new Command('revoke')
    .alias('rm')
    .summary("revoke a user's access immediately")
    .description(
      "Revokes a user's certificates. Open connections are closed immediately, and new ones are rejected.",
    )
    .argument('<name>', 'user name')
    .plannable()
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        await cli.client.call('revokeUser', { params: { name } }, { signal: cli.signal });
        cli.note(`Revoked user ${name}.`);
        return undefined;
      }),
    );
  return withGlobals(command);
}
