/** `skep https`: manages TLS certificates for routes. */

import { certificateText, type RouteCertificateView } from '../../../api/routes/certificate-view.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { Command, Option } from '../../parsing/command.ts';
import { withGlobals } from '../../parsing/flags.ts';
import { edgeInForce } from '../../progress/in-force.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../../session/cli.ts';
import { confirm } from '../../session/prompt.ts';
import type { CliProcess } from '../../terminal/io.ts';
import { dnsCommand } from './dns.ts';
import { importCommand } from './import.ts';
import { readPemFile } from './pem-file.ts';
import { asciiName, rootCommand, setCommand } from './settings.ts';

const manual = `
Skep automatically obtains and renews a certificate for each route's hostname. Public names
use Let's Encrypt, which implies that you accept its terms of service. Internal names such
as wiki.internal are signed by Skep's own CA.

Examples:
  $ skep https ls
  $ skep https add fullchain.pem privkey.pem
  $ skep https import acme.json
  $ skep https root > skep-root.crt`;

export function httpsCommand(host: CliProcess): Command {
  const ls: Command = new Command('ls')
    .alias('list')
    .summary('list certificates')
    .description(
      'Lists the TLS certificates for routes and explains why any are missing. Certificates with problems are listed first.',
    )
    .watchable()
    .action(() => runCli(host, ls, list));
  const add: Command = new Command('add')
    .alias('create')
    .summary('add or replace your own certificate')
    .description(
      'Stores your own certificate and uses it for all routes with a matching hostname. Skep cannot renew it.',
    )
    .argument('<files...>', 'certificate, chain and key, as PEM or DER, in any order')
    .addOption(
      new Option(
        '--anyway',
        'replace the old certificate even if the new one does not cover all its hostnames',
      ).alias('--force'),
    )
    .plannable()
    .action((files: string[], { anyway: force = false }: { anyway?: boolean }) =>
      runCli(host, add, (cli) => save(cli, files, force)),
    );
  const renew: Command = new Command('renew')
    .summary('renew a certificate now')
    .description('Requests a new certificate immediately, even if Skep is backing off after a failure.')
    .argument('<name>', "certificate name, as shown by 'skep https ls'", asciiName)
    .plannable()
    .example('shop.example.com')
    .action((name: string) => runCli(host, renew, (cli) => askAgain(cli, name)));
  const rm: Command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('delete a certificate')
    .description('Deletes a certificate and its key. Skep obtains a new certificate if a route needs one.')
    .argument('<name>', "certificate name, as shown by 'skep https ls'", asciiName)
    .plannable()
    .example('shop.example.com')
    .action((name: string) => runCli(host, rm, (cli) => remove(cli, name)));
  const command = new Command('https')
    .description('Manages TLS certificates for routes.')
    .usage('COMMAND [OPTIONS]')
    .details(manual);
  for (const each of [ls, add, renew, rm]) command.addCommand(withGlobals(each));
  for (const make of [importCommand, setCommand, dnsCommand, rootCommand]) command.addCommand(make(host));
  return command;
}

const rowsOf = async ({ client, signal }: Cli): Promise<RouteCertificateView[]> =>
  (await client.call('listRouteCertificates', {}, { signal })).rows;

const dateOf = (at: number | undefined): string =>
  at === undefined ? '-' : new Date(at).toISOString().slice(0, 10);

const pendingToldMax = 3;

async function list(cli: Cli): Promise<undefined> {
  const rows = await rowsOf(cli);
  const now = cli.io.clock.now();
  await printListing(cli, {
    columns: [
      { title: 'NAME', cell: (row) => row.name },
      { title: 'STATE', cell: (row) => row.state },
      { title: 'EXPIRES', cell: (row) => dateOf(row.notAfter) },
      {
        title: 'RENEWS',
        cell: ({ renewsAt: at }) =>
          at === undefined ? '-' : at <= now ? 'now' : `in ${roughSpan(at - now)}`,
      },
      { title: 'FROM', cell: ({ source }) => URL.parse(source)?.host ?? source },
      { title: 'ISSUER', wideOnly: true, cell: (row) => row.issuer ?? '-' },
      { title: 'SERVES', wideOnly: true, cell: (row) => row.hosts.join(',') },
    ],
    rows,
    nameOf: (row) => row.name,
    none: 'No certificates. Skep obtains one when you add a route: skep route add HOST SERVICE',
  });
  const told = isMachineOutput(cli) ? [] : rows.filter(({ reason }) => reason !== undefined);
  // Limit the warnings, since hundreds of certificates may be pending at once.
  const untold = new Set(told.filter(({ state }) => state === 'pending').slice(pendingToldMax));
  for (const row of told)
    if (!untold.has(row)) cli.warn(`The certificate for ${row.name} ${certificateText(row, now)}`);
  if (untold.size > 0) cli.warn(`And ${untold.size} more. For details: skep https ls -o json`);
}

async function save(cli: Cli, paths: readonly string[], force: boolean): Promise<number> {
  const { client, signal } = cli;
  const files = await Promise.all(paths.map((path) => readPemFile(path, signal)));
  const certificate = files.flatMap((file) => file.certificates).join('');
  const [key, second] = new Set(files.flatMap((file) => file.keys));
  if (certificate === '' || key === undefined || second !== undefined) {
    const what =
      certificate === '' ? 'no certificate' : key === undefined ? 'no private key' : 'more than one key';
    throw new SkepError('InvalidRequest', `found ${what} in ${paths.join(', ')}`, {
      hint: 'specify one certificate and its key: skep https add fullchain.pem privkey.pem',
    });
  }
  const saved = await client.call('addRouteCertificate', { body: { certificate, key, force } }, { signal });
  if (isMachineOutput(cli)) await printData(cli, saved);
  cli.note(`Saved ${saved.name}. It is valid for ${saved.hosts.join(', ')} until ${dateOf(saved.notAfter)}.`);
  if (saved.lacksIssuer)
    cli.warn(
      "The issuer's certificate is missing from the chain, so clients may reject your certificate. If you have a chain file, run the command again and include it.",
    );
  const row = (await rowsOf(cli)).find(({ name }) => name === saved.name);
  if (row?.state === 'unused')
    cli.note('No route currently uses this certificate. For details: skep https ls -o wide');
  // Edge hosts identify a certificate by the route hostnames it serves.
  return await edgeInForce(cli, { certificates: row?.hosts ?? [] });
}

async function askAgain(cli: Cli, name: string): Promise<undefined> {
  const answer = await cli.client.call('renewRouteCertificate', { params: { name } }, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, answer);
  cli.note(`Requesting a new certificate for ${name}. To check the result: skep https ls`);
}

async function remove(cli: Cli, name: string): Promise<number> {
  const row = (await rowsOf(cli)).find((each) => each.name === name);
  if (row?.notAfter !== undefined) {
    const loss =
      row.hosts.length === 0
        ? ''
        : `HTTPS will fail for ${row.hosts.join(', ')} until Skep obtains a new certificate. `;
    await confirm(cli, `${loss}Delete ${name} and its key?`);
  }
  const answer = await cli.client.call(
    'removeRouteCertificate',
    { params: { name } },
    { signal: cli.signal },
  );
  if (isMachineOutput(cli)) await printData(cli, answer);
  cli.note(`Deleted certificate ${name}.`);
  return await edgeInForce(cli, { revokes: row?.notAfter !== undefined && row.hosts.length > 0 });
}
