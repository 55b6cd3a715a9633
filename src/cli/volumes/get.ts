/** `skep volume get`. */

import { join } from 'node:path';
import { dataOf } from '../../api/volumes/backup-asks.ts';
import type { ChangeSummary, DownloadHeader, RestorePoint } from '../../api/volumes/restore-points.ts';
import { SkepError } from '../../base/core/errors.ts';
import { formatBytes, plural } from '../../base/core/text.ts';
import { incoming } from '../../base/incoming.ts';
import { meansContents, meansDirectory, parseRemote, placeCopy } from '../copy/core/paths.ts';
import { Tally, withProgress } from '../copy/progress.ts';
import { copyIn, localSide } from '../copy/transfer.ts';
import { unpackEntries } from '../copy/unpack.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { pickAnyContainer } from '../names/pick-instance.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import type { Cli } from '../session/cli.ts';
import { isMachineOutput, printData, runCli } from '../session/cli.ts';
import { writeToStdout } from '../session/pipes.ts';
import type { CliProcess } from '../terminal/io.ts';
import { searchDeadlineMs } from './backup-flags.ts';
import { warnAboutChanges } from './changed-warnings.ts';
import { type Download, readContent, readEntries, repack } from './download.ts';
import { atOption, parsePoint, pointArgument, pointHelp, printPoint } from './point-flags.ts';

interface Flags {
  readonly at?: string;
  readonly changed?: boolean;
}

const manual = `${pointHelp}

Paths work as in 'skep cp', and existing files are overwritten. Permissions, timestamps and
symbolic links are preserved. The live volume is not changed unless the destination is a
path in a container, written as SERVICE:PATH. In that case, ownership and the setuid and
setgid bits are preserved too. Extended attributes and ACLs are not copied, and hard links in
a backup become separate files. 'skep volume restore --as' preserves all of these.

With --changed, the default source is the latest old copy, and only the files that
'skep volume files --changed' lists are downloaded. A power failure may have truncated them,
so the destination must be local.

Examples:
  $ skep volume get shop/uploads /2026/a.pdf . --at 14:04
  $ skep volume get shop/uploads /2026/a.pdf shop_web:/srv/uploads/2026/
  $ skep volume get shop/uploads@standby /2026 recovered
  $ skep volume get shop/uploads@1 / recovered --changed
  $ skep volume get shop/data /dump.sql - | less`;

export function volumeGetCommand(host: CliProcess): Command {
  const command: Command = new Command('get')
    .summary('download files from a backup or copy')
    .description(
      'Downloads a file or directory from a backup, standby copy, snapshot or old copy of a volume. Requires the console role.',
    )
    .argument(...pointArgument)
    .argument('<path>', 'file or directory in the volume')
    .argument('[destination]', 'local path, SERVICE:DIRECTORY, or - to write a file to standard output', '.')
    .option(...atOption)
    .option('--changed', 'download only the changes that the active data lacks')
    .details(manual)
    .action((text: string, path: string, destination: string, flags: Flags) =>
      runCli(host, command, (cli) => get(cli, text, { path, destination }, flags)),
    );
  return withGlobals(command);
}

interface Paths {
  readonly path: string;
  readonly destination: string;
}

async function get(cli: Cli, text: string, paths: Paths, { at, changed }: Flags): Promise<number> {
  const { client, io, signal } = cli;
  const { path, destination } = paths;
  const { params, choice } = parsePoint(cli, text, at);
  if (destination === '-' && (io.stdout.isTTY === true || isMachineOutput(cli)))
    throw new SkepError(
      'InvalidRequest',
      'cannot use "-" as the destination with --output, or when standard output is a terminal',
      {
        hint: 'specify a destination, or use a pipe',
      },
    );

  if (changed && parseRemote(destination) !== undefined)
    throw new SkepError(
      'InvalidRequest',
      '--changed cannot write to a container, because truncated files could replace intact ones',
      { hint: "download to a local directory, check the files, and then use 'skep cp'" },
    );

  const socket = await client.openDownload({ ...params, ...choice, path, changed }, { signal });
  const close = (): void => socket.close(1000, 'the stream has ended');
  signal.addEventListener('abort', close, { once: true });
  try {
    const data = dataOf(incoming(socket, client.address, io.clock, searchDeadlineMs));
    const nextJson = async (): Promise<unknown> =>
      JSON.parse(new TextDecoder().decode((await data.next()).value));
    const { changes, ...point } = (await nextJson()) as RestorePoint & { changes?: ChangeSummary };
    printPoint(cli, params, point);

    const tally = new Tally();
    if (changes !== undefined) warnAboutChanges(tally, point.name ?? text, changes);
    const download = { ...((await nextJson()) as DownloadHeader), path, data, tally };
    const to = await withProgress(cli, tally, () => save(cli, download, destination));
    if (to !== '-') cli.note(metadataNote(point, download));

    const { files, bytes, warnings } = tally;
    if (isMachineOutput(cli)) await printData(cli, { point, to, files, bytes, warnings });
    else if (to !== '-') cli.note(`Copied ${plural(files, 'file')} (${formatBytes(bytes)}) to ${to}`);
    return tally.isPartial ? exitCodes.partial : exitCodes.done;
  } finally {
    close();
  }
}

/** Always printed, since the download does not show which files had such metadata. */
function metadataNote({ kind }: RestorePoint, { file }: Download): string {
  const links =
    kind === 'backup' && file.type === 'directory' ? ', and hard links become separate files' : '';
  return `Extended attributes and ACLs are not copied${links}. To preserve them, use 'skep volume restore --as'.`;
}

/** Saves a download and returns its destination. */
async function save(cli: Cli, download: Download, destination: string): Promise<string> {
  const { path, file } = download;
  const remote = parseRemote(destination);
  if (remote !== undefined) return await saveInContainer(cli, download, remote);
  if (destination !== '-') return await saveLocally(download, destination);

  if (file.type !== 'file')
    throw new SkepError('InvalidRequest', `${path} is a directory`, {
      hint: 'specify a destination other than -',
    });
  for await (const chunk of readContent(download)) await writeToStdout(cli, chunk);
  return destination;
}

async function saveLocally(download: Download, destination: string): Promise<string> {
  const { path, file, tally } = download;
  const kind = file.type === 'file' ? 'file' : 'directory';
  const placement = placeCopy(
    { typed: path, path, kind },
    await localSide(destination, meansDirectory(destination)),
  );

  await unpackEntries({ ...placement, isNameless: false, keepsOwners: false, tally }, (take) =>
    readEntries(download, file.name || 'data', take),
  );
  return join(placement.directory, placement.name);
}

async function saveInContainer(
  cli: Cli,
  download: Download,
  remote: NonNullable<ReturnType<typeof parseRemote>>,
): Promise<string> {
  const { path, file, tally } = download;
  const container = await pickAnyContainer(cli, remote.name);
  const top = meansContents(path) && file.type === 'directory' ? '.' : file.name;

  const transfer = {
    cli,
    container,
    remote: remote.path,
    local: '-',
    followLink: false,
    owner: undefined,
    tally,
  };
  return `${remote.name}:${join(await copyIn(transfer, repack(download, top)), top)}`;
}
