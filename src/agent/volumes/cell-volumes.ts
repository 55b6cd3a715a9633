/** The volumes of one cell, for all that reads or writes their data: containers, copies, backups and snapshots. */
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { SpecOwner } from '../core/container-spec.ts';
import type { Container, Runtime } from '../runtime.ts';
import type { VolumeDirectories } from './directories.ts';
import { VolumeLeases } from './lease.ts';
import { type Paused, type PauseLimit, Pauses } from './pauses.ts';
import type { Watchdog } from './watchdog.ts';

interface Options {
  readonly volumeDirectories?: VolumeDirectories | undefined;
  readonly watchdog?: Watchdog | undefined;
  readonly runtime: Runtime;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  owner(): SpecOwner;
  /** Brings in data that belongs to the volume but lies outside it. No container runs on it meanwhile. */
  gather?(volumeId: string): Promise<void>;
  /** Whether the volume is known to be unused without asking Docker. */
  isHandedOver?(volumeId: string): Promise<boolean>;
}

export class CellVolumes {
  readonly pauses: Pauses;
  readonly leases: VolumeLeases;
  readonly watchdog: Watchdog | undefined;
  readonly #options: Options;
  /** How many jobs work on each set. */
  readonly #users = new Map<string, number>();

  constructor(options: Options) {
    this.#options = options;
    this.leases = new VolumeLeases(options.clock);
    this.watchdog = options.watchdog;
    this.pauses = new Pauses({ ...options, folders: options.volumeDirectories });
  }

  get folders(): VolumeDirectories {
    const { volumeDirectories } = this.#options;
    if (volumeDirectories !== undefined) return volumeDirectories;
    throw new SkepError('InvalidConfig', 'this host has no volume directory');
  }

  /** The containers that run and mount the volume, as the engine says now. */
  async mounting(volumeId: string, signal: AbortSignal): Promise<Container[]> {
    const { clusterId, cellId } = this.#options.owner();
    const only = ({ volumes = [] }: Container['identity']) =>
      volumes.some((volume) => volume.volumeId === volumeId);
    const all = await this.#options.runtime.list({ clusterId, cellId, signal, only });
    return all.filter(({ state }) => state === 'running');
  }

  /** Whether a container that mounts one of the volumes runs. */
  async isInUse(volumeIds: readonly string[], signal: AbortSignal): Promise<boolean> {
    return (await Promise.all(volumeIds.map((id) => this.mounting(id, signal)))).flat().length > 0;
  }

  /**
   * Runs the work while all containers that mount the volumes are paused, and none starts. Throws `PauseTooLong`.
   * There is no limit when no container runs.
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

  /** Runs the work while no container that mounts the volume starts. Throws `ResourceConflict` when one still runs. */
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

  /** Pauses, starts of containers and changes of labels happen one after the other for each volume. */
  inTurn<T>(volumeId: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return this.leases.inTurn([volumeId], signal, work);
  }

  /** The cell removes no set while a job reads or writes it. */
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

  /** An adopted Docker volume may lie on another disk than the sets, and a snapshot cannot cross disks. */
  async canSnapshot(setId: string): Promise<boolean> {
    const { folders } = this;
    return (await folders.disk()).canSnapshot && (await folders.read(setId))?.docker?.isApart !== true;
  }

  isUsed(setId: string): boolean {
    return this.#users.has(setId);
  }

  /**
   * The directory of the active copy, for a job that reads it. Throws unless this disk has that set, complete and of no
   * later epoch.
   */
  async dataPath(volume: {
    readonly id: string;
    readonly data: string;
    readonly epoch: number;
  }): Promise<string> {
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
