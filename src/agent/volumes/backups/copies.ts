/** Copies volumes on their own disk, for a rehearsal. All of them hold the same moment. */

import type { AskOf, Copied, Measured } from '../../../api/volumes/backup-asks.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { inAll } from '../copy-sender.ts';
import type { Paused } from '../pauses.ts';
import { requireRoom, whileThereIsRoom } from './archives.ts';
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
  return { sets, freeBytes, totalBytes };
}

/** Leaves the new sets incomplete, so the cell deletes them by itself if nobody asks for them again. */
export async function copyVolumes(work: Work, ask: Ask): Promise<Copied> {
  const { volumes } = work.cell;
  const fast: Copy[] = [];
  for (const one of ask.copies) {
    await volumes.dataPath(one.volume);
    if (await volumes.canSnapshot(one.volume.data)) fast.push(one);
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
  return await attempt(fast).catch((error: unknown) => {
    // A snapshot of very many files takes longer than the last pass of a copy.
    if (fast.length > 0 && error instanceof SkepError && error.code === 'Timeout') return attempt([]);
    throw error;
  });
}

/** Live passes leave little for the paused one. Returns how long that took. */
async function copyInPasses(work: Work, ask: Ask, snapshots: readonly Copy[]): Promise<number> {
  const { cell, files, signal } = work;
  const { folders } = cell.volumes;
  const slow = ask.copies.filter((one) => !snapshots.includes(one));
  let bytes = 0;
  for (const { volume } of slow) bytes += await folders.size(volume.data, { signal });
  await requireRoom(work, bytes);
  const mirrors = slow.map(({ volume, set }) =>
    files.mirror(folders.pathOf(volume.data), folders.pathOf(set.id)),
  );
  work.tell('copies the volumes on its disk');
  await whileThereIsRoom(work, 'the copy', async (within) => {
    // The second pass brings what was written during the first.
    for (const mirror of [...mirrors, ...mirrors]) await mirror(true, within);
  });
  // A reflink writes the dirty pages of each file, and that should not happen in the pause.
  for (const { volume } of snapshots) await files.flush(folders.pathOf(volume.data), signal);
  const { pausedMs } = await inOnePause(work, ask, async (within) => {
    for (const { volume, set } of snapshots)
      await folders.copy(volume.data, set.id, { isSnapshot: true, signal: within });
    for (const mirror of mirrors) await mirror(false, within);
  }).catch((error: unknown) => {
    if (!(error instanceof SkepError) || error.code !== 'Timeout') throw error;
    const hint = 'allow a longer one with --pause-limit, or choose a quieter time';
    throw new SkepError('Timeout', error.message, { hint });
  });
  return pausedMs;
}

function inOnePause(
  { cell: { volumes }, signal }: Work,
  { copies, pauseLimitMs }: Ask,
  use: (signal: AbortSignal) => Promise<void>,
): Promise<Paused<void>> {
  const ids = copies.map(({ volume }) => volume.id);
  return volumes.whilePaused(ids, { limitMs: pauseLimitMs, signal }, use);
}
