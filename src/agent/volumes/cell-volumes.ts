/** Coordinates access to a cell's volumes by containers, transfers, backups and snapshots. */

import type { Clock } from '../../base/clock.ts';
import { type Way } from '../../base/core/advice.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { createPoolFix, spaceOf } from '../../wording/volumes/storage-pool.ts';
import { strayWritesError } from '../../wording/volumes/stray-writes.ts';
import type { SpecOwner } from '../core/container-spec.ts';
import type { Container, Runtime } from '../runtime.ts';
import type { SetLabel } from './core/set-label.ts';
import type { VolumeDirectories } from './directories.ts';
import { VolumeLeases } from './lease.ts';
import { type Paused, type PauseLimit, Pauses } from './pauses.ts';
import type { PointDirectories } from './points/ports.ts';
import { PointStore } from './points/store.ts';
import type { Watchdog } from './watchdog.ts';

/** Returns the directory that the container writes to, if that is not the copy at `path`. */
export type FindStrayWrites = (
  container: Container,
  label: Pick<SetLabel, 'id' | 'docker'>,
  path: string,
) => Promise<string | undefined>;

interface ActiveCopy {
  readonly id: string;
  readonly data: string;
  readonly epoch: number;
}

interface Options {
  readonly findStrayWrites?: FindStrayWrites | undefined;
  /** Assumed if omitted. */
  isEngineUp?(): boolean;
  readonly volumeDirectories?: VolumeDirectories | undefined;
  readonly pointDirectories?: PointDirectories | undefined;
  readonly watchdog?: Watchdog | undefined;
  readonly runtime: Runtime;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  owner(): SpecOwner;
  /** Moves in data that belongs to the volume but is stored outside it. Called while no container uses the volume. */
  gather?(volumeId: string): Promise<void>;
  /** Whether the volume is known to be unused without asking Docker. */
  isHandedOver?(volumeId: string): Promise<boolean>;
}

export class CellVolumes {
  readonly pauses: Pauses;
  readonly leases: VolumeLeases;
  readonly watchdog: Watchdog | undefined;
  readonly points: PointStore | undefined;
  readonly #options: Options;
  /** The number of jobs using each copy. */
  readonly #users = new Map<string, number>();

  constructor(options: Options) {
    this.#options = options;
    this.leases = new VolumeLeases(options.clock);
    this.watchdog = options.watchdog;
    this.pauses = new Pauses({ ...options, folders: options.volumeDirectories });

    const { volumeDirectories: folders, pointDirectories: directories } = options;
    this.points = folders && directories && new PointStore({ ...options, folders, directories });
  }

  get folders(): VolumeDirectories {
    const { volumeDirectories } = this.#options;
    if (volumeDirectories !== undefined) return volumeDirectories;
    throw new SkepError('InvalidConfig', 'this host has no volume directory');
  }

  /** Queries the engine for the running containers that mount the volume. */
  mounting(volumeId: string, signal: AbortSignal): Promise<Container[]> {
    return this.running(({ volumes = [] }) => volumes.some((volume) => volume.volumeId === volumeId), signal);
  }

  async running(
    only: (identity: Container['identity']) => boolean,
    signal: AbortSignal,
  ): Promise<Container[]> {
    const { clusterId, cellId } = this.#options.owner();
    const all = await this.#options.runtime.list({ clusterId, cellId, signal, only });
    return all.filter(({ state }) => state === 'running');
  }

  /** Whether a running container mounts any of the volumes. */
  async isInUse(volumeIds: readonly string[], signal: AbortSignal): Promise<boolean> {
    return (await Promise.all(volumeIds.map((id) => this.mounting(id, signal)))).flat().length > 0;
  }

  /**
   * Runs `work` with all containers that mount the volumes paused and new starts blocked. Throws `PauseTooLong`. The
   * limit does not apply if no container is running.
   */
  whilePaused<T>(
    volumeIds: readonly string[],
    pauseLimit: PauseLimit,
    work: (signal: AbortSignal, containers: readonly Container[]) => Promise<T>,
  ): Promise<Paused<T>> {
    const { signal } = pauseLimit;
    const running = async (): Promise<Container[]> => {
      const all = await Promise.all(volumeIds.map((id) => this.mounting(id, signal)));
      return [...new Map(all.flat().map((container) => [container.id, container])).values()];
    };
    return this.leases.alone(volumeIds, signal, () => this.pauses.during(running, pauseLimit, work));
  }

  /**
   * Runs `work` while blocking container starts on the volume. Throws `ResourceConflict` if a container is still
   * running.
   */
  whileStopped<T>(volumeId: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return this.inTurn(volumeId, signal, async () => {
      const [container] = (await this.#options.isHandedOver?.(volumeId))
        ? []
        : await this.mounting(volumeId, signal);
      if (container !== undefined)
        throw new SkepError(
          'ResourceConflict',
          `the volume is still in use by a container for ${container.identity.guid}`,
        );
      await this.#options.gather?.(volumeId);
      return await work();
    });
  }

  /** Serializes pauses, container starts and label changes for each volume. */
  inTurn<T>(volumeId: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return this.leases.inTurn([volumeId], signal, work);
  }

  /** Protects a copy from removal while a job reads or writes it. */
  async using<T>(setId: string, work: () => Promise<T>): Promise<T> {
    this.#users.set(setId, (this.#users.get(setId) ?? 0) + 1);
    try {
      return await work();
    } finally {
      const left = (this.#users.get(setId) ?? 1) - 1;
      if (left === 0) this.#users.delete(setId);
      else this.#users.set(setId, left);
    }
  }

  /** An adopted Docker volume may be on a different disk than the other copies, and snapshots cannot span disks. */
  async canSnapshot(setId: string): Promise<boolean> {
    const { folders } = this;
    return (await folders.disk()).canSnapshot && (await folders.read(setId))?.docker?.isApart !== true;
  }

  /** How to give this host snapshots, unless it has them. */
  async poolFix(): Promise<Way | undefined> {
    const disk = await this.folders.disk();
    return disk.canSnapshot ? undefined : createPoolFix(this.#options.owner().cellId, spaceOf(disk));
  }

  isUsed(setId: string): boolean {
    return this.#users.has(setId);
  }

  /** Like `activePath`, for copying the data. Also throws if a container writes to another directory. */
  async dataPath(volume: ActiveCopy): Promise<string> {
    const { findStrayWrites, isEngineUp, signal } = this.#options;
    const path = await this.activePath(volume);
    const label = await this.folders.read(volume.data);
    // Without Docker, a volume is copied only after its processes have exited.
    if (findStrayWrites === undefined || label === undefined || isEngineUp?.() === false) return path;

    for (const container of await this.mounting(volume.id, signal)) {
      const { guid, volumes = [] } = container.identity;
      const isWriter = volumes.some(({ setId, isReadOnly }) => setId === label.id && !isReadOnly);
      const stray = isWriter ? await findStrayWrites(container, label, path) : undefined;
      if (stray !== undefined) throw strayWritesError(guid, stray, path);
    }
    return path;
  }

  /** Returns the directory of the active copy. Throws if the copy is missing, incomplete or from a later epoch. */
  async activePath(volume: ActiveCopy): Promise<string> {
    const { cellId } = this.#options.owner();
    const label = await this.folders.read(volume.data);
    const path = this.folders.pathOf(volume.data);
    if (label?.volumeId !== volume.id || !label.isComplete)
      throw new SkepError('ResourceNotFound', `data not found on host ${cellId}: ${path} is missing`);
    if (Math.max(label.epoch, label.replacedIn ?? 0) <= volume.epoch) return path;

    throw new SkepError(
      'InvalidStateTransition',
      `host ${cellId} has a newer version of the volume than the one requested (epoch ${volume.epoch})`,
    );
  }
}
