/** Exports a volume as a tar, and fills a new set from one. */

import { packFrame } from '../../../api/cells/stream-frames.ts';
import { type AskOf, dataOf } from '../../../api/volumes/backup-asks.ts';
import { pause, within } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { incoming } from '../../../base/incoming.ts';
import type { Socket } from '../../../base/socket.ts';
import { fillSet, inPasses, type Work, withScratch, withSnapshots } from './work.ts';

/** The other end may be a slow pipe. */
const clientDeadlineMs = 10 * 60_000;
/** An import leaves this much to the services that write to the same disk. */
const reserveMaxBytes = 512 * 2 ** 20;

/** The tar is made of a copy, so a slow client never lengthens the pause. */
export async function exportVolume(work: Work, socket: Socket, { volume, pauseLimitMs }: AskOf<'export'>) {
  const { cell, files, signal } = work;
  const { folders } = cell.volumes;
  const from = await cell.volumes.dataPath(volume);
  const late = () => new SkepError('Timeout', 'the client has read nothing for 10 minutes');
  const write = (chunk: Uint8Array) =>
    within(cell.clock, clientDeadlineMs, late, socket.send(packFrame('stdout', chunk)));
  const pack = async (folder: string): Promise<true> => {
    work.tell('sends the archive');
    await files.pack(folder, write, signal);
    return true;
  };
  await cell.volumes.using(volume.data, async () => {
    if (await withSnapshots(work, [volume], pauseLimitMs, ([snapshot = '']) => pack(snapshot))) return;
    await requireRoom(work, await folders.size(volume.data, { signal }));
    await withScratch(work, volume, async (id) => {
      const to = folders.pathOf(id);
      const mirror = files.mirror(from, to);
      await inPasses(work, [volume], pauseLimitMs, {
        live() {
          work.tell('copies the volume on its disk');
          return mirror(true, signal);
        },
        prepare: () => Promise.resolve(),
        paused: (inner) => mirror(false, inner),
      });
      await pack(to);
    });
  });
}

/** A full disk would stop the services that write to it. */
export async function requireRoom({ cell }: Work, bytes: number): Promise<void> {
  const { freeBytes } = await cell.volumes.folders.disk();
  const mb = (count: number): number => Math.ceil(count / 2 ** 20);
  if (bytes * 1.1 < freeBytes) return;
  const message = `a copy of the data needs ${mb(bytes * 1.1)} MiB on the cell, but ${mb(freeBytes)} MiB are free`;
  throw new SkepError('InsufficientResources', message, {
    hint: '`skep volume show` lists old copies that you can remove',
  });
}

export function importVolume(work: Work, socket: Socket, { set }: AskOf<'import'>): Promise<void> {
  const { cell, files, signal } = work;
  const archive = dataOf(incoming(socket, 'the client', cell.clock, clientDeadlineMs));
  return fillSet(work, set, async (folder) => {
    work.tell('unpacks the archive');
    await whileThereIsRoom(work, 'the archive', (inner) => files.unpack(folder, archive, inner));
    const { remappedTo } = cell.engine.status;
    if (remappedTo !== undefined) await files.shiftOwners(folder, remappedTo, signal);
    await files.flush(folder, signal);
  });
}

/** Nobody knows how large an archive is, and tar would continue after it has filled the disk. */
export async function whileThereIsRoom(
  { cell, signal }: Work,
  what: 'the archive' | 'the copy',
  fill: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const [full, over] = [new AbortController(), new AbortController()];
  const watch = async (): Promise<void> => {
    do {
      const { freeBytes, totalBytes } = await cell.volumes.folders.disk();
      if (freeBytes < Math.min(reserveMaxBytes, totalBytes / 10))
        throw new SkepError('InsufficientResources', `${what} does not fit on the disk of the cell`, {
          hint: what === 'the copy' ? 'make room there' : 'make room, or name another cell with --cell CELL',
        });
    } while (await pause(cell.clock, 250, over.signal));
  };
  watch().catch((error: unknown) => full.abort(error));
  await fill(AbortSignal.any([signal, full.signal])).finally(() => over.abort());
}
