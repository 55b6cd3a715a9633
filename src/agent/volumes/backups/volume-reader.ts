/** Runs the restic passes over one volume during a backup. */

import type { BackupPart } from '../../../api/volumes/backup-asks.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { nextOrder } from '../../../model/backup-manifest.ts';
import type { Backup } from '../../../model/volume-backup.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { hidesChanges, newestMtimeIn } from '../core/changes.ts';
import { coarseTickMs, type Listing } from '../core/listing.ts';
import { backupsAmong, type Snapshot } from '../core/restic-text.ts';
import { eachDirectory } from '../each-directory.ts';
import type { CommandResults } from './between-commands.ts';
import type { OpenRepository, Pass, PassOptions } from './ports.ts';
import type { Work } from './work.ts';

export class VolumeReader {
  readonly repository: OpenRepository;
  readonly ask: BackupPart;
  readonly commandResults: CommandResults = { warnings: [] };
  readonly #work: Work;
  readonly #known: readonly Snapshot[];
  readonly #folder: string;
  /** Names the volume's active copy and the mount of its file system. */
  #source = '';
  /** The last snapshot read from a copy, where restic can compare only sizes and mtimes. */
  #ofCopy: Snapshot | undefined;
  /** The last snapshot read from the volume itself. */
  #parent: Pick<Snapshot, 'id' | 'syncedAt'> | undefined;
  #syncedAt = 0;
  #addedBytes = 0;
  /** The consistent pass, made without concurrent writes. */
  #whole: Pass | undefined;

  /** @param known the snapshots already in the repository */
  constructor(work: Work, repository: OpenRepository, ask: BackupPart, known: readonly Snapshot[]) {
    const { data } = ask.volume;
    this.repository = repository;
    this.ask = ask;
    this.#work = work;
    this.#known = known;
    this.#folder = work.cell.volumes.folders.pathOf(data);
  }

  /**
   * Reads a copy of the volume. Unless restic is certain to notice every changed file, it reads them all.
   * @param original what the volume held at that time
   */
  async readCopy(folder: string, original: Listing, at: number): Promise<void> {
    const { signal, cell } = this.#work;
    let newestMtime = 0;
    for await (const directory of eachDirectory(original, cell.clock, signal))
      newestMtime = Math.max(newestMtime, newestMtimeIn(directory));

    const last = this.#ofCopy;
    const isIncremental =
      last?.newestMtime !== undefined &&
      // A later timestamp means the clock was set back, so ctimes are unreliable.
      last.syncedAt <= this.#syncedAt &&
      !hidesChanges(original, last.syncedAt - coarseTickMs, last.newestMtime);
    const parent = isIncremental ? last.id : undefined;
    this.#whole = await this.#pass(folder, { of: { copy: at }, parent, signal }, newestMtime);
  }

  /** Call it before the volume is copied or read. After a flush, the first write to any file updates its ctime. */
  async flush(): Promise<void> {
    await this.#findParents();
    this.#syncedAt = await this.#work.files.flush(this.#folder, this.#work.signal);
  }

  async prepare(): Promise<void> {
    const { files, signal } = this.#work;
    await this.#findParents();
    if (this.#parent !== undefined) await files.markWritten(this.#folder, this.#parent.syncedAt, signal);
    await this.flush();
  }

  async readLive(): Promise<void> {
    await this.prepare();
    const { signal } = this.#work;
    const { id } = await this.#pass(this.#folder, { of: 'live', parent: this.#parent?.id, signal });
    this.#parent = { id, syncedAt: this.#syncedAt };
  }

  async readPaused(signal: AbortSignal): Promise<void> {
    this.#whole = await this.#pass(this.#folder, { of: 'paused', parent: this.#parent?.id, signal });
  }

  /** Turns the consistent pass into a backup. */
  async finish(): Promise<Backup & { addedBytes: number }> {
    if (this.#whole === undefined)
      throw new SkepError('Internal', 'could not read the volume in a consistent state');
    // The directory may have been replaced since the backup began.
    await this.#work.cell.volumes.dataPath(this.ask.volume);
    await this.repository.finish(this.#whole);

    const before = new Set(backupsAmong(this.#known).map(({ id }) => id));
    const made = backupsAmong(await this.repository.snapshots()).find(
      ({ id, volume }) => volume === volumeText(this.ask.volume) && !before.has(id),
    );
    if (made === undefined)
      throw new SkepError('Unavailable', 'the new backup is missing from the repository');
    return { ...made, addedBytes: this.#addedBytes };
  }

  /** A crash can lose timestamps, so snapshots from before the last mount are not used as parents. */
  async #findParents(): Promise<void> {
    const { files, cell } = this.#work;
    const current = `${this.ask.volume.data}@${await files.mountIdOf(this.#folder)}`;
    if (current === this.#source) return;

    this.#source = current;
    this.#ofCopy = this.#known.find(({ source }) => source === `${current}:copy`);
    this.#parent = this.#known.find(({ source }) => source === current);
    // After the clock was set back, ctimes no longer show what was written since.
    if ((this.#parent?.syncedAt ?? 0) > cell.clock.now()) this.#parent = undefined;
  }

  async #pass(
    folder: string,
    options: Pick<PassOptions, 'of' | 'parent' | 'signal'>,
    newestMtime?: number,
  ): Promise<Pass> {
    const { volume, writers, hostnames } = this.ask;
    const source = typeof options.of === 'string' ? this.#source : `${this.#source}:copy`;
    const notes = {
      volume: volumeText(volume),
      writers,
      hostnames,
      source,
      syncedAt: this.#syncedAt,
      newestMtime,
      order: nextOrder(this.#work.cell.clock.now(), this.#known[0]?.order),
      settings: this.ask.settings,
      group: this.ask.group,
      exclude: this.ask.exclude,
      isPartial: this.commandResults.dumpFailure !== undefined,
    };
    const onProgress = (percent: number): void => {
      if (options.of !== 'paused') this.#work.report(`${percent}% read`);
    };
    const made = await this.repository.pass(folder, { ...options, notes, onProgress });
    this.#addedBytes += made.addedBytes;
    return made;
  }
}
