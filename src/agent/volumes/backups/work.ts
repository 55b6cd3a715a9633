/** What all work on backups, exports and imports gets. */

import { randomName } from '../../../base/core/rng.ts';
import type { CellContext } from '../../cell-context.ts';
import type { SetNames } from '../core/set-label.ts';
import type { BackupTools } from './ports.ts';

export type BackupCell = Pick<
  CellContext,
  'volumes' | 'hostPaths' | 'foreign' | 'clock' | 'rng' | 'log' | 'signal'
> & {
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
  report(text: string): void;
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

/** Tries to remove a set. The cell later deletes an incomplete one that stays. */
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
