/** `skep https set` and `skep https root`: where the certificates of routes come from. */
import { domainToASCII } from 'node:url';
import { SkepError } from '../../../base/core/errors.ts';
import type { HttpsSettings } from '../../../model/route-certificate.ts';
import { type Cli, isData, printData, runCli } from '../../cli.ts';
import { Command } from '../../command.ts';
import { escapeLines, verbatim } from '../../core/escape.ts';
import { withGlobals } from '../../flags.ts';
import type { Host } from '../../io.ts';
import { confirm } from '../../prompt.ts';
import { readPemFile } from './pem-file.ts';

type Flags = Partial<
  Record<'directory' | 'ca' | 'email', string | false> &
    Record<'acmeFor' | 'internalFor' | 'natAddress', string[] | false>
>;

export const asciiName = (text: string): string => domainToASCII(text.replace(/^\.|\.$/g, '')) || text;
const more = (text: string, before?: string[]): string[] => [...(before || []), asciiName(text)];

export function setCommand(host: Host): Command {
  const command = new Command('set')
    .summary('show or change where certificates come from')
    .description(
      'Changes the settings that you name, and shows all. Repeat an option for a list; it replaces the old list.',
    )
    .option('--email <address>', 'where the CA can reach you')
    .option('--no-email', 'give it no address')
    .option('--directory <url>', 'the ACME directory of another CA')
    .option('--no-directory', "use Let's Encrypt")
    .option('--ca <file>', 'trust this private CA too when talking to the directory')
    .option('--no-ca', 'trust the public ones only')
    .option('--acme-for <domain>', 'ask the directory for this internal domain too', more)
    .option('--no-acme-for', 'for none')
    .option('--internal-for <domain>', "let Skep's CA sign this public domain", more)
    .option('--no-internal-for', 'for none')
    .option('--nat-address <address>', 'it forwards to edge hosts, but only from outside', more)
    .option('--no-nat-address', 'none does')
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
  if (isData(cli)) await printData(cli, settings);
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
    ca: ca && 'a private one',
    email,
    'acme-for': acmeFor.join(', '),
    'internal-for': internalFor.join(', '),
    'nat-address': natAddresses.join(', '),
    dns: dnsProvider,
  }).map(([name, value]) => `${name.padEnd(14)}${value || '-'}`);

export function rootCommand(host: Host): Command {
  const command = new Command('root')
    .summary('print the root certificate for internal names')
    .description("Prints the certificate of Skep's CA for internal names. Browsers must trust it.")
    .option('--replace', 'make a new CA, because the key of this one is lost or stolen')
    .plannable()
    .action(({ replace }: { replace?: boolean }) => runCli(host, command, replace ? replaceRoot : printRoot));
  return withGlobals(command);
}

async function printRoot(cli: Cli): Promise<undefined> {
  const { root } = await cli.client.call('getHttpsSettings', {}, { signal: cli.signal });
  if (root === undefined) {
    throw new SkepError('ResourceNotFound', 'the cluster has no CA for internal names yet', {
      hint: 'Skep makes it for the first such route: skep route add wiki.internal LRP',
    });
  }
  if (isData(cli)) await printData(cli, { root });
  else cli.print(verbatim(escapeLines(root.trim())));
}

async function replaceRoot(cli: Cli): Promise<undefined> {
  await confirm(cli, 'Clients will refuse all internal names until they trust the new root. Replace it?');
  await cli.client.call('setHttpsSettings', { body: { root: null } }, { signal: cli.signal });
  cli.note('Skep now signs all internal names again. Then give your clients the new root: skep https root');
}
