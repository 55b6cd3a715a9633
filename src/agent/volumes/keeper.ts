/**
 * Reconciles a cell's disk with its volume records. Updates labels, stops containers whose copy is no longer active,
 * deletes what an operator has removed, and reports what it finds.
 */

import { type AssignedVolume, type AssignedVolumes, hasDrifted } from '../../api/volumes/volume-protocol.ts';
import { pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { type KeyedQueue, keyedQueue } from '../../base/keyed-queue.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import { isPoolBelow, type VolumeDisk } from '../../model/volume-disk.ts';
import { volumeText } from '../../model/volume-use.ts';
import { spaceOf } from '../../wording/volumes/storage-pool.ts';
import type { CellContext } from '../cell-context.ts';
import type { CellOptions } from '../cell-parts.ts';
import type { Assigned } from '../core/assignments.ts';
import type { Container } from '../core/container.ts';
import { CopyChecker } from './copy-checker.ts';
import { steadied } from './core/reported-space.ts';
import type { SetLabel } from './core/set-label.ts';
import { isAbandoned, isCutOff, isDiscarded, notesOn, stampFor } from './core/set-state.ts';
import type { VolumeDirectories } from './directories.ts';
import { undoFill } from './fill.ts';
import { PointKeeper } from './points/keeper.ts';

const abandonedMs = 3_600_000;
/** Retry delay for deleting a discarded copy that is still in use. */
const inUseMs = 2_000;
/** A new volume fills fast, so it is measured often at first. */
const measure = { firstMs: 20_000, maxMs: 600_000 } as const;
/** The maximum fraction of time spent measuring one volume. */
const measureShare = 1 / 500;
/** How often a nearly full pool is checked. It also gives XFS time to free a deleted snapshot's blocks. */
const lowPoolMs = 5_000;

type Ports = Pick<CellOptions, 'hostPaths' | 'volumeDirectories'>;

interface Options {
  assigned(): Assigned;
  running(): readonly Container[];
  /** Called when the presence changes. */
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
  /** Background work that may be slow or wait for a volume lock. */
  readonly #chores: KeyedQueue<string>;
  readonly #walks: KeyedQueue<string>;
  readonly #checker: CopyChecker;
  readonly #points: PointKeeper | undefined;
  /** When each copy was first seen abandoned, in monotonic time. */
  #abandonedSince = new Map<string, number>();
  readonly #measured = new Map<string, { readonly dueAt: number; readonly gapMs: number }>();
  /** The last measured size of each copy. Records are updated only for larger changes. */
  readonly #bytes = new Map<string, number>();
  #said: Said = {};
  /** When this host last deleted a copy or offered to, in monotonic time. */
  #freedAt = -Infinity;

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
    this.#points = cell.volumes.points && new PointKeeper(cell, cell.volumes.points, () => this.#loop.wake());
    const pace = { everyMs: defaults.cellSweepMs, debounceMs: 20, maxDelayMs: 200 };
    this.#loop = startLoop({ ...cell, ...pace, name: 'volumes', pass: () => this.#pass() });
  }

  get done(): Promise<void> {
    return this.#loop.done;
  }

  get said(): Said {
    return this.#said;
  }

  /** Returns the sizes of the volumes whose active copy is on this cell, by name. */
  sizes(): Map<string, number> {
    const sizes = new Map<string, number>();
    for (const record of this.#assigned?.records ?? []) {
      const bytes = record.home === this.#cell.config.cellId ? this.#bytes.get(record.data) : undefined;
      if (bytes !== undefined) sizes.set(volumeText(record), bytes);
    }
    return sizes;
  }

  /** Called when the records change. */
  heard(): void {
    this.lookAtContainers();
    this.#loop.wake();
  }

  /** Stops containers whose copy is no longer active. Does no disk I/O, so a hung disk cannot delay it. */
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

  /** The assigned volumes, or undefined until a server has sent them. */
  get #assigned(): AssignedVolumes | undefined {
    const { revision, volumes } = this.#options.assigned();
    return revision < 0 ? undefined : volumes;
  }

  async #pass(): Promise<void> {
    const { hostPaths, volumeDirectories } = this.#ports;
    const hostMounts = await hostPaths?.allowed();
    const pool = await volumeDirectories?.pool();
    const measuredAt = this.#cell.clock.monotonic();
    const disk = volumeDirectories && (await this.#lookAtDisk(volumeDirectories));
    const volumeDisk = disk && steadied({ ...disk, ...(pool && { pool }) }, this.#said.volumeDisk);
    this.#relievePool(volumeDisk, measuredAt);

    const report = { ...(hostMounts && { hostMounts }), ...(volumeDisk && { volumeDisk }) };
    if (JSON.stringify(report) === JSON.stringify(this.#said)) return;
    this.#said = report;
    this.#options.onChange();
  }

  /** Asks the servers to give up one snapshot at a time, each after measuring what the last deletion freed. */
  #relievePool(disk: VolumeDisk | undefined, measuredAt: number): void {
    const { volumes, links, clock, signal } = this.#cell;
    if (!isPoolBelow(disk, 'alert')) return;
    this.#chores.push('watch pool', async () => {
      if (await pause(clock, lowPoolMs, signal)) this.#loop.wake();
    });

    const isDeleting = this.#assigned?.discards.some(({ id }) => !volumes.isUsed(id)) ?? true;
    if (!isPoolBelow(disk, 'deleteSnapshots') || isDeleting || measuredAt - this.#freedAt < lowPoolMs) return;

    this.#freedAt = Infinity;
    this.#chores.push('relieve pool', async () => {
      await links
        .request('reportVolumes', { sizes: [], deleted: [], needsSpace: true }, { signal })
        .finally(() => (this.#freedAt = clock.monotonic()));
    });
  }

  /** Starts any pending work on the copies, and returns the disk status for the presence. */
  async #lookAtDisk(folders: VolumeDirectories): Promise<VolumeDisk> {
    const folder = folders.root;
    try {
      const assigned = this.#assigned;
      const usage = await folders.disk();
      const points = this.#points && (await this.#points.summaries());
      const disk = {
        folder,
        ...spaceOf(usage),
        canSnapshot: usage.canSnapshot,
        ...(points?.[0] && { points }),
      };
      if (assigned === undefined) return disk;

      const labels = await folders.list();
      this.#tend(labels, assigned);

      const present = await dropLabelsWithoutData(folders, labels);
      this.#checker.startDueChecks(present, assigned.records);
      this.#points?.tend(assigned);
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

  /** Queues the work that reconciles the copies with the records. */
  #tend(labels: readonly SetLabel[], assigned: AssignedVolumes): void {
    const now = this.#cell.clock.monotonic();
    const records = new Map(assigned.records.map((record) => [record.volumeId, record]));
    this.#forgetGoneSets(labels);

    // Rebuild the map to drop copies that are no longer abandoned.
    const abandonedBefore = this.#abandonedSince;
    this.#abandonedSince = new Map();
    for (const label of labels) {
      const record = records.get(label.volumeId);
      if (record !== undefined) this.#stampIfOutdated(label, record);
      if (record?.adoptedSet === label.id && label.docker === undefined) this.#reportPooled(label.id, record);
      this.#undoUnfinishedFill(label);
      if (record !== undefined && label.isComplete) this.#measureIfDue(label.id, record, now);
      if (isAbandoned(label, assigned)) this.#removeIfLongAbandoned(label, abandonedBefore, now);
    }

    const adopted = labels.filter(({ docker }) => docker !== undefined);
    if (adopted.length > 0)
      this.#chores.push('adopted', () => this.#cell.adopted.tend(adopted, assigned.records));

    for (const { id, volumeId } of assigned.discards) {
      const isActive = records.get(volumeId)?.data === id;
      if (!isActive) this.#chores.push(id, () => this.#discard(id, volumeId, assigned));
    }
  }

  /** Drops the sizes of copies that are no longer on disk. */
  #forgetGoneSets(labels: readonly SetLabel[]): void {
    const onDisk = new Set(labels.map(({ id }) => id));
    for (const id of this.#measured.keys()) if (!onDisk.has(id)) this.#measured.delete(id);
    for (const id of this.#bytes.keys()) if (!this.#measured.has(id)) this.#bytes.delete(id);
  }

  /** Until the servers know, they would claim that removing the volume leaves its data in Docker. */
  #reportPooled(id: string, { domain, name, volumeId }: AssignedVolume): void {
    const { links, signal } = this.#cell;
    this.#chores.push(`pooled ${id}`, async () => {
      await links.request(
        'reportVolumes',
        { sizes: [], deleted: [], pooled: { domain, name, volumeId, id } },
        { signal },
      );
    });
  }

  #stampIfOutdated(label: SetLabel, record: AssignedVolume): void {
    const { volumes, config, signal } = this.#cell;
    if (stampFor(label, record, config.cellId) === undefined) return;
    this.#chores.push(label.id, () => volumes.inTurn(label.volumeId, signal, () => this.#stamp(label.id)));
  }

  /**
   * Undoes an interrupted fill. Its task may never restart, and a copy or backup would mistake the partial files for
   * data.
   */
  #undoUnfinishedFill({ id, volumeId, filling }: SetLabel): void {
    const { volumes, signal } = this.#cell;
    if (filling === undefined) return;
    this.#chores.push(`fill ${id}`, () => volumes.inTurn(volumeId, signal, () => undoFill(this.#cell, id)));
  }

  /** Tracks how long an abandoned copy has been unused, and deletes it after `abandonedMs`. */
  #removeIfLongAbandoned(
    { id, at }: SetLabel,
    abandonedBefore: ReadonlyMap<string, number>,
    now: number,
  ): void {
    const { volumes, signal } = this.#cell;
    if (volumes.isUsed(id)) return;

    // A job that resumes the copy rewrites its label, which resets the timer.
    const key = `${id} ${at}`;
    const since = abandonedBefore.get(key) ?? now;
    this.#abandonedSince.set(key, since);
    if (now - since >= abandonedMs) this.#chores.push(id, () => volumes.folders.remove(id, { signal }));
  }

  /** Updates a label from its record. Rereads both, since they may have changed while waiting for the lock. */
  async #stamp(id: string): Promise<void> {
    const { volumes, config } = this.#cell;
    const label = await volumes.folders.read(id);
    const record = this.#assigned?.records.find(({ volumeId }) => volumeId === label?.volumeId);
    const stamp = label && record && stampFor(label, record, config.cellId);
    if (stamp !== undefined) await volumes.folders.stamp(id, stamp);
  }

  /** Deletes a discarded copy once it is unused. Keeps it if its label does not meet the conditions of the request. */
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
    this.#freedAt = clock.monotonic();
    log.info('volume.set_deleted', { set: id });
    await report();
  }

  /** Measures a copy and reports its size. Only the active copy changes, so the others are measured once. */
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
