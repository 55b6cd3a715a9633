/** `skep token`: creates, lists and revokes join tokens. */

import { plural } from '../../base/core/text.ts';
import { type TokenRole, tokenRoles } from '../../model/auth.ts';
import { formatDuration } from '../core/format.ts';
import { parseTtlMs, parseWhole } from '../core/quantity.ts';
import { Command, Option } from '../parsing/command.ts';
import { choiceOption, withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Keep tokens secret: anyone who has one can add a host to the cluster until it expires or is
used up. Skep prints each token once and stores only its hash. The token also identifies the
cluster's CA, so a new host can verify the server before sending the secret.

Examples:
  $ skep token add --role cell --ttl 30m --uses 5
  $ skep token add --role server --print-join
  $ skep token ls
  $ skep token revoke k3v9x2ab`;

export function tokenCommand(host: CliProcess): Command {
  return new Command('token')
    .description('Creates, lists and revokes the tokens that hosts use to join the cluster.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(createCommand(host))
    .addCommand(listCommand(host))
    .addCommand(revokeCommand(host))
    .details(manual);
}

interface CreateFlags {
  readonly role: TokenRole;
  readonly ttl: number;
  readonly uses: number;
  readonly printJoin?: boolean;
}

function createCommand(host: CliProcess): Command {
  const command = new Command('add')
    .alias('create')
    .summary('create a join token')
    .description('Creates a join token. The token is printed only once.')
    .addOption(choiceOption('--role <role>', 'role of the joining host', tokenRoles).makeOptionMandatory())
    .addOption(
      new Option('--ttl <time>', 'how long the token is valid: 30m, 24h, 7d')
        .argParser((text) => parseTtlMs(text, 30))
        .default(3_600_000, '1h'),
    )
    .option(
      '--uses <n>',
      'maximum number of hosts that can join with the token',
      (text) => parseWhole('--uses', text, 1, 1_000),
      1,
    )
    .option('--print-join', 'also print the command to run on the new host')
    .plannable()
    .action((flags: CreateFlags) => runCli(host, command, (cli) => create(cli, flags)));
  return withGlobals(command);
}

async function create(cli: Cli, flags: CreateFlags): Promise<number> {
  const body = { role: flags.role, ttlMs: flags.ttl, uses: flags.uses };
  const made = await cli.client.call('createToken', { body }, { signal: cli.signal });
  if (isMachineOutput(cli)) {
    await printData(cli, made);
    return 0;
  }
  cli.print(made.token);
  cli.note(
    `${plural(flags.uses, flags.role === 'cell' ? 'host' : flags.role)} can join with this token in the next ${formatDuration(flags.ttl)}. Keep it secret.`,
  );
  if (flags.printJoin === true) {
    // Quote IPv6 addresses, or the shell would treat the brackets as a glob.
    const servers = made.servers.map((server) => (server.startsWith('[') ? `'${server}'` : server)).join(' ');
    const only = flags.role === 'cell' ? ' --server=auto' : '';
    cli.note('On the new host, save the token as ./token (chmod 600), then run:');
    cli.note(`  skep agent --address ITS-ADDRESS${only} --join ${servers} --token-file ./token`);
  }
  return 0;
}

function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list join tokens')
    .description('Lists join tokens, without their secrets.')
    .watchable()
    .action(() =>
      runCli(host, command, async (cli) => {
        const { rows } = await cli.client.call('listTokens', {}, { signal: cli.signal });
        const now = cli.io.clock.now();
        await printListing(cli, {
          columns: [
            { title: 'ID', cell: (row) => row.id },
            { title: 'ROLE', cell: (row) => row.role },
            { title: 'USES LEFT', cell: (row) => String(row.usesLeft), align: 'right' },
            {
              title: 'EXPIRES',
              cell: (row) => (row.expiresAt <= now ? 'expired' : `in ${formatDuration(row.expiresAt - now)}`),
            },
            { title: 'MADE BY', cell: (row) => row.createdBy },
          ],
          rows,
          nameOf: (row) => row.id,
          none: 'No tokens.',
        });
        return undefined;
      }),
    );
  return withGlobals(command);
}

function revokeCommand(host: CliProcess): Command {
  const command = new Command('revoke')
    .alias('rm')
    .summary('revoke a token')
    .description(
      'Revokes a token so that it can no longer be used. Hosts that have already joined are not affected.',
    )
    .argument('<id>', "token ID, as shown by 'skep token ls'")
    .plannable()
    .action((id: string) =>
      runCli(host, command, async (cli) => {
        await cli.client.call('revokeToken', { params: { id } }, { signal: cli.signal });
        cli.note(`Revoked token ${id}.`);
        return undefined;
      }),
    );
  return withGlobals(command);
}
