/** Keeps copies and imports from filling the disk of the volumes. */
import { pause } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { requirePoolSpace } from '../free-space.ts';
import type { Work } from './work.ts';

/** The most free space that an import reserves for services on the same disk. */
const reserveMaxBytes = 512 * 2 ** 20;

/** Throws unless the bytes fit. A full disk would stop the services that write to it. */
export async function requireRoom({ cell }: Work, bytes: number): Promise<void> {
  await requirePoolSpace(cell.volumes.folders, bytes);

  const { freeBytes } = await cell.volumes.folders.disk();
  const mb = (count: number): number => Math.ceil(count / 2 ** 20);
  if (bytes * 1.1 < freeBytes) return;
  const message = `copying the data requires ${mb(bytes * 1.1)} MiB on the host, but only ${mb(freeBytes)} MiB is free`;
  throw new SkepError('InsufficientResources', message, {
    hint: "run 'skep volume show' to list old copies of the volume that you can delete",
  });
}

/** Aborts `fill` when the disk is nearly full, because an archive's size is unknown and tar would keep writing. */
export async function whileThereIsRoom(
  { cell, signal }: Work,
  what: 'the archive' | 'the copy',
  fill: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const [full, over] = [new AbortController(), new AbortController()];
  const watch = async (): Promise<void> => {
    do {
      await requirePoolSpace(cell.volumes.folders);
      const { freeBytes, totalBytes } = await cell.volumes.folders.disk();
      if (freeBytes < Math.min(reserveMaxBytes, totalBytes / 10))
        throw new SkepError('InsufficientResources', `not enough disk space on the host for ${what}`, {
          hint:
            what === 'the copy'
              ? 'free up disk space on the host'
              : 'free up disk space, or choose another host with --host HOST',
        });
    } while (await pause(cell.clock, 250, over.signal));
  };
  watch().catch((error: unknown) => full.abort(error));
  await fill(AbortSignal.any([signal, full.signal])).finally(() => over.abort());
}
