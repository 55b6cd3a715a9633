/**
 * Keeps the disk of a cell in line with the records of its volumes. It stamps sets, stops containers whose set is no
 * longer the active copy, deletes what an operator has removed, and reports what it finds.
 */

import { type AssignedVolume, type AssignedVolumes, hasDrifted } from '../../api/volumes/volume-protocol.ts';
import { pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { type KeyedQueue, keyedQueue } from '../../base/keyed-queue.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import type { VolumeDisk } from '../../model/volume-disk.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { CellContext } from '../cell-context.ts';
import type { CellOptions } from '../cell-parts.ts';
import type { Assigned } from '../core/assignments.ts';
import type { Container } from '../core/container.ts';
import { CopyChecker } from './copy-checker.ts';
import type { SetLabel } from './core/set-label.ts';
import { isAbandoned, isCutOff, isDiscarded, notesOn, stampFor } from './core/set-state.ts';
import type { VolumeDirectories } from './directories.ts';
import { undoFill } from './fill.ts';

const abandonedMs = 3_600_000;
/** A discarded set that is still in use is looked at again after this time. */
const inUseMs = 2_000;
/** A new volume fills fast, so it is measured often at first. */
const measure = { firstMs: 20_000, maxMs: 600_000 } as const;
/** Walking through one volume takes at most this share of the time. */
const measureShare = 1 / 500;
const mb = 2 ** 20;

type Ports = Pick<CellOptions, 'hostPaths' | 'volumeDirectories'>;

interface Options {
  assigned(): Assigned;
  running(): readonly Container[];
  /** The presence has changed. */
  onChange(): void;
}

type Said = Pick<CellPresence, 'hostMounts' | 'volumeDisk'>;

/** A label can outlive its data directory. Adopted Docker volumes are checked when they are mounted. */
async function dropLabelsWithoutData(
  folders: VolumeDirectories,
  labels: readonly SetLabel[],
): Promise<SetLabel[]> {
  const hasData = await Promise.all(
    labels.map(async ({ id, docker }) => docker !== undefined || (await folders.read(id)) !== undefined),
  );
  return labels.filter((_, place) => hasData[place]);
}

export class VolumeKeeper {
  readonly #ports: Ports;
  readonly #options: Options;
  readonly #cell: CellContext;
  readonly #loop: Loop;
  /** Work that may take long or wait for a volume's turn. It holds up nothing else. */
  readonly #chores: KeyedQueue<string>;
  readonly #walks: KeyedQueue<string>;
  readonly #checker: CopyChecker;
  /** By set, by the monotonic clock. */
  #abandonedSince = new Map<string, number>();
  readonly #measured = new Map<string, { readonly dueAt: number; readonly gapMs: number }>();
  /** The last measured size of each set. Records follow only larger changes. */
  readonly #bytes = new Map<string, number>();
  #said: Said = {};

  constructor(ports: Ports, cell: CellContext, options: Options) {
    this.#ports = ports;
    this.#options = options;
    this.#cell = cell;

    const failed = (of: string, error: unknown): void => {
      if (!cell.signal.aborted) cell.log.warn('volume.step_failed', { of, reason: messageOf(error) });
    };
    this.#chores = keyedQueue(64, failed);
    this.#walks = keyedQueue(1, failed);
    this.#checker = new CopyChecker(cell);
    const pace = { everyMs: defaults.cellSweepMs, debounceMs: 20, maxDelayMs: 200 };
    this.#loop = startLoop({ ...cell, ...pace, name: 'volumes', pass: () => this.#pass() });
  }

  get done(): Promise<void> {
    return this.#loop.done;
  }

  get said(): Said {
    return this.#said;
  }

  /** Of the volumes whose active copy is here, by name. */
  sizes(): Map<string, number> {
    const sizes = new Map<string, number>();
    for (const record of this.#assigned?.records ?? []) {
      const bytes = record.home === this.#cell.config.cellId ? this.#bytes.get(record.data) : undefined;
      if (bytes !== undefined) sizes.set(volumeText(record), bytes);
    }
    return sizes;
  }

  /** The records have changed. */
  heard(): void {
    this.lookAtContainers();
    this.#loop.wake();
  }

  /** Stops containers whose set is no longer the active copy. It reads no disk, so one that hangs cannot delay it. */
  lookAtContainers(): void {
    const assigned = this.#assigned;
    const { runtime, log, signal, mounts } = this.#cell;
    for (const { id, identity } of this.#options.running()) {
      mounts.sawRunning(identity);
      if (assigned === undefined || identity.volumes?.some((set) => isCutOff(set, assigned)) !== true)
        continue;
      this.#chores.push(id, async () => {
        log.warn('volume.cut_off', { of: identity.guid, container: id });
        await runtime.stop(id, { graceMs: identity.stopGraceMs ?? defaults.stopGraceMs, signal });
      });
    }
  }

  /** Undefined until a server has sent the assignments. */
  get #assigned(): AssignedVolumes | undefined {
    const { revision, volumes } = this.#options.assigned();
    return revision < 0 ? undefined : volumes;
  }

  async #pass(): Promise<void> {
    const { hostPaths, volumeDirectories } = this.#ports;
    const hostMounts = await hostPaths?.allowed();
    const volumeDisk = volumeDirectories && (await this.#lookAtDisk(volumeDirectories));
    const report = { ...(hostMounts && { hostMounts }), ...(volumeDisk && { volumeDisk }) };
    if (JSON.stringify(report) === JSON.stringify(this.#said)) return;
    this.#said = report;
    this.#options.onChange();
  }

  /** Begins the work that the sets need, and returns what the presence says about the disk. */
  async #lookAtDisk(folders: VolumeDirectories): Promise<VolumeDisk> {
    const folder = folders.root;
    try {
      const assigned = this.#assigned;
      const { freeBytes, totalBytes, canSnapshot } = await folders.disk();
      const known = this.#said.volumeDisk?.freeMb;
      const free = Math.floor(freeBytes / mb);
      const freeMb = hasDrifted(known, free) ? free : known;
      const disk = { folder, freeMb, totalMb: Math.floor(totalBytes / mb), canSnapshot };
      if (assigned === undefined) return disk;

      const labels = await folders.list();
      this.#tend(labels, assigned);

      const present = await dropLabelsWithoutData(folders, labels);
      this.#checker.startDueChecks(present, assigned.records);
      const { missing, found, moreFound } = notesOn(present, assigned, this.#cell.clock.now());
      return {
        ...disk,
        ...(missing.length > 0 && { missing }),
        ...(found.length > 0 && { found }),
        ...(moreFound.length > 0 && { moreFound }),
      };
    } catch (error) {
      return { folder, canSnapshot: false, problem: messageOf(error).slice(0, 1_000) };
    }
  }

  /** Queues the work that brings the sets in line with the records. */
  #tend(labels: readonly SetLabel[], assigned: AssignedVolumes): void {
    const now = this.#cell.clock.monotonic();
    const records = new Map(assigned.records.map((record) => [record.volumeId, record]));
    this.#forgetGoneSets(labels);

    // A set that is no longer abandoned drops out of the new map.
    const abandonedBefore = this.#abandonedSince;
    this.#abandonedSince = new Map();
    for (const label of labels) {
      const record = records.get(label.volumeId);
      if (record !== undefined) this.#stampIfOutdated(label, record);
      this.#undoUnfinishedFill(label);
      if (record !== undefined && label.isComplete) this.#measureIfDue(label.id, record, now);
      if (isAbandoned(label, assigned)) this.#removeIfLongAbandoned(label, abandonedBefore, now);
    }

    for (const { id, volumeId } of assigned.discards) {
      const isActive = records.get(volumeId)?.data === id;
      if (!isActive) this.#chores.push(id, () => this.#discard(id, volumeId, assigned));
    }
  }

  /** Forgets the sizes of sets that are no longer on the disk. */
  #forgetGoneSets(labels: readonly SetLabel[]): void {
    const onDisk = new Set(labels.map(({ id }) => id));
    for (const id of this.#measured.keys()) if (!onDisk.has(id)) this.#measured.delete(id);
    for (const id of this.#bytes.keys()) if (!this.#measured.has(id)) this.#bytes.delete(id);
  }

  #stampIfOutdated(label: SetLabel, record: AssignedVolume): void {
    const { volumes, config, signal } = this.#cell;
    if (stampFor(label, record, config.cellId) === undefined) return;
    this.#chores.push(label.id, () => volumes.inTurn(label.volumeId, signal, () => this.#stamp(label.id)));
  }

  /** Undoes a fill that has not ended. Its task may never start again, and a copy or a backup would take it for data. */
  #undoUnfinishedFill({ id, volumeId, filling }: SetLabel): void {
    const { volumes, signal } = this.#cell;
    if (filling === undefined) return;
    this.#chores.push(`fill ${id}`, () => volumes.inTurn(volumeId, signal, () => undoFill(this.#cell, id)));
  }

  /** Notes since when nothing uses an abandoned set, and deletes it after `abandonedMs`. */
  #removeIfLongAbandoned(
    { id, at }: SetLabel,
    abandonedBefore: ReadonlyMap<string, number>,
    now: number,
  ): void {
    const { volumes, signal } = this.#cell;
    if (volumes.isUsed(id)) return;

    // A job that continues with the set writes its label anew, so the wait begins again.
    const key = `${id} ${at}`;
    const since = abandonedBefore.get(key) ?? now;
    this.#abandonedSince.set(key, since);
    if (now - since >= abandonedMs) this.#chores.push(id, () => volumes.folders.remove(id, { signal }));
  }

  /** Writes to a label what it must learn. It reads label and record again, because it has waited for its turn. */
  async #stamp(id: string): Promise<void> {
    const { volumes, config } = this.#cell;
    const label = await volumes.folders.read(id);
    const record = this.#assigned?.records.find(({ volumeId }) => volumeId === label?.volumeId);
    const stamp = label && record && stampFor(label, record, config.cellId);
    if (stamp !== undefined) await volumes.folders.stamp(id, stamp);
  }

  /** Deletes a set as ordered, once nothing uses it. It keeps one whose label does not meet the terms of the order. */
  async #discard(id: string, volumeId: string, assigned: AssignedVolumes): Promise<void> {
    const { volumes, links, clock, log, signal } = this.#cell;
    const report = () => links.request('reportVolumes', { sizes: [], deleted: [id] }, { signal });
    const label = await volumes.folders.read(id);
    if (label !== undefined && !isDiscarded(assigned, label)) {
      log.warn('volume.set_kept', {
        set: id,
        reason: 'the volume may have been used more recently than the cluster state shows',
      });
      await report();
      return;
    }

    const running = await volumes.mounting(volumeId, signal);
    const isMounted = running.some(({ identity }) => identity.volumes?.some(({ setId }) => setId === id));
    if (isMounted || volumes.isUsed(id)) {
      if (await pause(clock, inUseMs, signal)) this.#loop.wake();
      return;
    }

    await this.#cell.adopted.release(id, signal);
    await volumes.folders.remove(id, { signal });
    log.info('volume.set_deleted', { set: id });
    await report();
  }

  /** Measures a set and reports its size. Only the active copy changes, so the others are measured once. */
  #measureIfDue(id: string, record: AssignedVolume, now: number): void {
    const { volumes, clock, links, log, signal } = this.#cell;
    const set = record.sets.find((set) => set.id === id);
    if (set === undefined || (id !== record.data && set.bytes !== undefined)) return;
    const { dueAt = now, gapMs = measure.firstMs } = this.#measured.get(id) ?? {};
    if (now < dueAt) return;

    this.#measured.set(id, { dueAt: Infinity, gapMs });
    this.#walks.push(id, async () => {
      const startedAt = clock.monotonic();
      const bytes = await volumes.folders.size(id, { signal }).finally(() => {
        const endedAt = clock.monotonic();
        const waitMs = Math.max(gapMs, (endedAt - startedAt) / measureShare);
        this.#measured.set(id, { dueAt: endedAt + waitMs, gapMs: Math.min(measure.maxMs, 2 * gapMs) });
      });
      this.#bytes.set(id, bytes);
      log.debug('volume.measured', { volume: volumeText(record), bytes });

      if (!hasDrifted(set.bytes, bytes)) return;
      const { domain, name, volumeId } = record;
      await links.request(
        'reportVolumes',
        { sizes: [{ domain, name, volumeId, id, bytes }], deleted: [] },
        { signal },
      );
    });
  }
}
