/** `skep export`: writes the Compose file of an application. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { allPages } from '../../client/pages.ts';
import { exportApplication, exportLrps } from '../../compose/export/export.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { chosenSettings } from '../../model/backup-limits.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { escapeData, escapeText } from '../core/escape.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { parse } from '../session/yaml.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
The file describes what is currently running, including manual changes. Secrets appear as
\${NAME} placeholders, and uploaded files are referenced by name only. You can therefore
deploy it with 'skep up' from any machine, reusing the secrets and files stored in the
cluster.

Examples:
  $ skep export shop > shop.yml
  $ skep up -f shop.yml --plan`;

export function exportCommand(host: CliProcess): Command {
  const command = new Command('export')
    .description('Prints a running application as a Compose file.')
    .argument('<app>', "application name, as shown by 'skep apps'")
    .details(manual)
    .action((name: string) => runCli(host, command, (cli) => write(cli, name)));
  return withGlobals(command);
}

async function write(cli: Cli, name: string): Promise<undefined> {
  const { client, signal } = cli;
  const views = await allPages((after) =>
    client.call('listLrps', { query: { domain: name, after } }, { signal }),
  );
  const lrps = views.map(({ desired }) => desired).filter((one) => one.removedAt === undefined);
  const spec = await client.call('getApplicationSpec', { params: { name } }, { signal }).then(
    (answer) => answer.spec,
    (error: unknown) => {
      if (error instanceof SkepError && error.code === 'ResourceNotFound' && lrps.length > 0)
        return undefined;
      throw error;
    },
  );
  const byHand = lrps.filter(({ guid }) => !spec?.services.some(({ lrp }) => lrp.guid === guid));
  const names = byHand.map(({ guid }) => guid).join(', ');
  let text = spec === undefined ? exportLrps(name, byHand) : exportApplication(await withBackups(cli, spec));
  if (spec === undefined) {
    cli.warn(
      `These services were created manually: ${names}. Deploying this file creates services named ${name}_SERVICE, so remove the original services first. Their routes are not exported.`,
    );
  } else if (byHand.length > 0) {
    cli.warn(
      `These services were created manually and are exported only as comments: ${names}. 'skep up' does not change them.`,
    );
    text += `\n# These services were created manually:\n${describe(name, byHand).replace(/^(?=.)/gm, '# ')}`;
  }
  if (isMachineOutput(cli) && cli.format !== 'yaml') await printData(cli, parse(text));
  else cli.io.stdout.write(escapeData(text));
}

/** Backup settings are stored on the volumes. The export writes them under `x-skep`. */
async function withBackups({ client, signal }: Cli, spec: ApplicationSpec): Promise<ApplicationSpec> {
  const { rows } = await client.call('listVolumes', { query: { domain: spec.name } }, { signal });
  const volumes = spec.volumes.map((volume) => {
    const { backup, noBackup } = rows.find(({ name }) => name === volume.name) ?? {};
    const own = backup && backup.ofCluster === undefined ? chosenSettings(backup) : undefined;
    return { ...volume, backup: noBackup === true ? 'off' : (own ?? volume.backup) };
  });
  // `backup` has more fields in a Compose file than in a stored application spec.
  return { ...spec, volumes: volumes as ApplicationSpec['volumes'] };
}

/** A failure to generate this comment must not fail the export. */
function describe(name: string, lrps: readonly DesiredLrp[]): string {
  try {
    return exportLrps(name, lrps);
  } catch (error) {
    return `${lrps.map(({ guid }) => guid).join(', ')}: ${escapeText(messageOf(error))}\n`;
  }
}
