/** The cell's part of `skep cp`. */
import { posix } from 'node:path';
import {
  type CopyRequest,
  copyNotices,
  dataFrameBytes,
  type FoundPath,
  tmpfsHint,
} from '../../api/cells/copy-forward.ts';
import { framePacker } from '../../api/cells/stream-frames.ts';
import { dataOf } from '../../api/volumes/backup-asks.ts';
import { free } from '../../base/buffers.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { patientIncoming } from '../../base/incoming.ts';
import type { Socket } from '../../base/socket.ts';
import type { Owner } from '../core/isolation.ts';
import { sendControl } from '../links/send.ts';
import type { ContainerFiles, PathStat } from './ports.ts';
import { type FreeBytes, Spool } from './spool.ts';
import { withContainerOwners } from './tar-owners.ts';

export interface Copy {
  readonly files: ContainerFiles;
  readonly socket: Socket;
  readonly clock: Clock;
  readonly spoolDirectory: string;
  readonly free?: FreeBytes;
  /** With `userns-remap`, the host IDs of container root. */
  readonly remappedTo?: Owner | undefined;
  /** Aborts when the client or the agent ends. */
  readonly signal: AbortSignal;
  /** Aborts only when the agent ends. */
  readonly agentSignal: AbortSignal;
}

/** Kernel file systems that every container has. */
const kernelMounts = ['/dev', '/proc', '/sys'];
const writeChunkBytes = 2 ** 20;
/**
 * A client this fast, at half the speed of a slow disk, needs no spool: it would release the container only slightly
 * sooner.
 */
const [keepUpBytes, keepUpMs] = [50e6, 1_000];

export async function serveCopy(copy: Copy, request: CopyRequest): Promise<void> {
  const follows = request.kind === 'copyIn' || request.followLink;
  const { found, stat, isMount } = await find(copy, request.path, follows);
  if (request.kind === 'copyIn' && isMount && found.kind === 'file')
    throw new SkepError('InvalidRequest', `${found.path} is a mounted file and cannot be replaced`, {
      hint: "edit the source file, then run 'skep up' or 'skep file set'",
    });
  await (request.kind === 'copyIn' ? copyIn(copy, found) : copyOut(copy, request.path, found, stat));
}

const isIn = (path: string, directory: string): boolean =>
  directory === '/' || `${path}/`.startsWith(`${directory}/`);

async function find({ files, signal }: Copy, typed: string, follows: boolean) {
  const mounts = await files.mounts(signal);
  const follow = async (path: string) => (await files.stat(path, signal))?.linkTarget ?? path;
  const parts = posix.resolve('/', typed).split('/');
  let path = '/';
  // /var/run is often a link into a tmpfs.
  for (const part of parts.slice(1, -1))
    path = mounts.tmpfs.length > 0 ? await follow(posix.join(path, part)) : posix.join(path, part);
  path = posix.join(path, parts.at(-1) ?? '');
  let stat = await files.stat(path, signal);
  if (follows && stat?.linkTarget !== undefined) {
    path = stat.linkTarget;
    stat = await files.stat(path, signal);
  }
  const tmpfs = mounts.tmpfs.map((one) => posix.resolve('/', one));
  const unseen = [...tmpfs, ...kernelMounts];
  const [mount] = [...unseen, ...mounts.others]
    .filter((one) => isIn(path, one))
    .sort((a, b) => b.length - a.length);
  if (mount !== undefined && unseen.includes(mount)) {
    const message = `${mount} is an in-memory file system, which the container engine cannot copy to or from`;
    throw new SkepError('InvalidRequest', message, { hint: tmpfsHint });
  }
  const below = tmpfs.filter((one) => isIn(one, path));
  const found: FoundPath = { path, kind: stat?.kind ?? 'missing', size: stat?.size ?? 0, tmpfs: below };
  return { found, stat, isMount: path === mount };
}

async function copyOut(copy: Copy, typed: string, found: FoundPath, before?: PathStat): Promise<void> {
  const { files, socket, signal } = copy;
  if (before === undefined)
    throw new SkepError('ResourceNotFound', `${found.path} not found in the container`);
  await sendControl(socket, { kind: 'opened', found });
  let after: PathStat | undefined;
  async function* archive(): AsyncGenerator<Uint8Array> {
    // With `/.` the entries lack the name of the directory.
    const tar = files.read(
      typed.endsWith('/.') && found.kind === 'directory' ? `${found.path}/.` : found.path,
      signal,
    );
    yield* copy.remappedTo === undefined ? tar : withContainerOwners(tar, copy.remappedTo);
    after = await files.stat(found.path, signal);
  }
  await sendArchive(copy, archive());
  if (before.kind === 'file' && (after?.size !== before.size || after.modifiedAt !== before.modifiedAt)) {
    const message = `${found.path} changed while it was being copied`;
    await sendControl(socket, { kind: 'notice', code: copyNotices.changed, message });
  }
}

/** A client that keeps up gets the archive straight from the engine. When it falls behind, the spool takes the rest. */
async function sendArchive(copy: Copy, archive: AsyncGenerator<Uint8Array>): Promise<void> {
  const { socket, clock } = copy;
  const pack = framePacker('stdout');
  let spool: Spool | undefined;
  let sentBytes = 0;
  const look = (): void => {
    if (sentBytes < keepUpBytes) spool = new Spool(copy.spoolDirectory, archive, copy.free);
    else timer = clock.after(keepUpMs, look);
    sentBytes = 0;
  };
  let timer = clock.after(keepUpMs, look);
  try {
    for (;;) {
      // A generator serves `next` calls in order, so the spool starts after this chunk.
      const next = await archive.next();
      if (next.done === true) return;
      await socket.send(pack(next.value));
      sentBytes += next.value.length;
      free(next.value);
      if (spool !== undefined) break;
    }
    for await (const chunk of spool.read(dataFrameBytes)) await socket.send(pack(chunk));
  } finally {
    timer.cancel();
    await spool?.close();
  }
}

async function* emptyTar(): AsyncGenerator<Uint8Array> {
  yield new Uint8Array(1_024);
}

function notWritten(error: unknown, directory: string): SkepError {
  const code = error instanceof SkepError && error.code !== 'Internal' ? error.code : 'ResourceConflict';
  return code === 'ResourceNotFound'
    ? new SkepError(code, `the container or the directory ${directory} was removed during the copy`, {
        hint: 'copy it again',
      })
    : new SkepError(code, messageOf(error), { hint: `${directory} may contain a partial copy` });
}

async function copyIn(copy: Copy, found: FoundPath): Promise<void> {
  const { files, socket, signal } = copy;
  const directory = found.kind === 'directory' ? found.path : posix.dirname(found.path);
  if (found.kind === 'missing' && (await files.stat(directory, signal)) === undefined)
    throw new SkepError('ResourceNotFound', `directory ${directory} not found in the container`);
  // Check first, so that the client does not upload gigabytes to a read-only path.
  await files.write(directory, emptyTar(), signal).catch((error: unknown) => {
    if (!/read-only/i.test(messageOf(error))) throw error;
    throw new SkepError('InvalidStateTransition', `${directory} is read-only in the container`, {
      hint: "copy to one of the container's volumes instead",
    });
  });
  await sendControl(socket, { kind: 'opened', found });
  const spool = new Spool(copy.spoolDirectory, dataOf(patientIncoming(socket, 'the client')), copy.free);
  try {
    if (!(await spool.filled)) {
      const message = `not enough space to buffer the copy in ${copy.spoolDirectory} on the host, so files are written as they arrive`;
      await sendControl(socket, { kind: 'notice', code: copyNotices.direct, message });
    }
    // Finish writing a fully received archive even if the client disconnects.
    const tar = spool.read(writeChunkBytes);
    await files.write(directory, tar, copy.agentSignal).catch((error: unknown) => {
      throw notWritten(error, directory);
    });
  } finally {
    await spool.close();
  }
}
