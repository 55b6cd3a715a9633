/** Exports a volume as a tar archive, and imports an archive into a new copy. */

import { PassThrough } from 'node:stream';
import { framePacker } from '../../../api/cells/stream-frames.ts';
import { type AskOf, dataOf } from '../../../api/volumes/backup-asks.ts';
import { free } from '../../../base/buffers.ts';
import { within } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { incoming } from '../../../base/incoming.ts';
import type { Socket } from '../../../base/socket.ts';
import { beginImport } from '../host-directories.ts';
import { pauseTooShort, withCopies } from './one-pause.ts';
import { requireRoom, whileThereIsRoom } from './room.ts';
import { fillSet, type Work } from './work.ts';

/** A generous timeout, because the client may be attached to a slow pipe. */
const clientDeadlineMs = 10 * 60_000;

/** Frees each chunk, so that memory use does not depend on garbage collection. Await each write before the next. */
export function clientWriter({ cell }: Work, socket: Socket): (chunk: Uint8Array) => Promise<void> {
  const late = () => new SkepError('Timeout', 'the client has not read any data for 10 minutes');
  const pack = framePacker('stdout');

  return async (chunk) => {
    await within(cell.clock, clientDeadlineMs, late, socket.send(pack(chunk)));
    free(chunk);
  };
}

/** Sends a tar of a copy of the volume, so a slow client never lengthens the pause. */
export async function exportVolume(work: Work, socket: Socket, { volume, pauseLimitMs }: AskOf<'export'>) {
  const { cell, files, signal } = work;
  const { folders } = cell.volumes;
  await cell.volumes.dataPath(volume);

  const write = clientWriter(work, socket);
  const pack = async ([folder = '']: readonly string[]): Promise<true> => {
    work.report('sending the archive');
    await files.pack(folder, write, signal);
    return true;
  };
  const packCopy = (isSnapshot: boolean) =>
    withCopies(work, [volume], { limitMs: pauseLimitMs, isSnapshot }, pack);
  await cell.volumes.using(volume.data, async () => {
    if ((await cell.volumes.canSnapshot(volume.data)) && (await packCopy(true))) return;
    await requireRoom(work, await folders.size(volume.data, { signal }));
    if (!(await packCopy(false))) throw await pauseTooShort(work, pauseLimitMs);
  });
}

export async function importVolume(
  work: Work,
  socket: Socket,
  { set, hostPath }: AskOf<'import'>,
): Promise<void> {
  const { cell, files, signal } = work;
  const source = hostPath === undefined ? undefined : await beginImport(cell, hostPath, signal);
  const archive = source
    ? packDirectory(work, source.path)
    : dataOf(incoming(socket, 'the client', cell.clock, clientDeadlineMs));

  await fillSet(work, set, async (folder) => {
    work.report(source ? `copying ${source.path}` : 'extracting the archive');
    await whileThereIsRoom(work, 'the archive', (inner) => files.unpack(folder, archive, inner));
    await source?.confirm(set.id);
    const { remappedTo } = cell.engine.status;
    if (remappedTo !== undefined) await files.shiftOwners(folder, remappedTo, signal);
    await files.flush(folder, signal);
  });
}

/** Streams a directory as a tar archive. It throws if tar fails, as it does when a file changes while it is read. */
async function* packDirectory({ files, signal }: Work, directory: string): AsyncGenerator<Uint8Array> {
  const stream = new PassThrough({ signal }).on('error', () => undefined);
  const write = (chunk: Uint8Array) =>
    new Promise<void>(
      (resolve, reject) => void stream.write(chunk, (error) => (error ? reject(error) : resolve())),
    );
  files.pack(directory, write, signal).then(
    () => stream.end(),
    (error: unknown) => stream.destroy(error as Error),
  );
  yield* stream;
}
