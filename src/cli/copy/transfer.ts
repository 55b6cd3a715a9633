/** Copies into and out of containers for `skep cp`. */
import { lstat, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { copyNotices, dataFrameBytes, type FoundPath, tmpfsHint } from '../../api/cells/copy-forward.ts';
import { LostStream } from '../../api/volumes/backup-asks.ts';
import { freeing } from '../../base/buffers.ts';
import { ignoreMissing } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type DataStream, type Notice, openDataStream } from '../../client/copy-forward.ts';
import type { StreamOptions } from '../../client/urls.ts';
import type { Cli } from '../session/cli.ts';
import { meansDirectory, type Owner, placeCopy, type Side } from './core/paths.ts';
import { packTar } from './pack.ts';
import type { Tally } from './progress.ts';
import { fromInput, toOutput } from './standard-streams.ts';
import { unpackTar } from './unpack.ts';

export interface Transfer {
  readonly cli: Cli;
  readonly container: Pick<StreamOptions, 'target' | 'task' | 'sidecar'>;
  /** The paths as they were typed. `-` is a standard stream. */
  readonly remote: string;
  readonly local: string;
  readonly followLink: boolean;
  /** If undefined, each file keeps its owner. */
  readonly owner: Owner | undefined;
  readonly tally: Tally;
}

async function withStream<T>(
  { cli, container, remote }: Transfer,
  query: StreamOptions,
  onNotice: (notice: Notice) => void,
  use: (stream: DataStream, found: FoundPath) => Promise<T>,
): Promise<T> {
  const options = { signal: cli.signal, onNotice };
  const stream = await openDataStream(cli.client, { ...query, ...container, path: remote }, options);
  try {
    const { found } = stream.opened;
    if (found === undefined)
      throw new SkepError('Internal', `the host returned no information about ${remote}`);
    return await use(stream, found);
  } finally {
    stream.close();
  }
}

export async function localSide(typed: string, follows: boolean): Promise<Side> {
  const stats = await (follows ? stat : lstat)(typed).catch(ignoreMissing);
  if (stats === undefined) return { typed, path: resolve(typed), kind: 'missing' };
  if (!stats.isFile() && !stats.isDirectory() && !stats.isSymbolicLink())
    throw new SkepError('InvalidRequest', `${typed} is not a regular file or directory`, {
      hint: 'to read from a pipe, use - and send a tar archive',
    });
  const path = follows ? await realpath(typed) : join(await realpath(dirname(typed)), basename(typed));
  return { typed, path, kind: stats.isDirectory() ? 'directory' : 'file' };
}

const withHint = (error: unknown, hint: string): SkepError => {
  if (!(error instanceof SkepError)) return new SkepError('Internal', messageOf(error), { hint });
  return new SkepError(error.code, error.message, { hint: [error.hint, hint].filter(Boolean).join('; ') });
};

/** Returns the path of the copy. */
export async function copyOut(transfer: Transfer): Promise<string> {
  const { cli, remote, local, tally } = transfer;
  const target = local === '-' ? undefined : await localSide(local, true);
  if (target?.kind === 'missing' && (await localSide(dirname(target.path), true)).kind !== 'directory')
    throw new SkepError('ResourceNotFound', `directory ${dirname(local)} does not exist`);
  const query = { kind: 'copyOut', followLink: transfer.followLink || meansDirectory(remote) } as const;
  const onNotice = ({ message }: Notice): void => tally.lacks(message);
  return await withStream(transfer, query, onNotice, async (stream, found) => {
    for (const path of found.tmpfs) tally.lacks(`files in tmpfs ${path} were not copied`);
    if (found.kind === 'file') tally.total = found.size;
    if (target === undefined) return await toOutput(cli, stream.read(), tally).then(() => local);
    const placement = placeCopy({ ...found, typed: remote }, target);
    const isNameless = found.path === '/' || remote.endsWith('/.');
    await unpackTar(stream.read(), {
      ...placement,
      isNameless,
      keepsOwners: transfer.owner === undefined,
      tally,
    });
    return join(placement.directory, placement.name);
  });
}

/** Returns the path of the copy. `archive` replaces standard input. */
export async function copyIn(transfer: Transfer, archive?: AsyncIterable<Uint8Array>): Promise<string> {
  const { cli, remote, local, owner, tally } = transfer;
  const source =
    local === '-' ? undefined : await localSide(local, transfer.followLink || meansDirectory(local));
  if (source?.kind === 'missing')
    throw new SkepError('ResourceNotFound', `${local} does not exist on this machine`);
  if (source?.kind === 'file') tally.total = (await lstat(source.path)).size;
  let state = 'nothing was copied to the container';
  const onNotice = ({ code, message }: Notice): void => {
    tally.warn(message);
    if (code === copyNotices.direct) state = `${remote} in the container may contain a truncated file`;
  };
  return await withStream(transfer, { kind: 'copyIn' }, onNotice, async (stream, found) => {
    if (source === undefined && found.kind !== 'directory')
      throw new SkepError('InvalidRequest', `cannot extract a tar archive to ${found.path}: not a directory`);
    const { directory, name } = source
      ? placeCopy(source, { ...found, typed: remote })
      : { directory: found.path, name: '' };
    const admit = (entry: string): void => {
      const mount = found.tmpfs.find((one) => join(directory, entry).startsWith(`${one}/`));
      if (mount === undefined) return;
      throw new SkepError('InvalidRequest', `the container engine cannot copy into the tmpfs ${mount}`, {
        hint: tmpfsHint,
      });
    };
    const over = new AbortController();
    const tar = source
      ? freeing(packTar(source.path, name, { owner, tally, admit }))
      : fromInput(cli, { tally, admit, signal: over.signal }, archive);
    const onEnd = (): void => {
      tally.doing = 'writing to the container';
      state = 'all data was sent, so the host may still finish the copy';
    };
    const sent = stream.send(inFrames(tar, onEnd)).catch((error: unknown) => {
      throw withHint(error, state);
    });
    const done = stream.done().catch((error: unknown) => {
      // Other errors come from the cell, which has more accurate details.
      throw error instanceof LostStream ? withHint(error, state) : error;
    });
    await Promise.all([done, sent]).finally(() => over.abort());
    return join(directory, name);
  });
}

/** Batches chunks, so that many small files do not produce many small frames. */
async function* inFrames(chunks: AsyncIterable<Uint8Array>, onEnd: () => void): AsyncGenerator<Uint8Array> {
  let rest: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += dataFrameBytes) {
      const piece = chunk.subarray(at, at + dataFrameBytes);
      bytes += piece.length;
      if (bytes < dataFrameBytes / 2) {
        // Copy it, because a chunk is only valid until the next one is read.
        rest.push(Buffer.from(piece));
        continue;
      }
      yield rest.length === 0 ? piece : Buffer.concat([...rest, piece]);
      [rest, bytes] = [[], 0];
    }
  }
  if (bytes > 0) yield Buffer.concat(rest);
  onEnd();
}
