/** `skep https import`: imports certificates from Traefik. */

import { SkepError } from '../../../base/core/errors.ts';
import { Command } from '../../parsing/command.ts';
import { withGlobals } from '../../parsing/flags.ts';
import { edgeInForce } from '../../progress/in-force.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../../session/cli.ts';
import type { CliProcess } from '../../terminal/io.ts';
import { readAcmeJson, type StoredCertificate } from './acme-json.ts';

export function importCommand(host: CliProcess): Command {
  const command: Command = new Command('import')
    .summary("import Traefik's certificates")
    .description(
      'Imports certificates from acme.json, so that HTTPS works before you point DNS at Skep. They are renewed automatically. Newer certificates are not overwritten.',
    )
    .argument('<file>', 'acme.json file from Traefik 1, 2 or 3')
    .plannable()
    .action((path: string) => runCli(host, command, (cli) => importFile(cli, path)));
  return withGlobals(command);
}

interface Outcome {
  readonly entry: string;
  readonly imported: string[];
  readonly kept: string[];
  /** Why the certificate was skipped. */
  readonly reason?: string;
}

async function importFile(cli: Cli, path: string): Promise<number> {
  const rows: Outcome[] = [];
  for (const stored of await readAcmeJson(path, cli.signal)) rows.push(await importOne(cli, stored));
  if (isMachineOutput(cli)) await printData(cli, { rows });
  if (rows.every(({ reason }) => reason !== undefined))
    throw new SkepError('InvalidRequest', `no usable certificates found in ${path}`, {
      hint: 'Skep obtains a certificate for each route once its hostname points to an edge host',
    });
  cli.note(
    'Matching routes will use these certificates, and Skep will renew them automatically. To list them: skep https ls',
  );
  return await edgeInForce(cli, { certificates: rows.flatMap(({ imported }) => imported) });
}

async function importOne(cli: Cli, { label: entry, ...pair }: StoredCertificate): Promise<Outcome> {
  const body = { ...pair, imported: true };
  try {
    const saved = await cli.client.call('addRouteCertificate', { body }, { signal: cli.signal });
    const { hosts, notAfter, kept = [] } = saved;
    const imported = hosts.filter((name) => !kept.includes(name));
    const until = new Date(notAfter).toISOString().slice(0, 10);
    if (imported.length > 0) cli.note(`Imported ${imported.join(', ')}: valid until ${until}.`);
    if (kept.length > 0)
      cli.note(
        `Skipped ${kept.join(', ')}: the existing certificate was added manually or is valid for at least as long as the imported one.`,
      );
    return { entry, imported, kept };
  } catch (error) {
    if (!(error instanceof SkepError && error.code === 'InvalidRequest')) throw error;
    cli.warn(`Skipped ${entry}: ${error.message}`);
    return { entry, imported: [], kept: [], reason: error.message };
  }
}
