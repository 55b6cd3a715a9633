/** `skep volume ls` and `skep volume show`. */

import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { volumeText } from '../../model/volume-use.ts';
import { describeVolume } from '../../wording/descriptions/volume.ts';
import { setName, setText, volumeFacts } from '../../wording/volumes/volume-text.ts';
import { escapeText, painted } from '../core/escape.ts';
import { type Paint } from '../core/format.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { printDescription, timeFormatOf } from '../session/print-description.ts';
import type { CliProcess } from '../terminal/io.ts';
import { findVolume, volumeArgument } from './find.ts';

interface ListFlags {
  readonly app?: string;
  readonly host?: string;
}

export function volumeListCommand(host: CliProcess, name = 'volumes'): Command {
  const command: Command = new Command(name)
    .summary('list volumes with their hosts, sizes, copies and services')
    .description('Lists volumes with their host, size, available disk space and the workloads that use them.')
    .option('--app <name>', 'only list volumes in this application')
    .option('--host <name>', 'only list volumes stored on this host')
    .watchable()
    .action((flags: ListFlags) => runCli(host, command, (cli) => list(cli, flags)));
  return withGlobals(command);
}

async function list(cli: Cli, { app: domain, host: cell }: ListFlags): Promise<undefined> {
  const { rows, found = [] } = await cli.client.call(
    'listVolumes',
    { query: { domain, cell } },
    { signal: cli.signal },
  );
  const now = cli.io.clock.now();
  await printListing<VolumeView>(cli, {
    columns: [
      { title: 'VOLUME', cell: (row) => row.text },
      ...volumeFacts.map((fact) => ({ ...fact, cell: (row: VolumeView) => fact.cell(row, now) })),
    ],
    rows,
    nameOf: (row) => row.text,
    none:
      (domain ?? cell)
        ? 'No matching volumes.'
        : 'No volumes found. Volumes are created on first use: skep run NAME IMAGE --volume data:/data',
  });
  if (cli.format !== 'table' && cli.format !== 'wide') return;

  for (const {
    text,
    problems: [worst],
  } of rows) {
    if (worst !== undefined) cli.note(`${text}: ${worst.text}. See: skep volume show ${text}`);
  }

  for (const text of found.map(volumeText))
    cli.note(
      `${text}: data for this volume exists on a host, but is not recorded in the cluster state. To list its copies: skep volume use ${text}`,
    );
}

export function volumeShowCommand(host: CliProcess): Command {
  const command: Command = new Command('show')
    .aliases(['inspect', 'describe'])
    .summary('show details of a volume')
    .description("Shows a volume's host, its other copies and the workloads that use it.")
    .argument(...volumeArgument)
    .action((text: string) => runCli(host, command, (cli) => showVolume(cli, text)));
  return withGlobals(command);
}

export async function showVolume(cli: Cli, text: string): Promise<undefined> {
  const volume = await findVolume(cli, text);
  if (isMachineOutput(cli)) await printData(cli, volume);
  else if (cli.format === 'name') cli.print(volume.text);
  else {
    if (volume.outage !== undefined) cli.print(volume.outage);
    printDescription(cli, 'volume', volume.text, describeVolume(volume, timeFormatOf(cli)));
    for (const line of copyAndProblemLines(volume, cli.io.clock.now(), cli.paint)) cli.print(painted(line));
  }
}

function copyAndProblemLines(volume: VolumeView, now: number, paint: Paint): string[] {
  const { sets, problems } = volume;
  const older = sets.filter(({ kind }) => kind !== 'standby');

  return [
    ...(older.length === 0 ? [] : ['', "Old copies (retained until you delete them with 'skep volume rm'):"]),
    ...older.map((set) => escapeText(`  ${setName(volume, set)}  ${setText(set, now)}`)),
    ...problems.flatMap(({ severity, text, hint }) => [
      '',
      paint(severity === 'error' ? 'red' : 'yellow', escapeText(`${volume.text}: ${text}`)),
      `  ${paint('cyan', 'Try:')} ${escapeText(hint)}`,
    ]),
  ];
}
