/** `skep volume files`. */

import { notComparedText } from '../../api/volumes/copy-comparison.ts';
import type { VolumeFile } from '../../api/volumes/restore-points.ts';
import { formatBytes } from '../../base/core/text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import type { Cli } from '../session/cli.ts';
import { printListing, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { timeText } from '../session/local-times.ts';
import type { CliProcess } from '../terminal/io.ts';
import { searchDeadlineMs } from './backup-flags.ts';
import { atOption, parsePoint, pointArgument, pointHelp, printPoint } from './point-flags.ts';

interface Flags {
  readonly at?: string;
  readonly changed?: boolean;
}

const manual = `${pointHelp}

With --changed, the default source is the latest old copy. The list then shows what only
that copy has: files that are missing or different in the active data, and any others that
changed after the two diverged. The active version of a file may be the newer one.

Examples:
  $ skep volume files shop/uploads /2026
  $ skep volume files shop/uploads --at 14:04
  $ skep volume files shop/uploads@2 --changed`;

export function volumeFilesCommand(host: CliProcess): Command {
  const command: Command = new Command('files')
    .summary('list the files in a backup or copy')
    .description(
      'Lists a directory in a backup, standby copy, snapshot or old copy of a volume. Requires the console role.',
    )
    .argument(...pointArgument)
    .argument('[path]', 'directory in the volume', '/')
    .option(...atOption)
    .option('--changed', 'recursively list changes that exist only in an old copy')
    .details(manual)
    .action((text: string, path: string, flags: Flags) =>
      runCli(host, command, (cli) => list(cli, text, path, flags)),
    );
  return withGlobals(command);
}

async function list(cli: Cli, text: string, path: string, { at, changed }: Flags): Promise<number> {
  const { params, choice } = parsePoint(cli, text, at);
  const body = { ...choice, path, changed };
  const { point, rows, isTruncated, changedSince, comparisonError } = await whileServerResponds(
    cli,
    'Listing files',
    ({ signal }) =>
      cli.client.call('listVolumeFiles', { params, body }, { signal, deadlineMs: searchDeadlineMs }),
  );

  printPoint(cli, params, point);
  if (changedSince)
    cli.note(
      `The active data does not include writes made to this copy after ${timeText(cli, changedSince)}.`,
    );
  await printListing<VolumeFile>(cli, {
    columns: [
      { title: 'TYPE', cell: ({ type }) => type },
      { title: 'MODE', cell: ({ mode }) => mode.toString(8).padStart(4, '0') },
      { title: 'OWNER', cell: ({ uid, gid }) => `${uid}:${gid}` },
      {
        title: 'SIZE',
        align: 'right',
        cell: ({ type, bytes }) => (type === 'file' ? formatBytes(bytes) : '-'),
      },
      { title: 'MODIFIED', cell: ({ modifiedAt }) => timeText(cli, modifiedAt) },
      ...(changed ? [{ title: 'ACTIVE DATA', cell: (file: VolumeFile) => file.inActiveData ?? '-' }] : []),
      { title: 'NAME', cell: ({ name }) => name },
    ],
    rows,
    nameOf: ({ name }) => name,
    none: changed ? 'No changed files found.' : 'The directory is empty.',
  });

  if (comparisonError !== undefined) cli.warn(notComparedText(point.name ?? text, comparisonError));
  if (!isTruncated) return comparisonError === undefined ? exitCodes.done : exitCodes.partial;
  cli.warn(
    `Warning: only ${rows.length} entries are shown. Specify a subdirectory or a file to narrow the list.`,
  );
  return exitCodes.partial;
}
