/** `skep https set` and `skep https root`: configure the certificate issuers for routes. */
import { domainToASCII } from 'node:url';
import { SkepError } from '../../../base/core/errors.ts';
import type { HttpsSettings } from '../../../model/route-certificate.ts';
import { escapeLines, verbatim } from '../../core/escape.ts';
import { Command } from '../../parsing/command.ts';
import { withGlobals } from '../../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../../session/cli.ts';
import { confirm } from '../../session/prompt.ts';
import type { CliProcess } from '../../terminal/io.ts';
import { readPemFile } from './pem-file.ts';

type Flags = Partial<
  Record<'directory' | 'ca' | 'email', string | false> &
    Record<'acmeFor' | 'internalFor' | 'natAddress', string[] | false>
>;

export const asciiName = (text: string): string => domainToASCII(text.replace(/^\.|\.$/g, '')) || text;
const more = (text: string, before?: string[]): string[] => [...(before || []), asciiName(text)];

export function setCommand(host: CliProcess): Command {
  const command = new Command('set')
    .summary('show or change certificate issuer settings')
    .description(
      'Changes the settings you specify, then prints all settings. Repeat an option to specify multiple values, which replace its current values.',
    )
    .option('--email <address>', 'contact email address to give to the CA')
    .option('--no-email', 'remove the contact email address')
    .option('--directory <url>', 'ACME directory URL of another CA')
    .option('--no-directory', "use Let's Encrypt")
    .option('--ca <file>', 'also trust this private CA when connecting to the ACME server')
    .option('--no-ca', 'trust only public CAs')
    .option(
      '--acme-for <domain>',
      "obtain certificates for this internal domain from the ACME CA instead of Skep's own CA",
      more,
    )
    .option('--no-acme-for', 'clear the list of --acme-for domains')
    .option('--internal-for <domain>', "use Skep's internal CA for this public domain", more)
    .option('--no-internal-for', 'clear the list of --internal-for domains')
    .option(
      '--nat-address <address>',
      'external NAT address that forwards to the edge hosts but cannot be reached from inside your network',
      more,
    )
    .option('--no-nat-address', 'clear the list of NAT addresses')
    .plannable()
    .action((flags: Flags) => runCli(host, command, (cli) => set(cli, flags)));
  return withGlobals(command);
}

const orNull = <T>(value: T | false): T | null => (value === false ? null : value);

async function set(cli: Cli, flags: Flags): Promise<undefined> {
  const { client, signal } = cli;
  const body = {
    directory: orNull(flags.directory),
    ca: orNull(flags.ca && (await readPemFile(flags.ca, signal)).certificates.join('')),
    email: orNull(flags.email),
    acmeFor: orNull(flags.acmeFor),
    internalFor: orNull(flags.internalFor),
    natAddresses: orNull(flags.natAddress),
  };
  const settings = Object.values(body).some((value) => value !== undefined)
    ? (await client.call('setHttpsSettings', { body }, { signal })).settings
    : await client.call('getHttpsSettings', {}, { signal });
  if (isMachineOutput(cli)) await printData(cli, settings);
  else for (const line of settingLines(settings)) cli.print(line);
}

const settingLines = ({
  directory,
  ca,
  email,
  acmeFor,
  internalFor,
  natAddresses,
  dnsProvider,
}: HttpsSettings): string[] =>
  Object.entries({
    directory,
    ca: ca && 'a private CA',
    email,
    'acme-for': acmeFor.join(', '),
    'internal-for': internalFor.join(', '),
    'nat-address': natAddresses.join(', '),
    dns: dnsProvider,
  }).map(([name, value]) => `${name.padEnd(14)}${value || '-'}`);

export function rootCommand(host: CliProcess): Command {
  const command = new Command('root')
    .summary('print the root certificate for internal hostnames')
    .description(
      "Prints the root certificate of Skep's internal CA. Browsers must trust it to accept certificates for internal hostnames.",
    )
    .option('--replace', 'create a new CA, if the current key is lost or compromised')
    .plannable()
    .action(({ replace }: { replace?: boolean }) => runCli(host, command, replace ? replaceRoot : printRoot));
  return withGlobals(command);
}

async function printRoot(cli: Cli): Promise<undefined> {
  const { root } = await cli.client.call('getHttpsSettings', {}, { signal: cli.signal });
  if (root === undefined) {
    throw new SkepError('ResourceNotFound', 'the cluster has no CA for internal hostnames yet', {
      hint: 'the CA is created when you add the first route with an internal hostname: skep route add wiki.internal SERVICE',
    });
  }
  if (isMachineOutput(cli)) await printData(cli, { root });
  else cli.print(verbatim(escapeLines(root.trim())));
}

async function replaceRoot(cli: Cli): Promise<undefined> {
  await confirm(
    cli,
    'Clients will reject all internal certificates until they trust the new root certificate. Replace the CA?',
  );
  await cli.client.call('setHttpsSettings', { body: { root: null } }, { signal: cli.signal });
  cli.note(
    'Reissuing all internal certificates. Afterwards, install the new root certificate on your clients. To print it: skep https root',
  );
}
