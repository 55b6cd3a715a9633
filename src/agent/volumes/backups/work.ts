/** The shared context for backup, export and import jobs. */

import { randomName } from '../../../base/core/rng.ts';
import type { CellContext } from '../../cell-context.ts';
import type { SetNames } from '../core/set-label.ts';
import type { BackupTools } from './ports.ts';

export type BackupCell = Pick<
  CellContext,
  'volumes' | 'hostPaths' | 'foreign' | 'clock' | 'rng' | 'log' | 'signal'
> & {
  readonly checks?: Pick<CellContext['checks'], 'holds'>;
  readonly config: Pick<CellContext['config'], 'allowAdopting'>;
  readonly runtime: Pick<CellContext['runtime'], 'exec'>;
  readonly engine: { readonly status: Pick<CellContext['engine']['status'], 'remappedTo'> };
  readonly secrets: Pick<CellContext['secrets'], 'hider' | 'argsOf'>;
};

export interface Work extends BackupTools {
  readonly cell: BackupCell;
  /** Aborts when the caller stops waiting for the result. */
  readonly signal: AbortSignal;
  /** The duration of each pause that hit its time limit. */
  readonly failedPausesMs: number[];
  /** Reports the current step. */
  report(text: string): void;
}

export interface HomeVolume extends Omit<SetNames, 'volumeId'> {
  readonly data: string;
}

/** Creates and populates a volume copy. Removes it on failure. */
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

/** Tries to remove a copy. The cell cleans up leftover incomplete copies later. */
const removeSet = ({ volumes, signal }: BackupCell, id: string): Promise<void> =>
  volumes.folders.remove(id, { signal }).catch(() => undefined);

/** Runs `use` with an empty scratch copy, and removes the copy afterwards. */
export function withScratch<T>(work: Work, volume: HomeVolume, use: (id: string) => Promise<T>): Promise<T> {
  const id = randomName(work.cell.rng);
  return fillSet(work, { ...volume, id, volumeId: volume.id }, async () => {
    const result = await use(id);
    await removeSet(work.cell, id);
    return result;
  });
}
