/** What all work on backups, exports and imports gets. */

import { SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import type { CellContext } from '../../cell-context.ts';
import { inAll } from '../copy-sender.ts';
import type { SetNames } from '../core/set-label.ts';
import { type Paused, PauseTooLong } from '../pauses.ts';
import type { BackupTools } from './ports.ts';

export type BackupCell = Pick<CellContext, 'volumes' | 'clock' | 'rng' | 'log' | 'signal'> & {
  readonly runtime: Pick<CellContext['runtime'], 'exec'>;
  readonly engine: { readonly status: Pick<CellContext['engine']['status'], 'remappedTo'> };
  readonly secrets: Pick<CellContext['secrets'], 'hider'>;
};

export interface Work extends BackupTools {
  readonly cell: BackupCell;
  /** Aborts when nobody waits for the answer any more. */
  readonly signal: AbortSignal;
  /** How long each pause took that reached its limit. */
  readonly failedPausesMs: number[];
  /** Says what the cell is doing now. */
  tell(text: string): void;
}

export interface HomeVolume extends Omit<SetNames, 'volumeId'> {
  readonly data: string;
}

/** Begins a set and fills it. If that fails, the set is removed. */
export function fillSet<T>({ cell }: Work, set: SetNames, fill: (folder: string) => Promise<T>): Promise<T> {
  const { folders } = cell.volumes;
  return cell.volumes.using(set.id, async () => {
    await folders.begin(set);
    try {
      return await fill(folders.pathOf(set.id));
    } catch (error) {
      await removeSet(cell, set.id);
      throw error;
    }
  });
}

/** The cell later deletes an incomplete set that stays. */
const removeSet = ({ volumes, signal }: BackupCell, id: string): Promise<void> =>
  volumes.folders.remove(id, { signal }).catch(() => undefined);

/** Gives the work an empty set for a copy of the volume, and removes it afterwards. */
export function withScratch<T>(work: Work, volume: HomeVolume, use: (id: string) => Promise<T>): Promise<T> {
  const id = randomName(work.cell.rng);
  return fillSet(work, { ...volume, id, volumeId: volume.id }, async () => {
    const result = await use(id);
    await removeSet(work.cell, id);
    return result;
  });
}

/**
 * Makes snapshots of the volumes in one pause. `use` gets their directories, in the same order. Undefined: a disk cannot
 * make snapshots, or they take too long, as they do with very many files.
 */
export async function withSnapshots<T>(
  work: Work,
  volumes: readonly HomeVolume[],
  limitMs: number,
  use: (folders: readonly string[], paused: Paused<void>) => Promise<T>,
  alsoInPause?: (signal: AbortSignal) => Promise<void>,
): Promise<T | undefined> {
  const { cell, signal } = work;
  const { folders } = cell.volumes;
  for (const { data } of volumes) if (!(await cell.volumes.canSnapshot(data))) return undefined;
  const copies: { from: string; to: string }[] = [];
  const withCopy = (volume: HomeVolume, next: () => Promise<T | undefined>) =>
    withScratch(work, volume, (to) => {
      copies.unshift({ from: volume.data, to });
      return next();
    });
  return await inAll(volumes, withCopy, async () => {
    work.tell('makes a snapshot');
    // A reflink writes the dirty pages of each file, and that should not happen in the pause.
    for (const { from } of copies) await work.files.flush(folders.pathOf(from), signal);
    const paused = await inPause(work, volumes, limitMs, async (within) => {
      for (const { from, to } of copies) await folders.copy(from, to, { isSnapshot: true, signal: within });
      await alsoInPause?.(within);
    });
    return (
      paused &&
      (await use(
        copies.map(({ to }) => folders.pathOf(to)),
        paused,
      ))
    );
  });
}

/** Undefined: the pause has reached its limit. */
async function inPause<T>(
  { cell, signal, failedPausesMs }: Work,
  volumes: readonly HomeVolume[],
  limitMs: number,
  use: (signal: AbortSignal) => Promise<T>,
): Promise<Paused<T> | undefined> {
  try {
    return await cell.volumes.whilePaused(
      volumes.map(({ id }) => id),
      { limitMs, signal },
      use,
    );
  } catch (error) {
    if (!(error instanceof PauseTooLong)) throw error;
    failedPausesMs.push(error.pausedMs);
    return undefined;
  }
}

export interface Passes<T> {
  /** Copies while the containers run. */
  live(): Promise<void>;
  /** Does what the last pass needs and what can be done before the pause. */
  prepare(): Promise<void>;
  paused(signal: AbortSignal): Promise<T>;
}

/** Live passes leave little for the paused one, and only that one is whole. */
export async function inPasses<T>(
  work: Work,
  volumes: readonly HomeVolume[],
  limitMs: number,
  passes: Passes<T>,
) {
  const { clock } = work.cell;
  for (let tries = 0; tries < 2; tries++) {
    const startedAt = clock.monotonic();
    await passes.live();
    if (clock.monotonic() - startedAt > limitMs / 2) await passes.live();
    await passes.prepare();
    work.tell('pauses the containers and reads the rest');
    const paused = await inPause(work, volumes, limitMs, (signal) => passes.paused(signal));
    if (paused !== undefined) return paused;
  }
  throw new SkepError('Timeout', `a pause of ${limitMs / 1_000} s was too short, twice`, {
    hint: 'allow a longer one with --pause-limit, or choose a quieter time',
  });
}
