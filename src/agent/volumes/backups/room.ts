/** Keeps copies and imports from filling the disk of the volumes, and bind mounts from filling the backup target. */
import { type Clock, pause } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { withParts } from '../../../base/core/with-parts.ts';
import { requirePoolSpace } from '../free-space.ts';
import type { OpenRepository } from './ports.ts';
import type { Work } from './work.ts';

/** The most free space that an import reserves for services on the same disk. */
const reserveMaxBytes = 512 * 2 ** 20;
/** The most free space in the backup target that is reserved for volumes. */
const targetReserveMaxBytes = 5 * 2 ** 30;

/** Throws unless the bytes fit. A full disk would stop the services that write to it. */
export async function requireRoom({ cell }: Work, bytes: number): Promise<void> {
  await requirePoolSpace(cell.volumes, bytes);

  const { freeBytes } = await cell.volumes.folders.disk();
  const mb = (count: number): number => Math.ceil(count / 2 ** 20);
  if (bytes * 1.1 < freeBytes) return;
  const message = `copying the data requires ${mb(bytes * 1.1)} MiB on the host, but only ${mb(freeBytes)} MiB is free`;
  throw new SkepError('InsufficientResources', message, {
    hint: "run 'skep volume show' to list old copies of the volume that you can delete",
  });
}

/** Aborts `fill` when the disk is nearly full, because an archive's size is unknown and tar would keep writing. */
export function whileThereIsRoom(
  { cell, signal }: Work,
  what: 'the archive' | 'the copy',
  fill: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const check = async (): Promise<void> => {
    await requirePoolSpace(cell.volumes);
    const { freeBytes, totalBytes } = await cell.volumes.folders.disk();
    if (freeBytes < Math.min(reserveMaxBytes, totalBytes / 10))
      throw new SkepError('InsufficientResources', `not enough disk space on the host for ${what}`, {
        hint:
          what === 'the copy'
            ? 'free up disk space on the host'
            : 'free up disk space, or choose another host with --host HOST',
      });
  };
  return runWhile(check, cell.clock, signal, fill);
}

/** Returns a repository whose passes fail before they take the space that the volumes' backups need. */
export function leavingRoomForVolumes(repository: OpenRepository, clock: Clock): OpenRepository {
  const check = async (): Promise<void> => {
    const space = await repository.space();
    if (space && space.freeBytes < Math.min(targetReserveMaxBytes, space.totalBytes / 10))
      throw new SkepError(
        'InsufficientResources',
        'the backup target is nearly full, and its remaining space is reserved for volumes',
      );
  };
  return withParts(repository, {
    pass: (folder, options) =>
      runWhile(check, clock, options.signal, (signal) => repository.pass(folder, { ...options, signal })),
  });
}

/** Runs `check` four times a second, and aborts `work` with its error. */
async function runWhile<T>(
  check: () => Promise<void>,
  clock: Clock,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const [failed, over] = [new AbortController(), new AbortController()];
  const watch = async (): Promise<void> => {
    do await check();
    while (await pause(clock, 250, over.signal));
  };
  watch().catch((error: unknown) => failed.abort(error));
  return await work(AbortSignal.any([signal, failed.signal])).finally(() => over.abort());
}
