/** `skep volume get`. */

import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { pack } from 'tar-stream';
import { dataOf } from '../../api/volumes/backup-asks.ts';
import type { DownloadHeader, RestorePoint } from '../../api/volumes/restore-points.ts';
import { SkepError } from '../../base/core/errors.ts';
import { formatBytes, plural } from '../../base/core/text.ts';
import { incoming } from '../../base/incoming.ts';
import type { Cli } from '../cli.ts';
import { isData, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { pickAnyContainer } from '../console/pick-instance.ts';
import { meansContents, meansDirectory, parseRemote, partsOf, placeCopy } from '../copy/core/paths.ts';
import { Tally, withProgress } from '../copy/progress.ts';
import type { TarReader } from '../copy/read-tar.ts';
import { readTar, skip } from '../copy/read-tar.ts';
import { copyIn, localSide } from '../copy/transfer.ts';
import { unpackEntries } from '../copy/unpack.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { written } from '../pipes.ts';
import { searchDeadlineMs } from './backup-flags.ts';
import { atOption, parsePoint, pointArgument, pointHelp, printPoint } from './point-flags.ts';

interface Flags {
  readonly at?: string;
}

const manual = `${pointHelp}

Paths work as in 'skep cp', and existing files are overwritten. Permissions, timestamps and
symbolic links are preserved. The live volume is not changed unless the destination is a
path in a container, written as SERVICE:PATH. In that case, ownership is preserved too.

Examples:
  $ skep volume get shop/uploads /2026/a.pdf . --at 14:04
  $ skep volume get shop/uploads /2026/a.pdf shop_web:/srv/uploads/2026/
  $ skep volume get shop/uploads@standby /2026 recovered
  $ skep volume get shop/data /dump.sql - | less`;

export function volumeGetCommand(host: Host): Command {
  const command: Command = new Command('get')
    .summary('download files from a backup or copy')
    .description(
      'Downloads a file or directory from a backup, standby copy, snapshot or old copy of a volume. Requires the console role.',
    )
    .argument(...pointArgument)
    .argument('<path>', 'file or directory in the volume')
    .argument('[destination]', 'local path, SERVICE:DIRECTORY, or - to write a file to standard output', '.')
    .option(...atOption)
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

interface Download extends DownloadHeader, Paths {
  readonly data: AsyncIterable<Uint8Array>;
  readonly tally: Tally;
}

async function get(cli: Cli, text: string, paths: Paths, { at }: Flags): Promise<number> {
  const { client, io, signal } = cli;
  const { path, destination } = paths;
  const { params, choice } = parsePoint(cli, text, at);
  if (destination === '-' && (io.stdout.isTTY === true || isData(cli)))
    throw new SkepError(
      'InvalidRequest',
      'cannot use "-" as the destination with --output, or when standard output is a terminal',
      {
        hint: 'specify a destination, or use a pipe',
      },
    );

  const socket = await client.openDownload({ ...params, ...choice, path }, { signal });
  const close = (): void => socket.close(1000, 'the stream has ended');
  signal.addEventListener('abort', close, { once: true });
  try {
    const data = dataOf(incoming(socket, client.address, io.clock, searchDeadlineMs));
    const nextJson = async (): Promise<unknown> =>
      JSON.parse(new TextDecoder().decode((await data.next()).value));
    const point = (await nextJson()) as RestorePoint;
    printPoint(cli, params, point);

    const tally = new Tally();
    const download = { ...((await nextJson()) as DownloadHeader), ...paths, data, tally };
    const to = await withProgress(cli, tally, () => save(cli, download));

    const { files, bytes, warnings } = tally;
    if (isData(cli)) await printData(cli, { point, to, files, bytes, warnings });
    else if (to !== '-') cli.note(`Copied ${plural(files, 'file')} (${formatBytes(bytes)}) to ${to}`);
    return tally.isPartial ? exitCodes.partial : exitCodes.done;
  } finally {
    close();
  }
}

/** Returns where the data went. */
async function save(cli: Cli, download: Download): Promise<string> {
  const { destination, path, file, data } = download;
  const remote = parseRemote(destination);
  if (remote !== undefined) return await saveInContainer(cli, download, remote);
  if (destination !== '-') return await saveLocally(download);

  if (file.type !== 'file')
    throw new SkepError('InvalidRequest', `${path} is a directory`, {
      hint: 'specify a destination other than -',
    });
  for await (const chunk of data) await written(cli, chunk);
  return destination;
}

/** Passes each entry to `take`, with `top` as the name of the downloaded file or directory. */
async function readEntries(
  { file, strip, data }: Download,
  top: string,
  take: TarReader['take'],
): Promise<void> {
  const own = { name: top, mode: file.mode, uid: file.uid, gid: file.gid, mtime: new Date(file.modifiedAt) };
  if (file.type === 'file') return await take({ ...own, type: 'file', size: file.bytes }, data);

  if (top !== '.') await take({ ...own, type: 'directory' }, Readable.from([]));
  const rename = (name: string): string => [top, ...partsOf(name).slice(strip)].join('/');
  await readTar(data, {
    take({ pax: _names, ...header }, content) {
      const name = rename(header.name);
      if (name.includes('\uFFFD'))
        throw new SkepError('InvalidRequest', `the name of ${header.name} is not valid UTF-8`, {
          hint: 'restore into a new volume instead: skep volume restore VOLUME --as NAME',
        });
      const link = header.type === 'link' && { linkname: rename(header.linkname ?? '') };
      return name === top ? skip(content) : take({ ...header, name, ...link }, content);
    },
    broken: (why) =>
      new SkepError('Unavailable', `the download is incomplete: ${why}`, { hint: 'try again' }),
  });
}

async function saveLocally(download: Download): Promise<string> {
  const { path, destination, file, tally } = download;
  const kind = file.type === 'file' ? 'file' : 'directory';
  const placement = placeCopy(
    { typed: path, path, kind },
    await localSide(destination, meansDirectory(destination)),
  );

  await unpackEntries({ ...placement, isNameless: false, keepsOwners: false, tally }, (take) =>
    readEntries(download, 'top', take),
  );
  return join(placement.directory, placement.name);
}

/** Repacks the download as `skep cp -` would read it, so that it never touches this machine's disk. */
async function saveInContainer(
  cli: Cli,
  download: Download,
  remote: NonNullable<ReturnType<typeof parseRemote>>,
): Promise<string> {
  const { path, file, tally } = download;
  const container = await pickAnyContainer(cli, remote.name);
  const top = meansContents(path) && file.type === 'directory' ? '.' : file.name;

  const archive = pack().on('error', () => undefined);
  const add: TarReader['take'] = async (header, content) => {
    if (header.type === 'file') return await pipeline(content, archive.entry(header));
    await skip(content);
    await new Promise((resolve) => archive.entry(header, Buffer.alloc(0), resolve));
  };
  readEntries(download, top, add).then(
    () => archive.finalize(),
    (error: Error) => archive.destroy(error),
  );

  const transfer = {
    cli,
    container,
    remote: remote.path,
    local: '-',
    followLink: false,
    owner: undefined,
    tally,
  };
  return `${remote.name}:${join(await copyIn(transfer, archive), top)}`;
}
