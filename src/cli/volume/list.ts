/** `skep volume ls` and `skep volume show`. */
import { Command } from 'commander';
import type { VolumeView } from '../../api/core/volume-routes.ts';
import { volumeFacts } from '../../api/core/volume-text.ts';
import { type Cli, isData, printData, printListing, runCli } from '../cli.ts';
import { escapeText } from '../core/escape.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { findVolume, volumeArgument } from './find.ts';

interface ListFlags {
  readonly domain?: string;
  readonly cell?: string;
}

export function volumeListCommand(host: Host, name = 'volumes'): Command {
  const command: Command = new Command(name)
    .summary('list volumes: homes, sizes, copies and users')
    .description('Lists volumes with their home, their size, the free space there, and who uses them.')
    .option('--domain <name>', 'only those of this application')
    .option('--cell <name>', 'only those whose home is this cell')
    .action((flags: ListFlags) => runCli(host, command, (cli) => list(cli, flags)));
  return withGlobals(command);
}

async function list(cli: Cli, { domain, cell }: ListFlags): Promise<undefined> {
  const { rows } = await cli.client.call('listVolumes', { query: { domain, cell } }, { signal: cli.signal });
  const now = cli.io.clock.now();
  await printListing<VolumeView>(cli, {
    columns: [
      { title: 'VOLUME', cell: (row) => row.text },
      ...volumeFacts.map((fact) => ({ ...fact, cell: (row: VolumeView) => fact.cell(row, now) })),
    ],
    rows,
    nameOf: (row) => row.text,
    none: 'No volumes. Skep creates one when it is first used: skep run NAME IMAGE --volume data:/data',
  });
}

export function volumeShowCommand(host: Host): Command {
  const command: Command = new Command('show')
    .summary('show everything about one volume')
    .description('Shows one volume: its home, its users, and its other sets of data.')
    .argument(...volumeArgument)
    .action((text: string) => runCli(host, command, (cli) => show(cli, text)));
  return withGlobals(command);
}

async function show(cli: Cli, text: string): Promise<undefined> {
  const volume = await findVolume(cli, text);
  if (isData(cli)) return await printData(cli, volume).then(() => undefined);
  const now = cli.io.clock.now();
  for (const fact of volumeFacts) {
    const value = (fact.long ?? fact.cell)(volume, now);
    if (value !== '') cli.print(`${`${fact.label}:`.padEnd(12)} ${escapeText(value)}`);
  }
}
