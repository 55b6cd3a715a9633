/** `skep https dns`: configures the DNS provider for wildcard certificate challenges. */

import type { DnsProvider } from '../../../api/routes/dns-provider.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { Command } from '../../parsing/command.ts';
import { withGlobals } from '../../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../../session/cli.ts';
import { confirm, mayAsk, readPassword } from '../../session/prompt.ts';
import type { CliProcess } from '../../terminal/io.ts';

const manual = `
Every server needs lego. Install a release from github.com/go-acme/lego in /usr/local/bin,
because Debian's package is too old for many providers. Run 'lego dnshelp' to list
providers, and 'lego dnshelp -c PROVIDER' to see their environment variables. Skep stores
the values encrypted and never displays them.

Examples:
  $ skep https dns hetzner < hetzner.env     # HETZNER_API_TOKEN=…
  $ skep https dns --off`;

const usage = 'skep https dns PROVIDER < FILE, with one NAME=VALUE per line';
/** Allows time for the server to check the provider with lego. */
const deadlineMs = 60_000;

interface Flags {
  readonly off?: boolean;
  readonly dnsCheck: boolean;
}

export function dnsCommand(host: CliProcess): Command {
  const command: Command = new Command('dns')
    .summary('set the DNS provider for wildcard certificates')
    .description(
      'Sets the DNS provider for wildcard certificates. Its variables are read from standard input as NAME=VALUE lines.',
    )
    .usage('[OPTIONS] PROVIDER < FILE')
    .argument('[provider]', 'lego provider code, such as hetzner or cloudflare')
    .option(
      '--no-dns-check',
      "skip the DNS propagation check; use this if the servers cannot reach the zone's DNS servers",
    )
    .option('--off', 'delete the DNS provider and its stored environment variables')
    .details(manual)
    // The default error for extra arguments could echo a token.
    .allowExcessArguments()
    .plannable()
    .action((name: string | undefined, flags: Flags) =>
      runCli(host, command, async (cli) => {
        if (command.args.length > 1 || name?.includes('='))
          throw new SkepError(
            'InvalidRequest',
            'variables must be passed on standard input, not as arguments',
            { hint: usage },
          );
        if ((name === undefined) !== (flags.off === true))
          throw new SkepError('InvalidRequest', 'specify a provider or --off', { hint: usage });
        if (name === undefined) return await remove(cli);
        return await save(cli, { name, variables: variablesIn(await readLines(cli)), waits: flags.dnsCheck });
      }),
    );
  return withGlobals(command);
}

async function readLines(cli: Cli): Promise<string[]> {
  if (cli.io.stdin.isTTY !== true) return (await readPassword(cli)).split('\n');
  const lines: string[] = [];
  while (mayAsk(cli) && lines.at(-1) !== '')
    lines.push(await readPassword(cli, 'NAME=VALUE (leave empty to finish)'));
  return lines;
}

function variablesIn(lines: readonly string[]): DnsProvider['variables'] {
  const variables = lines.flatMap((line, at) => {
    const text = line.trim();
    if (text === '' || text.startsWith('#')) return [];
    const [, name, written] = /^(?:export )?([A-Za-z_]\w*)\s*=\s*(.+)$/.exec(text) ?? [];
    if (name === undefined || written === undefined)
      throw new SkepError('InvalidRequest', `invalid input on line ${at + 1}: expected NAME=VALUE`, {
        hint: usage,
      });
    // As in .env files, quoted values are literal and may be followed by a comment.
    return {
      name,
      value: /^(["'])(.*?)\1(\s+#.*)?$/.exec(written)?.[2] ?? written.replace(/\s#.*/, '').trim(),
    };
  });
  if (variables.length > 0) return variables;
  throw new SkepError('InvalidRequest', 'no variables found in the input, so nothing was changed', {
    hint: usage,
  });
}

async function save(cli: Cli, dns: DnsProvider): Promise<undefined> {
  const { settings } = await cli.client.call(
    'setHttpsSettings',
    { body: { dns } },
    { signal: cli.signal, deadlineMs },
  );
  if (isMachineOutput(cli)) await printData(cli, settings);
  cli.note(
    `Saved. Skep will use DNS challenges via ${dns.name} for wildcards, and for other hostnames if the HTTP challenge fails.`,
  );
  cli.note(
    'lego must be installed on every server. The credentials are not tested until the first certificate request. To check the result: skep https ls',
  );
}

async function remove(cli: Cli): Promise<undefined> {
  await confirm(
    cli,
    'Skep cannot renew wildcard certificates without a DNS provider or acme.dnsCommand. Delete the provider?',
  );
  const { settings } = await cli.client.call(
    'setHttpsSettings',
    { body: { dns: null } },
    { signal: cli.signal },
  );
  if (isMachineOutput(cli)) await printData(cli, settings);
  cli.note('Deleted the DNS provider and its variables.');
}
