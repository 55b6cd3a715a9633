/** Watches for containers that Skep does not manage, but that write to a volume while a service is using it. */

import { type Loop, startLoop } from '../../base/loop.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { volumeNotesMax } from '../../model/volume-disk.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Container } from '../core/container.ts';
import type { Foreign } from '../foreign.ts';

type Writers = NonNullable<CellPresence['outsideWriters']>;

export class OutsideWriters {
  readonly #loop: Loop | undefined;
  #writers: Writers = [];

  constructor(cell: CellParts, running: () => readonly Container[]) {
    const { foreign } = cell;
    if (foreign === undefined) return;

    const pass = async (): Promise<void> => {
      if (cell.engine.status.ok) this.#writers = await findWriters(cell, foreign, running());
    };
    const pace = { everyMs: defaults.cellSweepMs, debounceMs: 0, maxDelayMs: 0 };
    this.#loop = startLoop({ ...cell, ...pace, name: 'outside-writers', pass });
  }

  get done(): Promise<void> | undefined {
    return this.#loop?.done;
  }

  forPresence(): Pick<CellPresence, 'outsideWriters'> {
    return this.#writers.length === 0 ? {} : { outsideWriters: this.#writers };
  }
}

/** Ignores mounts of a parent directory, which tools such as Portainer use to browse all volumes. */
async function findWriters(
  { volumes, signal }: CellParts,
  foreign: Foreign,
  running: readonly Container[],
): Promise<Writers> {
  const mounted = running.flatMap(({ identity }) => identity.volumes ?? []);
  const sets = new Set(mounted.map(({ setId }) => setId));
  if (sets.size === 0) return [];
  const others = (await foreign.containers(undefined, signal)).filter(({ isManaged }) => !isManaged);
  if (others.length === 0) return [];

  const writers: Writers = [];
  for (const set of [...sets].sort()) {
    const { docker } = (await volumes.folders.read(set)) ?? {};
    const path = volumes.folders.pathOf(set);
    for (const { name, mounts } of others) {
      if (
        mounts.some(({ source, volume }) =>
          volume === undefined ? isWithin(source, path) : volume === docker?.name,
        )
      )
        writers.push({ set, container: name });
    }
  }
  return writers.slice(0, volumeNotesMax);
}
