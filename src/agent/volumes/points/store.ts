/** A host's restore points. Checks them before they are read, and deletes them when anything else needs their space. */

import { type Clock, pause } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import type { Log } from '../../../base/log.ts';
import { type HostPoint, hostPointSchema, pointLimits } from '../../../model/restore-point.ts';
import { oldestFirst, seriesOf, surplusPoints } from '../../../rules/restore-points.ts';
import { limit } from '../../limit.ts';
import { fingerprintListing } from '../check-copy.ts';
import { mismatchOf } from '../core/fingerprinter.ts';
import { totalsOf } from '../core/listing.ts';
import type { VolumeDirectories } from '../directories.ts';
import type { PointDirectories, PointLabel, PointPart, StoredVolume } from './ports.ts';

/** A restore reads one volume after another, and its point must not be deleted in between. */
const readGraceMs = 60_000;
/** A copy waits only until this much of the disk is free, which is above every threshold that would refuse it. */
const copyFreePercent = 12;
/** XFS frees a deleted file's blocks in the background. */
const settle = { everyMs: 100, times: 20 } as const;

interface Options {
  readonly directories: PointDirectories;
  readonly folders: Pick<VolumeDirectories, 'disk'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}

interface Draft {
  readonly stop: AbortController;
  readonly ended: Promise<unknown>;
}

export class PointStore {
  readonly directories: PointDirectories;
  /** When each application last lost a point for lack of space, in monotonic time. */
  readonly evictedAt = new Map<string, number>();
  readonly #options: Options;
  /** Deletions and label changes run one at a time. */
  readonly #turn = limit(1);
  readonly #readers = new Map<string, { count: number; endedAt: number }>();
  /** The drafts that are being written, or that the next attempt continues. */
  readonly #drafts = new Map<string, Draft>();

  constructor(options: Options) {
    this.#options = options;
    this.directories = options.directories;
  }

  async list(): Promise<PointLabel[]> {
    return oldestFirst((await this.directories.list()).points);
  }

  /** The points that hold any of these volumes, without the fields that only this host needs. */
  async holding(volumeIds: readonly string[]): Promise<HostPoint[]> {
    const points = (await this.list()).filter(({ volumes }) =>
      volumes.some(({ id }) => volumeIds.includes(id)),
    );
    return points.map((point) => hostPointSchema.parse(point));
  }

  /**
   * Checks one volume of a point, then runs `use` on its directory.
   * @param depth `content` reads every file, and `metadata` only lists them
   */
  async read<T>(
    part: PointPart,
    { depth, signal }: { readonly depth: 'content' | 'metadata'; readonly signal: AbortSignal },
    use: (path: string) => Promise<T>,
  ): Promise<T> {
    const readers = this.#readers.get(part.pointId) ?? { count: 0, endedAt: 0 };
    this.#readers.set(part.pointId, readers);
    readers.count += 1;
    try {
      const label = await this.#turn.run(() => this.directories.read(part.pointId), signal);
      const volume = label?.volumes.find(({ id }) => id === part.volumeId);
      if (label === undefined || volume === undefined)
        throw new SkepError('ResourceNotFound', `restore point ${part.pointId} has been deleted`, {
          hint: 'choose another restore point, or a backup',
        });

      const damage = await this.#findDamage(label, volume, depth === 'content', signal);
      if (damage === undefined) return await use(this.directories.pathOf(part));

      await this.#markDamaged(part, `volume ${volume.name}: ${damage}`);
      throw new SkepError(
        'InvalidStateTransition',
        `volume ${volume.name} in restore point ${label.id} is damaged: ${damage}`,
        { hint: 'choose another restore point, or a backup' },
      );
    } finally {
      readers.count -= 1;
      readers.endedAt = this.#options.clock.monotonic();
    }
  }

  async #findDamage(label: PointLabel, volume: StoredVolume, readsFiles: boolean, signal: AbortSignal) {
    const part = { pointId: label.id, volumeId: volume.id };
    try {
      const listing = await this.directories.scan(part, signal);
      const { fingerprint } = await fingerprintListing({ clock: this.#options.clock, signal }, listing);
      const mismatch = mismatchOf(fingerprint, volume.fingerprint);
      if (mismatch !== undefined) return mismatch;

      // Nothing links to a point without a checksum, so its ctimes show any change.
      const isIntact =
        volume.proof === undefined
          ? totalsOf(listing).changedAt <= label.madeAt
          : !readsFiles || (await this.directories.prove(part, listing, signal)) === volume.proof;
      return isIntact ? undefined : 'the content of its files has changed';
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof SkepError)) throw error;
      // The error may name a file, and viewers can list points.
      return 'some of its files cannot be read';
    }
  }

  /** Other points may share the damaged file, so the next one is copied in full. */
  #markDamaged({ pointId, volumeId }: PointPart, damage: string): Promise<void> {
    const { log, signal } = this.#options;
    log.warn('volume.point_damaged', { point: pointId, reason: damage });
    return this.#turn.run(async () => {
      for (const label of await this.list()) {
        await this.directories.stopSharing({ pointId: label.id, volumeId });
        if (label.id === pointId) await this.directories.writeLabel({ ...label, damage });
      }
    }, signal);
  }

  /** Runs `write`, and aborts it if the space is needed. The draft stays until `release`, unless it got a label. */
  writeDraft<T>(id: string, write: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const stop = new AbortController();
    const written = write(AbortSignal.any([this.#options.signal, stop.signal]));
    this.#drafts.set(id, { stop, ended: written.catch(() => undefined) });
    return written;
  }

  /** Lets `tidy` delete the draft. */
  release(id: string): void {
    this.#drafts.delete(id);
  }

  /** Deletes leftover drafts and surplus points, and then the oldest points while the disk is short of space. */
  async tidy(): Promise<void> {
    const { clock, signal } = this.#options;
    const { points, drafts } = await this.directories.list();
    for (const id of this.#readers.keys()) if (!this.#isRead(id)) this.#readers.delete(id);

    for (const id of drafts) await this.#turn.run(() => this.#removeDraft(id), signal);
    for (const { id } of surplusPoints(points, clock.now()))
      await this.#turn.run(async () => this.#isRead(id) || this.directories.remove(id, signal), signal);
    if (points.length + drafts.length > 0) await this.#giveWay(0, pointLimits.freePercent);
  }

  /** Deletes points until a copy of this size fits, or none is left. */
  makeRoom(neededBytes: number): Promise<void> {
    return this.#giveWay(1.1 * neededBytes, copyFreePercent);
  }

  async #giveWay(neededBytes: number, percent: number): Promise<void> {
    if (await this.#hasRoom(neededBytes, percent)) return;

    const { signal } = this.#options;
    for (const [id, { stop, ended }] of this.#drafts) {
      stop.abort(new SkepError('InsufficientResources', 'the disk space is needed for other data'));
      await ended;
      this.release(id);
      await this.#turn.run(() => this.#removeDraft(id), signal);
    }
    await this.evict(await this.list(), neededBytes, percent);
  }

  /** Deletes the candidates in order, until `percent` of the disk would stay free. Returns whether that succeeded. */
  async evict(candidates: readonly PointLabel[], neededBytes: number, percent: number): Promise<boolean> {
    const { clock, log, signal } = this.#options;
    for (const { id, application } of candidates) {
      const hasRoom = await this.#turn.run(async () => {
        if (await this.#hasRoom(neededBytes, percent)) return true;
        if (this.#isRead(id)) return false;

        await this.directories.remove(id, signal);
        this.evictedAt.set(application, clock.monotonic());
        log.info('volume.point_evicted', { point: id, application });
        await this.#untilFreed();
        return false;
      }, signal);
      if (hasRoom) return true;
    }
    return await this.#hasRoom(neededBytes, percent);
  }

  /** Deletes the data of removed volumes from every point that is not being read right now. */
  async dropVolumes(volumeIds: readonly string[]): Promise<void> {
    const { signal } = this.#options;
    if (volumeIds.length === 0) return;

    await this.#turn.run(async () => {
      for (const label of await this.list()) {
        const volumes = label.volumes.filter(({ id }) => !volumeIds.includes(id));
        if (volumes.length === label.volumes.length || this.#readers.get(label.id)?.count) continue;
        if (volumes.length === 0) {
          await this.directories.remove(label.id, signal);
          continue;
        }

        for (const volumeId of volumeIds)
          await this.directories.removePart({ pointId: label.id, volumeId }, signal);
        await this.directories.writeLabel({ ...label, volumes });
      }
    }, signal);
  }

  /** Estimates the space that deleting all points would free. */
  async reclaimableBytes(): Promise<number> {
    const sizes = [...Map.groupBy(await this.list(), seriesOf).values()].flatMap((series) =>
      series.flatMap(({ volumes }, place) =>
        volumes.map((one) => (place === 0 ? one.bytes : one.addedBytes)),
      ),
    );
    return sizes.reduce((sum, bytes) => sum + bytes, 0);
  }

  async #removeDraft(id: string): Promise<void> {
    const isWanted = this.#drafts.has(id) || (await this.directories.read(id)) !== undefined;
    if (!isWanted) await this.directories.remove(id, this.#options.signal);
  }

  #isRead(id: string): boolean {
    const { count = 0, endedAt = -Infinity } = this.#readers.get(id) ?? {};
    return count > 0 || this.#options.clock.monotonic() - endedAt < readGraceMs;
  }

  async #hasRoom(neededBytes: number, percent: number): Promise<boolean> {
    const { freeBytes, totalBytes } = await this.#options.folders.disk();
    return 100 * (freeBytes - neededBytes) >= percent * totalBytes;
  }

  async #untilFreed(): Promise<void> {
    const { folders, clock, signal } = this.#options;
    for (let tries = 0, before = -1; tries < settle.times; tries++) {
      const { freeBytes, canSnapshot } = await folders.disk();
      if (!canSnapshot || freeBytes <= before || !(await pause(clock, settle.everyMs, signal))) return;
      before = freeBytes;
    }
  }
}
