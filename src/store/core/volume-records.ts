/** The records of volumes, with indexes that find them by cell and find their users. */

import { setOrDelete } from '../../base/core/collections.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import type { Discard, Volume } from '../../model/volume.ts';
import { unfinishedCopies } from '../../model/volume.ts';
import { hasMounts, volumeMounts, type WithMounts } from '../../model/volume-use.ts';
import type { Versioned } from './versioned.ts';

export interface VolumeState {
  /** All volumes, keyed by `volumeKey`. */
  readonly all: ReadonlyMap<string, Versioned<Volume>>;
  /** Keys of the volumes that each cell stores any copy of. */
  readonly byCell: ReadonlyMap<CellId, ReadonlySet<string>>;
  /** The copies that each cell must delete, by ID. */
  readonly discards: ReadonlyMap<CellId, ReadonlyMap<string, Versioned<Discard>>>;
  /** The LRPs that may mount a volume of this name, in any application and any kept definition. */
  lrpsNaming(name: string): ProcessGuid[];
  /** Like `lrpsNaming`, for tasks, including completed ones. */
  tasksNaming(name: string): TaskGuid[];
}

interface Marks {
  readonly volumes: Set<string>;
  readonly volumeCells: Set<CellId>;
}

/**
 * Indexes workloads by mounted volume name. Reference-counted, because an LRP can mount a volume in several
 * definitions.
 */
class Namers<Guid extends string> {
  readonly #byName = new Map<string, Map<Guid, number>>();

  change(guid: Guid, before: WithMounts | undefined, after: WithMounts | undefined): void {
    if (before && hasMounts(before)) this.#count(guid, before, -1);
    if (after && hasMounts(after)) this.#count(guid, after, 1);
  }

  /** A mount of `data` with `each` also matches `data.0` and `data.host-a.example.com`. */
  of(name: string): Guid[] {
    const parts = name.split('.');
    const names = parts.map((_, last) => parts.slice(0, last + 1).join('.'));
    return [...new Set(names.flatMap((name) => [...(this.#byName.get(name)?.keys() ?? [])]))].sort();
  }

  #count(guid: Guid, work: WithMounts, step: number): void {
    for (const { volume } of volumeMounts(work)) {
      const counts = this.#byName.get(volume) ?? new Map<Guid, number>();
      const count = (counts.get(guid) ?? 0) + step;
      if (count > 0) counts.set(guid, count);
      else counts.delete(guid);
      if (counts.size > 0) this.#byName.set(volume, counts);
      else this.#byName.delete(volume);
    }
  }
}

const cellsOf = (volume: Volume | undefined): CellId[] =>
  volume === undefined
    ? []
    : [volume.home ?? [], [...volume.sets, ...unfinishedCopies(volume)].map(({ cellId }) => cellId)].flat();

/** Serialises the fields that determine whether, where and on which data a volume's containers run. */
const termsOf = (volume: Volume | undefined): string =>
  volume === undefined
    ? ''
    : JSON.stringify([
        volume.id,
        volume.home,
        volume.epoch,
        volume.isNew,
        volume.failover?.isReady,
        volume.mirror?.pairedWith,
        volume.hostnames,
        volume.hold,
      ]);

export class VolumeRecords implements VolumeState {
  readonly all = new Map<string, Versioned<Volume>>();
  readonly byCell = new Map<CellId, Set<string>>();
  readonly discards = new Map<CellId, Map<string, Versioned<Discard>>>();
  readonly lrps = new Namers<ProcessGuid>();
  readonly tasks = new Namers<TaskGuid>();

  lrpsNaming(name: string): ProcessGuid[] {
    return this.lrps.of(name);
  }

  tasksNaming(name: string): TaskGuid[] {
    return this.tasks.of(name);
  }

  setDiscard(
    { cellId, id }: Pick<Discard, 'cellId' | 'id'>,
    record: Versioned<Discard> | undefined,
    touched: Marks,
  ) {
    touched.volumeCells.add(cellId);
    const sets = this.discards.get(cellId) ?? new Map<string, Versioned<Discard>>();
    setOrDelete(sets, id, record);
    setOrDelete(this.discards, cellId, sets.size === 0 ? undefined : sets);
  }

  /** Returns true if the change affects the volume's users, which copy progress does not. */
  set(key: string, record: Versioned<Volume> | undefined, touched: Marks): boolean {
    const before = this.all.get(key)?.value;
    touched.volumes.add(key);
    for (const cellId of cellsOf(before)) {
      touched.volumeCells.add(cellId);
      const keys = this.byCell.get(cellId);
      keys?.delete(key);
      if (keys?.size === 0) this.byCell.delete(cellId);
    }

    for (const cellId of cellsOf(record?.value)) {
      touched.volumeCells.add(cellId);
      this.byCell.set(cellId, (this.byCell.get(cellId) ?? new Set<string>()).add(key));
    }
    setOrDelete(this.all, key, record);
    return termsOf(before) !== termsOf(record?.value);
  }
}
