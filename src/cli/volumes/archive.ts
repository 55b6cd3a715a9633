/** `skep volume export` and `skep volume import`, and how `skep up` fills a new volume from a directory. */

import { open } from 'node:fs/promises';
import { json } from 'node:stream/consumers';
import { packFrame } from '../../api/cells/stream-frames.ts';
import { dataOf, silenceMaxMs } from '../../api/volumes/backup-asks.ts';
import type { ExportQuery, ImportQuery } from '../../api/volumes/backup-routes.ts';
import { untilAborted } from '../../base/clock.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import { incoming } from '../../base/incoming.ts';
import { runProgram } from '../../base/run-program.ts';
import type { Socket } from '../../base/socket.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { oldCopyText } from '../../wording/volumes/backup-text.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import { inputOf, writeToStdout } from '../session/pipes.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { parsePauseLimit } from './backup-flags.ts';
import { parseVolume, volumeArgument } from './find.ts';
import { allowMissingOption, isDone, volumeIfAny, watchUsers } from './new-data.ts';

/** Writes a tar stream. Must throw if the archive is incomplete. */
type Producer = (write: (chunk: Uint8Array) => Promise<void>, signal: AbortSignal) => Promise<void>;

const tellEveryMs = 5_000;

function follow(cli: Cli, socket: Socket) {
  const { client, io, signal } = cli;
  const close = (): void => socket.close(1000, 'the stream has ended');
  signal.addEventListener('abort', close, { once: true });

  const from = incoming(socket, client.address, io.clock, silenceMaxMs);
  let [lastMessage, bytes, toldAt] = ['', 0, io.clock.monotonic()];
  const data = dataOf(from, (text) => {
    if (text !== lastMessage) cli.note(`Status: ${text}`);
    lastMessage = text;
  });
  const count = (more: number): number => {
    bytes += more;
    if (io.clock.monotonic() - toldAt < tellEveryMs) return bytes;
    toldAt = io.clock.monotonic();
    cli.note(`${sizeText(bytes)} so far`);
    return bytes;
  };
  return { data, count, close };
}

const fileError = (file: string, cause: unknown): unknown =>
  cause instanceof SkepError
    ? cause
    : new SkepError(
        'InvalidRequest',
        `${file}: ${errnoOf(cause) === 'ENOENT' ? 'no such file or directory' : messageOf(cause)}`,
        { cause },
      );

export function volumeExportCommand(host: CliProcess): Command {
  const command: Command = new Command('export')
    .summary('export a volume as a tar archive')
    .description(
      'Exports a crash-consistent copy of a volume as a tar archive, briefly pausing its containers. Requires the console role.',
    )
    .argument(...volumeArgument)
    .argument('[file]', 'file to create (default: standard output)', '-')
    .option(
      '--pause-limit <time>',
      "fail if containers would be paused for longer than this (default: the volume's backup setting, or 15s)",
      parsePauseLimit,
    )
    .details(
      '\nExamples:\n  $ skep volume export data data.tar\n  $ skep volume export data | gzip > data.tar.gz',
    )
    .action((text: string, file: string, flags: { pauseLimit?: number }) =>
      runCli(host, command, (cli) =>
        exportTo(cli, { ...parseVolume(text), pauseLimitMs: flags.pauseLimit }, file),
      ),
    );
  return withGlobals(command);
}

async function exportTo(cli: Cli, query: ExportQuery, file: string): Promise<undefined> {
  const { stdout } = cli.io;
  if (file === '-' && stdout.isTTY === true)
    throw new SkepError('InvalidRequest', 'refusing to write a tar archive to a terminal', {
      hint: 'specify a file, or redirect the output',
    });
  if (file !== '-' && cli.io.exists(file))
    throw new SkepError('ResourceExists', `${file} already exists`, {
      hint: 'specify a different file name',
    });

  // The console role can export a volume but cannot read its record.
  const volume = await volumeIfAny(cli, query).catch(() => undefined);
  if (volume?.isPartial === true)
    cli.warn(
      `Warning: the export does not include an anonymous volume nested inside ${volumeText(query)}. See: skep status`,
    );
  let bytes = 0;
  async function* archive(): AsyncGenerator<Uint8Array> {
    for await (const chunk of readExport(cli, query)) {
      bytes += chunk.length;
      yield chunk;
    }
  }
  if (file !== '-') await writeArchive(archive(), file);
  else for await (const chunk of archive()) await writeToStdout(cli, chunk);
  cli.note(`Exported ${volumeText(query)}: ${sizeText(bytes)}.`);
}

/** Streams a volume as a tar archive, and reports progress. */
export async function* readExport(cli: Cli, query: ExportQuery): AsyncGenerator<Uint8Array> {
  const { data, count, close } = follow(cli, await cli.client.openExport(query, { signal: cli.signal }));
  try {
    for await (const chunk of data) {
      count(chunk.length);
      yield chunk;
    }
  } finally {
    close();
  }
}

/** Writes to a temporary file and renames it once complete. */
async function writeArchive(data: AsyncIterable<Uint8Array>, file: string): Promise<void> {
  try {
    // The file is opened first, so no container is paused if it cannot be written.
    await writeDurably(file, data, { draft: `${file}.${process.pid}.part` });
  } catch (error) {
    throw fileError(file, error);
  }
}

interface ImportFlags {
  readonly hostPath?: string;
  readonly host?: string;
  readonly allowMissing?: boolean;
}

export function volumeImportCommand(host: CliProcess): Command {
  const command: Command = new Command('import')
    .summary('import a tar archive into a volume')
    .description(
      "Replaces a volume's data with a tar or tar.gz archive, creating the volume if needed. A copy of the previous data is retained.",
    )
    .argument(...volumeArgument)
    .argument('[file]', 'the archive (default: standard input)', '-')
    .option('--host <name>', 'host to store the volume on (default: its current host)')
    .option(
      '--host-path <path>',
      'copy this directory on --host instead of an archive; requires the admin role',
    )
    .option(...allowMissingOption)
    .details(
      '\nExamples:\n  $ skep volume import data data.tar.gz\n  $ tar -C /srv/old -c . | skep volume import data --yes',
    )
    .plannable()
    .action((text: string, file: string, flags: ImportFlags) =>
      runCli(host, command, (cli) => importFrom(cli, parseVolume(text), file, flags)),
    );
  return withGlobals(command);
}

async function importFrom(
  cli: Cli,
  id: VolumeId,
  file: string,
  { host: cell, allowMissing, hostPath }: ImportFlags,
): Promise<number> {
  if (hostPath !== undefined && (cell === undefined || file !== '-'))
    throw new SkepError('InvalidRequest', '--host-path requires --host, and cannot be used with an archive');
  if (hostPath === undefined && file === '-' && cli.io.stdin.isTTY === true)
    throw new SkepError('InvalidRequest', 'cannot read an archive from a terminal', {
      hint: 'specify a file',
    });

  const handle =
    file === '-'
      ? undefined
      : await open(file).catch((error: unknown) => Promise.reject(fileError(file, error) as Error));
  try {
    const volume = await volumeIfAny(cli, id);
    const ifNew = volume === undefined || volume.isNew === true;
    if (!ifNew) await confirm(cli, `${oldCopyText(volume)} Replace the data in ${volumeText(id)}?`);
    const query = { ...id, cell, ifNew, allowMissing, hostPath: hostPath?.replace(/(?<=.)\/$/, '') };
    const isImported = await upload(cli, query, async (write, signal) => {
      if (hostPath !== undefined) return;
      try {
        for await (const chunk of handle?.createReadStream({ signal }) ?? inputOf(cli, signal))
          await write(chunk as Buffer);
      } catch (error) {
        throw fileError(file, error);
      }
    });
    if (!isImported) return exitCodes.failed;
  } finally {
    await handle?.close();
  }
  return await watchUsers(cli, id);
}

async function upload(cli: Cli, query: ImportQuery, produce: Producer): Promise<boolean> {
  const socket = await cli.client.openImport(query, { signal: cli.signal });
  const { data, count, close } = follow(cli, socket);
  const over = new AbortController();
  const signal = AbortSignal.any([cli.signal, over.signal]);

  // If the peer has disconnected, its last frame carries the reason.
  const send = (frame: Uint8Array): Promise<void> => socket.send(frame).catch(() => untilAborted(signal));
  const answer = json(data) as Promise<{ jobId: string }>;
  const sending = async () => {
    await produce((chunk) => send(packFrame('stdin', chunk)).then(() => void count(chunk.length)), signal);
    await send(packFrame('control', Buffer.from(JSON.stringify({ kind: 'endInput' }))));
    return await answer;
  };
  const { jobId } = await Promise.race([answer, sending()]).finally(() => {
    over.abort();
    close();
  });
  return await isDone(cli, { domain: query.domain, name: query.name }, jobId, 'import');
}

/** Replaces a volume's data with an empty directory, and keeps the previous data as an old copy. */
export async function emptyVolume(cli: Cli, id: VolumeId): Promise<void> {
  const emptyArchive = new Uint8Array(10_240);
  if (await upload(cli, { ...id, ifNew: false, allowMissing: true }, (write) => write(emptyArchive))) return;
  throw new SkepError('Unavailable', `could not recreate volume ${volumeText(id)}`);
}

interface FillOptions {
  /** The host for a volume that has none yet. Defaults to the host of the application's other volumes. */
  readonly cell?: string | undefined;
  /** Fill the volume even if it has data, which is kept as an old copy. */
  readonly isReplaced?: boolean | undefined;
}

/**
 * Populates a volume from a local directory unless it already has data, creating the volume if needed. Call before
 * anything mounts it. Returns whether it was populated.
 */
export async function fillVolume(
  cli: Cli,
  id: VolumeId,
  folder: string,
  { cell, isReplaced }: FillOptions = {},
): Promise<boolean> {
  const volume = await volumeIfAny(cli, id);
  const ifNew = isReplaced !== true;
  if (ifNew && volume !== undefined && volume.isNew !== true) return false;

  const query = { domain: id.domain, name: id.name, cell: volume?.home ?? cell, ifNew };
  const flags = ['--create', '--file=-', '--format=posix', '--sparse', '--numeric-owner'];
  const isFilled = await upload(cli, query, async (onOutput, signal) => {
    const options = { clock: cli.io.clock, signal, onOutput };
    const { status, stderr } = await runProgram('tar', [...flags, `--directory=${folder}`, '.'], options);
    if (status !== 0)
      throw new SkepError('InvalidRequest', `cannot read all of ${folder}: ${stderr.split('\n')[0]}`);
  });
  if (isFilled) return true;
  throw new SkepError('Unavailable', `could not populate volume ${volumeText(id)} from ${folder}`);
}
