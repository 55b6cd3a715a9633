/** Makes local copies of volumes at a single point in time, for a rehearsal. */

import type { AskOf, Copied, Measured } from '../../../api/volumes/backup-asks.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { isPointId } from '../../../model/restore-point.ts';
import { inAll } from '../nesting.ts';
import { withCopy } from './browse.ts';
import { copyInOnePause, pauseTooShort } from './one-pause.ts';
import { requireRoom, whileThereIsRoom } from './room.ts';
import { fillSet, type Work } from './work.ts';

type Ask = AskOf<'copyVolumes'>;
type Copy = Ask['copies'][number];

export async function measure({ cell, signal }: Work, { volumes }: AskOf<'measure'>): Promise<Measured> {
  const { folders } = cell.volumes;
  const sets: Measured['sets'] = [];
  for (const volume of volumes) {
    await cell.volumes.dataPath(volume);
    const bytes = await folders.size(volume.data, { signal });
    sets.push({ bytes, canSnapshot: await cell.volumes.canSnapshot(volume.data) });
  }
  const { freeBytes, totalBytes } = await folders.disk();
  const reclaimable = (await cell.volumes.points?.reclaimableBytes()) ?? 0;
  return { sets, freeBytes: Math.min(totalBytes, freeBytes + reclaimable), totalBytes };
}

/** The new copies stay marked as incomplete, so the cell deletes them automatically if they are never claimed. */
export async function copyVolumes(work: Work, ask: Ask): Promise<Copied> {
  const { volumes } = work.cell;
  const clonable: Copy[] = [];
  for (const copy of ask.copies) {
    await volumes.dataPath(copy.volume);
    if (await volumes.canSnapshot(copy.volume.data)) clonable.push(copy);
  }

  const attempt = (snapshots: readonly Copy[]): Promise<Copied> =>
    inAll(
      ask.copies,
      ({ volume, set }, next) => volumes.using(volume.data, () => fillSet(work, set, next)),
      async () => ({
        pauseMs: Math.round(await copyInPasses(work, ask, snapshots)),
        snapshots: snapshots.map(({ set }) => set.id),
      }),
    );
  return await attempt(clonable).catch((error: unknown) => {
    // Fall back to copying, because cloning a heavily fragmented file takes longer than a copy's final pass.
    if (clonable.length > 0 && error instanceof SkepError && error.code === 'Timeout') return attempt([]);
    throw error;
  });
}

/** Checks free space, then copies. Returns the duration of the pause. */
async function copyInPasses(work: Work, ask: Ask, snapshots: readonly Copy[]): Promise<number> {
  const { cell, signal } = work;
  const copies = ask.copies.map((copy) => ({
    volume: copy.volume,
    to: copy.set.id,
    isSnapshot: snapshots.includes(copy),
  }));
  let bytes = 0;
  for (const { volume, isSnapshot } of copies)
    if (!isSnapshot) bytes += await cell.volumes.folders.size(volume.data, { signal });
  await requireRoom(work, bytes);

  const paused = await copyInOnePause(work, copies, ask.pauseLimitMs);
  if (paused === undefined) throw await pauseTooShort(work, ask.pauseLimitMs);
  return paused.pausedMs;
}

/** Takes no lock on the volumes, so it delays no sync or failover. It fails if a sync reuses a source meanwhile. */
export async function cloneCopies(work: Work, { copies }: AskOf<'cloneCopies'>): Promise<object> {
  const { volumes } = work.cell;
  const { folders, points } = volumes;

  for (const { source, set } of copies) {
    const { setId, volumeId } = source;
    const isSnapshot = await volumes.canSnapshot(setId);
    const clone = (signal: AbortSignal) =>
      points && isPointId(setId)
        ? points.directories.copyOut({ pointId: setId, volumeId }, folders.pathOf(set.id), isSnapshot, signal)
        : folders.copy(setId, set.id, { isSnapshot, signal });
    await fillSet(work, set, () => withCopy(work, source, () => whileThereIsRoom(work, 'the copy', clone)));
  }
  return {};
}
