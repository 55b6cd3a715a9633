/** Handles backup, export and import requests. Each repository runs one job at a time. */

import { packFrame } from '../../../api/cells/stream-frames.ts';
import {
  type AskOf,
  type BackupAsk,
  type BackupPart,
  heartbeatMs,
  type Listing,
  type Made,
} from '../../../api/volumes/backup-asks.ts';
import { allEnded } from '../../../base/all-ended.ts';
import { pause } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import type { Socket } from '../../../base/socket.ts';
import { targetKey } from '../../../model/backup-target.ts';
import type { Repository } from '../../../model/volume-backup.ts';
import { type Limit, limit } from '../../limit.ts';
import { drain, sendControl, sendData } from '../../links/send.ts';
import type { StreamService } from '../../links/stream-service.ts';
import { backupsAmong, latestSettings } from '../core/restic-text.ts';
import type { ImageFiles } from '../image-files.ts';
import { inAll } from '../nesting.ts';
import { clientWriter, exportVolume, importVolume } from './archives.ts';
import { backUp, type OpenPart, type PauseLimits, snapshotsIfAny } from './back-up.ts';
import { backUpImage, loadBackedUpImage } from './back-up-image.ts';
import { directoryBackup, inspectDirectories, restoreDirectory } from './bind-mounts.ts';
import { listFiles, sendFiles, withCopy } from './browse.ts';
import { cloneCopies, copyVolumes, measure } from './copies.ts';
import type { BackupTools, OpenRepository } from './ports.ts';
import { importFromProject } from './project-import.ts';
import { requireRoom } from './room.ts';
import { checkRepository, tidyRepository } from './tidy.ts';
import { type BackupCell, fillSet, type Work } from './work.ts';

/** Explains why the files in a directory may have the wrong owners on this host. */
type DoubtOwners = (path: string) => Promise<string | undefined>;

/** These actions stream their data instead of returning JSON. */
const streamingActions: readonly BackupAsk['action'][] = ['export', 'exportCopy', 'download'];

export type PostgresAnswers = (
  work: Work,
  ask: AskOf<'findPostgres' | 'upgradePostgres'>,
) => Promise<unknown>;

export class BackupService implements StreamService<BackupAsk> {
  readonly #cell: BackupCell;
  readonly #tools: BackupTools | undefined;
  readonly #imageFiles: ImageFiles | undefined;
  readonly #doubtOwners: DoubtOwners | undefined;
  readonly #postgres: PostgresAnswers | undefined;
  readonly #turns = new Map<string, Limit>();
  /**
   * Listings need no lock, but are limited because each restic process takes a second and 60 MB to check the password.
   */
  readonly #listings = limit(2);
  readonly #downloads = limit(4);

  constructor(
    cell: BackupCell,
    tools: BackupTools | undefined,
    imageFiles: ImageFiles | undefined,
    doubtOwners?: DoubtOwners,
    postgres?: PostgresAnswers,
  ) {
    this.#postgres = postgres;
    this.#doubtOwners = doubtOwners;
    this.#cell = cell;
    this.#tools = tools;
    this.#imageFiles = imageFiles;
  }

  async serve(socket: Socket, ask: BackupAsk, signal: AbortSignal): Promise<void> {
    if (this.#tools === undefined) throw new SkepError('InvalidConfig', 'this host does not support backups');
    const over = new AbortController();
    const report = this.#reportProgress(socket, over.signal);
    if (ask.action !== 'import' && ask.action !== 'importProject') void drain(socket);
    try {
      const work = { ...this.#tools, cell: this.#cell, signal, report, failedPausesMs: [] };
      const answer = await this.#answer(work, socket, ask);
      if (!streamingActions.includes(ask.action)) await sendData(socket, answer ?? {});
      await sendControl(socket, { kind: 'exit' });
    } catch (error) {
      // Report no error during shutdown, so the server retries with the next agent.
      if (!this.#cell.signal.aborted) throw error;
    } finally {
      over.abort();
    }
  }

  /** Sends the cell's progress on each change and as a heartbeat. Returns a function that updates it. */
  #reportProgress(socket: Socket, until: AbortSignal): Work['report'] {
    let doing = 'queued';
    // A closed socket also aborts the work, so send errors can be ignored.
    const send = () => socket.send(packFrame('stderr', Buffer.from(doing))).catch(() => undefined);
    void (async () => {
      while (await pause(this.#cell.clock, heartbeatMs, until)) await send();
    })();
    return (text) => {
      if (text === doing) return;
      doing = text;
      void send();
    };
  }

  #answer(work: Work, socket: Socket, ask: BackupAsk): Promise<unknown> {
    const { cell, repositories, signal } = work;
    switch (ask.action) {
      case 'listBackups':
        return this.#listings.run(() => repositories.open(ask.repository, signal, list), signal);
      case 'backUp':
        return this.#backUp(work, [ask], ask).then(([made]) => made);
      case 'backUpTogether':
        return this.#backUp(work, ask.parts, ask);
      case 'inspectDirectories':
        return inspectDirectories(work, ask);
      case 'backUpDirectories':
        return directoryBackup(work, ask).then((backup) => this.#backUp(backup.work, backup.parts, ask));
      case 'restoreDirectory':
        return this.#inTurn(work, ask.repository, (open) => restoreDirectory(work, open, ask));
      case 'holdChecks':
        return holdChecks(work);
      case 'backUpImage':
        return backUpImage(work, ask);
      case 'checkBackups':
        return this.#inTurn(work, ask.repository, checkRepository);
      case 'tidyBackups':
        return this.#inTurn(work, ask.repository, (open) => tidyRepository(work, open, ask));
      case 'fetchBackup':
        return this.#inTurn(work, ask.repository, async (open) => {
          await fetchBackup(work, open, ask);
          return { lacks: await this.#lackedBy(ask) };
        });
      case 'import':
        return importVolume(work, socket, ask);
      case 'importProject':
        return importFromProject(work, socket, ask);
      case 'completeSet':
        return cell.volumes.whileStopped(ask.set.volumeId, signal, () => this.#completeSet(work, ask));
      case 'measure':
        return measure(work, ask);
      case 'copyVolumes':
        return copyVolumes(work, ask);
      case 'findPostgres':
      case 'upgradePostgres':
        if (this.#postgres !== undefined) return this.#postgres(work, ask);
        throw new SkepError('InvalidConfig', 'this host cannot read PostgreSQL data');
      case 'cloneCopies':
        return cloneCopies(work, ask);
      case 'listFiles':
        return this.#listings.run(() => listFiles(work, ask), signal);
      case 'download':
        return this.#downloads.run(() => sendFiles(work, clientWriter(work, socket), ask), signal);
      case 'exportCopy':
        return withCopy(work, ask.source, (folder) =>
          work.files.pack(folder, clientWriter(work, socket), signal),
        );
      case 'restoreImage':
        return loadBackedUpImage(work, ask);
      case 'export':
        return exportVolume(work, socket, ask);
    }
  }

  #backUp(work: Work, asks: readonly BackupPart[], limits: PauseLimits): Promise<Made[]> {
    const parts: OpenPart[] = [];
    const opening = (ask: BackupPart, next: () => Promise<Made[]>) =>
      this.#inTurn(work, ask.repository, (repository) => {
        parts.unshift({ ask, repository });
        return next();
      });
    return inAll(asks, opening, () => backUp(work, parts, limits));
  }

  /**
   * Marks a copy as complete, unless `mustBeWhole` is set and data is missing. The cell deletes incomplete copies
   * automatically.
   */
  async #completeSet({ cell, signal }: Work, ask: AskOf<'completeSet'>) {
    const { folders } = cell.volumes;
    const lacks = await this.#lackedBy(ask);
    if (ask.mustBeWhole !== true || lacks.length === 0) await folders.complete(ask.set.id, { signal });
    return { lacks, owners: await this.#doubtOwners?.(folders.pathOf(ask.set.id)) };
  }

  /** Lists the image `VOLUME`s that a copy lacks because it predates their move into the volume. */
  async #lackedBy({
    set: { id, volumeId },
    joined = [],
  }: AskOf<'completeSet' | 'fetchBackup'>): Promise<string[]> {
    const { folders } = this.#cell.volumes;
    const current = (await folders.list()).find(
      (set) => set.volumeId === volumeId && set.hasCounted === true && set.replacedIn === undefined,
    );
    const root = current && folders.pathOf(current.id);
    return (await this.#imageFiles?.lackedBy(folders.pathOf(id), root, joined)) ?? [];
  }

  /** Opens a repository when no other job uses its target. */
  #inTurn<T>(
    { repositories, signal }: Work,
    repository: Repository,
    use: (open: OpenRepository) => Promise<T>,
  ) {
    const key = targetKey(repository.target);
    const turn = this.#turns.get(key) ?? limit(1);
    this.#turns.set(key, turn);
    return turn.run(() => repositories.open(repository, signal, use), signal);
  }
}

/** The highest pause limit, in case the server never closes the stream. */
const holdMaxMs = 3_600_000;

async function holdChecks({ cell, signal }: Work): Promise<void> {
  cell.checks?.holds.add(signal);
  await pause(cell.clock, holdMaxMs, signal);
  cell.checks?.holds.delete(signal);
}

async function list(repository: OpenRepository): Promise<Listing> {
  const snapshots = await snapshotsIfAny(repository);
  return {
    exists: snapshots !== undefined,
    isLocal: await repository.isLocal(),
    backups: backupsAmong(snapshots ?? []),
    settings: latestSettings(snapshots ?? []),
  };
}

async function fetchBackup(
  work: Work,
  repository: OpenRepository,
  { set, backupId, bytes }: AskOf<'fetchBackup'>,
) {
  work.report('downloading the backup');
  const backup =
    bytes !== undefined
      ? { bytes }
      : backupsAmong(await repository.snapshots()).find(({ id }) => id === backupId);
  if (backup === undefined) throw new SkepError('ResourceNotFound', `backup ${backupId} no longer exists`);

  await requireRoom(work, backup.bytes);
  await fillSet(work, set, async (folder) => {
    const restored = new AbortController();
    await allEnded([
      repository.restore(backupId, folder).finally(() => restored.abort()),
      flushUntil(work, restored.signal),
    ]);
    await work.files.flush(folder, work.signal);
  });
}

/** Flushes periodically while restic downloads and verifies, to keep the final flush short. */
async function flushUntil({ cell, files, signal }: Work, until: AbortSignal): Promise<void> {
  while (await pause(cell.clock, 1_000, until)) await files.flush(cell.volumes.folders.root, signal);
}
