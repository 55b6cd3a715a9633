/** Watches for containers that Skep does not manage, but that write to a service's data. */

import type { AssignedVolumes } from '../../api/volumes/volume-protocol.ts';
import { messageOf } from '../../base/core/errors.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { volumeNotesMax } from '../../model/volume-disk.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Container } from '../core/container.ts';
import type { EngineContainer, Foreign } from '../foreign.ts';
import type { AdoptedVolumes } from './adopted.ts';
import { checkOriginals } from './originals.ts';

type Writers = NonNullable<CellPresence['outsideWriters']>;

interface Options {
  running(): readonly Container[];
  assigned(): AssignedVolumes;
  readonly adopted: Pick<AdoptedVolumes, 'exposedAmong'>;
  /** Called when the presence changes. */
  onChange(): void;
}

type Report = Pick<CellPresence, 'outsideWriters' | 'runningOriginals' | 'exposedVolumes'>;

export class OutsideWriters {
  readonly #loop: Loop | undefined;
  #report: Report = {};
  #isWatching = false;

  constructor(cell: CellParts, options: Options) {
    const { foreign } = cell;
    if (foreign === undefined) return;

    const pass = async (): Promise<void> => {
      if (cell.engine.status.ok) await this.#check({ ...cell, foreign }, options);
    };
    const pace = { everyMs: defaults.cellSweepMs, debounceMs: 0, maxDelayMs: 0 };
    this.#loop = startLoop({ ...cell, ...pace, name: 'outside-writers', pass });
  }

  get done(): Promise<void> | undefined {
    return this.#loop?.done;
  }

  /** Called when the assignments change, so that the watch begins with the first migration. */
  heard({ originals = [], records }: AssignedVolumes): void {
    if (!this.#isWatching && (originals.length > 0 || records.some(({ adoptedSet }) => adoptedSet)))
      this.#loop?.wake();
  }

  forPresence(): Report {
    return this.#report;
  }

  async #check(cell: CellParts & { readonly foreign: Foreign }, options: Options): Promise<void> {
    const [running, assigned] = [options.running(), options.assigned()];
    const hasMigrated =
      assigned.originals !== undefined || assigned.records.some(({ adoptedSet }) => adoptedSet);
    if (hasMigrated) this.#watch(cell);

    const isNeeded = hasMigrated || running.some(({ identity }) => identity.volumes);
    const listed = isNeeded ? await cell.foreign.containers(undefined, cell.signal) : [];
    const runningOriginals = await checkOriginals(cell, assigned, running, listed);
    const others = listed.filter(
      ({ name, isManaged }) =>
        !isManaged &&
        !runningOriginals.some((one) => one.container === name && one.isOnLiveData && one.isFrozen),
    );
    const outsideWriters = await findWriters(cell, running, others);
    const exposedVolumes = options.adopted.exposedAmong(assigned.records).slice(0, volumeNotesMax);

    const report = {
      ...(exposedVolumes.length > 0 && { exposedVolumes }),
      ...(outsideWriters.length > 0 && { outsideWriters }),
      ...(runningOriginals.length > 0 && { runningOriginals }),
    };
    if (JSON.stringify(report) === JSON.stringify(this.#report)) return;
    const restarted = runningOriginals.map(({ project, service }) => ({ project, service }));
    this.#report = report;
    options.onChange();
    if (restarted.length > 0)
      await cell.links.request(
        'reportVolumes',
        { sizes: [], deleted: [], restarted },
        { signal: cell.signal },
      );
  }

  /** A second database must be frozen within moments. If the connection ends, the next pass reopens it. */
  #watch({ foreign, log, signal }: CellParts & { readonly foreign: Foreign }): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    foreign
      .watchCompose(() => this.#loop?.wake(), signal)
      .catch((error: unknown) => log.debug('original.watch_ended', { reason: messageOf(error) }))
      .finally(() => (this.#isWatching = false));
  }
}

/** Ignores mounts of a parent directory, which tools such as Portainer use to browse all volumes. */
async function findWriters(
  { volumes }: CellParts,
  running: readonly Container[],
  others: readonly EngineContainer[],
): Promise<Writers> {
  if (others.length === 0) return [];
  const mounted = running.flatMap(({ identity }) => identity.volumes ?? []);
  const sets = new Set(mounted.map(({ setId }) => setId));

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
