/** Manages the backups on a server's own disk: creates them on schedule, verifies each one and prunes old ones. */

import { mkdir, readdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { type Clock, pause } from '../base/clock.ts';
import { ignoreMissing } from '../base/core/errno.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { renameDurably } from '../base/durable.ts';
import type { Log } from '../base/log.ts';
import type { ClusterEvent } from '../model/event.ts';
import { inspectBackup, type VerifiedBackup, verifyBackup, writeBackupFile } from './backup-file.ts';
import { backupBytes } from './backup-writer.ts';
import type { ReadPages } from './bbs.ts';
import type { BackupHeader, BackupTrailer } from './core/backup-format.ts';
import {
  type BackupPolicy,
  backupName,
  isBackupName,
  nextBackupAt,
  outdatedBackups,
} from './core/backup-retention.ts';

/**
 * A backup in this server's directory. If it is unreadable, `header` and `trailer` are unset and `problem` explains
 * why.
 */
export interface StoredBackup {
  readonly name: string;
  readonly path: string;
  readonly bytes: number;
  readonly header: BackupHeader | undefined;
  readonly trailer: BackupTrailer | undefined;
  readonly problem: string;
}

export interface Backups {
  /** Lists the stored backups, newest first. */
  list(): Promise<readonly StoredBackup[]>;
  /** Makes a backup now and keeps it. Throws `Busy` while another one is being made. */
  save(options: { readonly signal: AbortSignal }): Promise<StoredBackup>;
  /** Throws `ResourceNotFound` when there is no such backup. */
  remove(name: string): Promise<void>;
  /** Makes a backup for the caller and does not keep it. Throws when it cannot finish. */
  stream(options: Streaming): AsyncIterable<Uint8Array>;
}

interface Streaming {
  readonly signal: AbortSignal;
  /** The time in its header. Default: now. */
  readonly at?: number;
}

export interface BackupKeeperOptions {
  /** The backup directory. If missing, it is created with owner-only access. */
  readonly folder: string;
  readonly pages: ReadPages;
  readonly clusterId: string;
  readonly server: string;
  readonly version: string;
  readonly policy: BackupPolicy;
  readonly clock: Clock;
  readonly log: Log;
  /** Whether the store can be read now. A backup that is due waits for it, and this is not a failure. */
  isReady(): boolean | Promise<boolean>;
  /** Writes a line to the event log. May throw. */
  note(event: ClusterEvent, options: { readonly signal: AbortSignal }): Promise<void>;
}

/** Retry delay after a failed backup. */
const retryMs = 5 * 60_000;
/** How often the schedule is checked. */
const lookMs = 15_000;
/** Space that a backup must leave free, because etcd is usually on the same disk and needs it more. */
const spareBytes = 128 * 2 ** 20;
/** How many streams may run at once. Each holds a page of the store and a compressor. */
const maxStreams = 4;

export class BackupKeeper implements Backups {
  readonly #options: BackupKeeperOptions;
  #isSaving = false;
  #streams = 0;
  /** Whether the failure has been logged as an event. It is logged only once until a backup succeeds. */
  #hasFailed = false;
  /** The last known due time, and the files it was read from. It is reread when they change. */
  #due: { readonly names?: string; readonly at: number } | undefined;

  constructor(options: BackupKeeperOptions) {
    this.#options = options;
  }

  /** Makes the backups that are due, until the signal aborts. Never throws. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, policy, isReady } = this.#options;
    if (policy.everyMs === 0) return;
    let retryAt = 0;
    while (!signal.aborted) {
      try {
        // Only a successful backup clears a reported failure, so the retry ignores the schedule.
        const isDue = this.#hasFailed ? clock.now() >= retryAt : await this.#isScheduled();
        // Check readiness last, because it queries the store.
        if (isDue && (await isReady())) await this.save({ signal });
      } catch (error) {
        if (signal.aborted) return;
        retryAt = clock.now() + retryMs;
        await this.#tellFailure(error, signal);
      }
      await pause(clock, lookMs, signal);
    }
  }

  /** Whether a backup is due. Errors reading the directory are ignored until the last known due time. */
  async #isScheduled(): Promise<boolean> {
    const { clock, log, folder } = this.#options;
    try {
      return clock.now() >= (await this.#dueAt());
    } catch (error) {
      if (clock.now() >= (this.#due?.at ?? 0)) throw error;
      log.info('backup.not_listed', { reason: messageOf(error), folder });
      return false;
    }
  }

  /** Rereads the backups only if the list of files has changed. */
  async #dueAt(): Promise<number> {
    const { policy, server } = this.#options;
    const names = (await this.#names()).join();
    if (names !== this.#due?.names) {
      const [newest] = (await this.list()).filter(({ header }) => header !== undefined);
      this.#due = { names, at: nextBackupAt(newest?.header?.at, policy, server) };
    }
    return this.#due.at;
  }

  async list(): Promise<readonly StoredBackup[]> {
    const names = await this.#names();
    const found = await Promise.all(names.map((name) => describe(join(this.#options.folder, name), name)));
    return found.toSorted((a, b) => (a.name < b.name ? 1 : -1));
  }

  async #names(): Promise<string[]> {
    const names = await readdir(this.#options.folder).catch(ignoreMissing);
    return names?.filter(isBackupName) ?? [];
  }

  async save({ signal }: { readonly signal: AbortSignal }): Promise<StoredBackup> {
    if (this.#isSaving) {
      throw new SkepError('Busy', `a backup is already in progress on server ${this.#options.server}`, {
        hint: "wait a few seconds, then check 'skep backup ls --state-files'",
      });
    }
    this.#isSaving = true;
    try {
      const saved = await this.#write(signal);
      this.#due = { at: nextBackupAt(saved.header.at, this.#options.policy, this.#options.server) };
      await this.#tidy();
      this.#hasFailed = false;
      await this.#tellSaved(saved, signal);
      return { ...saved, name: saved.path.slice(this.#options.folder.length + 1), problem: '' };
    } finally {
      this.#isSaving = false;
    }
  }

  /**
   * Writes under a temporary name, because the final name contains the revision. Only a file that could be read back
   * gets the final name.
   */
  async #write(signal: AbortSignal): Promise<VerifiedBackup> {
    const { folder, clock } = this.#options;
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await this.#refuseWithoutRoom();

    const at = clock.now();
    const raw = join(folder, '.new');
    await writeBackupFile(raw, this.#bytes(at, signal), signal);
    try {
      const verified = await verifyBackup(raw, signal);
      const path = join(folder, backupName(at, verified.header.revision));
      await renameDurably(raw, path);
      return { ...verified, path };
    } catch (error) {
      await rm(raw, { force: true });
      throw error;
    }
  }

  async #refuseWithoutRoom(): Promise<void> {
    const { folder } = this.#options;
    const { bavail, bsize } = await statfs(folder);
    const [newest] = await this.list();
    const neededBytes = spareBytes + 2 * (newest?.bytes ?? 0);
    if (bavail * bsize >= neededBytes) return;

    const mib = (bytes: number): number => Math.floor(bytes / 2 ** 20);
    throw new SkepError(
      'InsufficientResources',
      `only ${mib(bavail * bsize)} MiB are free in ${folder}; a backup needs ${mib(neededBytes)} MiB`,
      { hint: "free up space, or remove older backups with 'skep backup rm'" },
    );
  }

  #bytes(at: number, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const { pages, clusterId, server, version } = this.#options;
    return backupBytes(pages({ signal }), { clusterId, server, version, at });
  }

  async #tidy(): Promise<void> {
    const { folder, policy, clock, log } = this.#options;
    const dated = (await this.list()).flatMap(({ name, header }) =>
      header === undefined ? [] : [{ name, at: header.at }],
    );
    for (const name of outdatedBackups(dated, policy, clock.now())) {
      await rm(join(folder, name), { force: true });
      log.info('backup.removed', { name });
    }
  }

  async remove(name: string): Promise<void> {
    if (!isBackupName(name) || !(await this.#names()).includes(name)) {
      throw new SkepError('ResourceNotFound', `server ${this.#options.server} has no backup ${name}`, {
        hint: "only state files can be removed. List them with 'skep backup ls --state-files'. Each server stores its own; to select a server, add --server HOST:PORT",
      });
    }
    await rm(join(this.#options.folder, name));
  }

  async *stream({ signal, at }: Streaming): AsyncIterable<Uint8Array> {
    const { server, clock } = this.#options;
    if (this.#streams >= maxStreams) {
      throw new SkepError('Busy', `server ${server} is already sending ${this.#streams} backups`, {
        hint: 'wait for a transfer to finish, or use another server: --server HOST:PORT',
      });
    }
    this.#streams += 1;
    try {
      yield* this.#bytes(at ?? clock.now(), signal);
    } finally {
      this.#streams -= 1;
    }
  }

  async #tellSaved(
    { header, trailer, bytes, path, corrupt }: VerifiedBackup,
    signal: AbortSignal,
  ): Promise<void> {
    const { log, server, clock } = this.#options;
    log.info('backup.saved', { path, bytes, records: trailer.records, revision: header.revision });
    const faults = corrupt.length === 0 ? '' : `; ${corrupt.length} of them cannot be read`;
    const message = `saved and verified ${trailer.records} records at revision ${header.revision}, ${bytes} bytes${faults}: ${path}`;
    await this.#note({ v: 1, type: 'backup.saved', at: clock.now(), subject: server, message }, signal);
  }

  async #tellFailure(error: unknown, signal: AbortSignal): Promise<void> {
    const { log, server, clock, folder } = this.#options;
    log.warn('backup.failed', { reason: messageOf(error), folder, retryMs });
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    const message = `backup to ${folder} failed: ${messageOf(error)}`.slice(0, 1_000);
    await this.#note({ v: 1, type: 'backup.failed', at: clock.now(), subject: server, message }, signal);
  }

  /** Failing to log the event does not fail the backup. */
  async #note(event: ClusterEvent, signal: AbortSignal): Promise<void> {
    try {
      await this.#options.note(event, { signal });
    } catch (error) {
      this.#options.log.info('backup.not_noted', { type: event.type, reason: messageOf(error) });
    }
  }
}

async function describe(path: string, name: string): Promise<StoredBackup> {
  try {
    const { bytes, header, trailer } = await inspectBackup(path);
    return { name, path, bytes, header, trailer, problem: '' };
  } catch (error) {
    return { name, path, bytes: 0, header: undefined, trailer: undefined, problem: messageOf(error) };
  }
}
