/** Manages a cell's log archives: flushes pending entries and enforces the retention period and disk budget. */
import { mkdir, readdir, rmdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { errnoOf, ignoreMissing } from '../../base/core/errno.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import { limit } from '../limit.ts';
import {
  type Budget,
  budgetOf,
  dayMs,
  largestLog,
  surplusLog,
  type TrustedClock,
  trustClock,
} from './core/retention.ts';
import { type LogSource, logKey, type StoredLog } from './core/stored-log.ts';
import { noteDeleted } from './deleted-logs.ts';
import { LogArchive } from './log-archive.ts';
import { LossMarks } from './loss-marks.ts';

/** Each log uses about 1 KB of agent memory. */
export const logsMax = 5_000;
const flushEveryMs = 60_000;
const retryMs = 10_000;
/** Also delays the first expiry after startup, giving the host time to set its clock. */
const expireEveryMs = 600_000;
/** Limit on the text buffered in memory while disk writes fail. */
const waitingCharsMax = 8 * 2 ** 20;

/** Never aborts, so pending entries are still written during shutdown. */
const { signal: unaborted } = new AbortController();

export interface LogSettings {
  readonly logDays: number;
  readonly logDiskPercent: number;
}

export interface ArchivesOptions {
  readonly directory: string;
  readonly clock: Clock;
  readonly log: Log;
  settings(): LogSettings;
  /** True if the archive's container still exists. Deleting the archive would make the cell collect that log again. */
  isInUse(archive: LogArchive): boolean;
  onTrouble(): void;
}

export class Archives {
  readonly all = new Map<string, LogArchive>();
  troubles: readonly HostProblem[] = [];
  readonly marks: LossMarks;
  readonly #options: ArchivesOptions;
  /** Archives with buffered entries, mapped to their flush deadlines. */
  readonly #due = new Map<LogArchive, number>();
  /** Keeps a hung disk from exhausting the agent's thread pool. */
  readonly #writes = limit(2);
  readonly #queued = new Map<LogArchive, Promise<void>>();
  #budget: Budget | undefined;
  #trusted: TrustedClock;
  #expiredAt: number;
  #writtenChars = 0;
  #trimming: Promise<void> | undefined;

  constructor(options: ArchivesOptions) {
    this.#options = options;
    this.marks = new LossMarks(options.directory);
    this.#expiredAt = options.clock.monotonic();
    this.#trusted = trustClock(undefined, options.clock.now(), this.#expiredAt);
  }

  /** Throws if the directory cannot be listed, since new logs could otherwise overwrite old ones. */
  async load(): Promise<void> {
    const { directory, clock, log } = this.#options;
    try {
      // If a full disk prevents this, there are no logs to load, and later writes report the error.
      await mkdir(directory, { recursive: true, mode: 0o700 }).catch(() => undefined);
      const found = (await readdir(directory, { withFileTypes: true }).catch(ignoreMissing)) ?? [];
      await this.marks.load(
        found.map(({ name }) => name),
        clock.now(),
      );
      for (const { name } of found.filter((one) => one.isDirectory() && one.name !== 'lost+found'))
        await this.#loadOne(name).catch((error: unknown) =>
          log.warn('logs.not_loaded', { log: name, reason: messageOf(error) }),
        );
      this.#report(undefined);
    } catch (error) {
      this.#report(error);
      throw error;
    }
  }

  async #loadOne(name: string): Promise<void> {
    const { directory, clock } = this.#options;
    const archive = await LogArchive.load(directory, name, clock.now());
    // A full disk can leave an empty log directory behind.
    if (archive.bytes === 0) await rmdir(join(directory, name));
    else this.all.set(name, archive);
  }

  of(source: LogSource): LogArchive {
    const { directory, clock } = this.#options;
    const key = logKey(source);
    const archive = this.all.get(key) ?? new LogArchive(directory, key, source, clock.now());
    archive.source = { ...source, application: source.application ?? archive.source.application };
    this.all.set(key, archive);
    return archive;
  }

  /** Schedules a flush within `ms`. */
  flushSoon(archive: LogArchive, ms = flushEveryMs): void {
    if (!archive.isUnsaved) return;
    const at = this.#options.clock.monotonic() + ms;
    if (at < (this.#due.get(archive) ?? Infinity)) this.#due.set(archive, at);
  }

  /** A failed flush is retried automatically. */
  flush(archive: LogArchive): Promise<void> {
    const queued = this.#queued.get(archive) ?? this.#flush(archive);
    this.#queued.set(archive, queued);
    return queued;
  }

  async #flush(archive: LogArchive): Promise<void> {
    try {
      await this.#writes.run(() => {
        this.#queued.delete(archive);
        this.#due.delete(archive);
        this.#writtenChars += archive.pendingChars;
        return archive.flush();
      }, unaborted);
    } catch (error) {
      this.flushSoon(archive, retryMs);
      this.#report(error);
      void this.#trim();
      // The engine will soon delete an ended container's lines, so record the potential loss.
      const unsaved = archive.isEnded ? archive.unsaved : undefined;
      if (unsaved !== undefined) await this.marks.set(unsaved.from);
      throw error;
    }
    if (this.troubles.length > 0 && ![...this.all.values()].some(({ failure }) => failure !== undefined)) {
      this.#report(undefined);
      await this.marks.clear();
    }
    if (this.#writtenChars >= 2 ** 20) await this.#trim();
  }

  /** Runs due flushes and retention. Call on every tick. Never throws. */
  async look(): Promise<void> {
    const now = this.#options.clock.monotonic();
    for (const [archive, at] of this.#due) if (at <= now) await this.flush(archive).catch(() => undefined);
    if (this.troubles.length > 0) await this.#shed();
    if (now - this.#expiredAt < expireEveryMs) return;
    this.#expiredAt = now;
    await this.#expire();
    await this.#trim();
  }

  #report(error: unknown): void {
    const reason = error === undefined ? undefined : (errnoOf(error) ?? messageOf(error).slice(0, 256));
    if (reason === this.troubles[0]?.reason) return;
    const { directory: path, log } = this.#options;
    this.troubles = reason === undefined ? [] : [{ code: 'logs.unsaved', path, reason }];
    if (reason === undefined) log.info('logs.stored_again');
    else log.error('logs.not_stored', { path, reason });
    this.#options.onTrouble();
  }

  async #shed(): Promise<void> {
    let chars = 0;
    for (const archive of [...this.#due.keys()].filter(({ isEnded }) => isEnded)) {
      chars += archive.pendingChars;
      if (chars > waitingCharsMax) await archive.shed();
    }
  }

  async #expire(): Promise<void> {
    const { clock } = this.#options;
    this.#trusted = trustClock(this.#trusted, clock.now(), clock.monotonic());
    const now = clock.monotonic() + this.#trusted.offset;
    const keptFrom = now - this.#options.settings().logDays * dayMs;
    await this.marks.expire(keptFrom);
    for (const archive of this.all.values()) {
      await this.#tried(archive, async () => {
        const isOver = archive.lastAt < keptFrom || archive.summary.next === 0;
        if (isOver && this.#mayGo(archive)) return await this.#remove(archive);
        if ((archive.openSince ?? now) < now - dayMs) await archive.closeFile();
        while ((archive.oldest?.to ?? now) < keptFrom) await archive.deleteOldest();
      });
    }
  }

  #trim(): Promise<void> {
    this.#writtenChars = 0;
    this.#trimming ??= this.#keepLimits()
      .catch((error: unknown) => this.#options.log.warn('logs.not_deleted', { reason: messageOf(error) }))
      .finally(() => {
        this.#trimming = undefined;
      });
    return this.#trimming;
  }

  async #keepLimits(): Promise<void> {
    const { blocks, bavail, bsize } = await statfs(this.#options.directory);
    const disk = { totalBytes: blocks * bsize, freeBytes: bavail * bsize };
    let used = [...this.all.values()].reduce((sum, { bytes }) => sum + bytes, 0);
    this.#budget = budgetOf(disk, this.#options.settings().logDiskPercent, used, this.#budget);
    const failed = new Set<LogArchive>();
    const gone: StoredLog[] = [];
    const those = (fits: (archive: LogArchive) => boolean) =>
      [...this.all.values()].filter((archive) => !failed.has(archive) && fits(archive));
    while (used > this.#budget.bytes || this.all.size > logsMax) {
      const isFull = used > this.#budget.bytes;
      const archive = isFull
        ? largestLog(those((one) => one.oldest !== undefined || this.#mayGo(one)))
        : surplusLog(those((one) => this.#mayGo(one)));
      if (archive === undefined) break;
      const { bytes, summary } = archive;
      const isWhole = !isFull || archive.oldest === undefined;
      const work = () => (isWhole ? this.#remove(archive) : archive.deleteOldest());
      if (await this.#tried(archive, work)) used -= isWhole ? bytes : bytes - archive.bytes;
      else failed.add(archive);
      if (isWhole && !failed.has(archive) && summary.next > 0) gone.push(summary);
    }
    await noteDeleted(this.#options.directory, gone);
  }

  #mayGo(archive: LogArchive): boolean {
    return archive.isEnded && !this.#options.isInUse(archive);
  }

  async #remove(archive: LogArchive): Promise<void> {
    await archive.remove();
    this.all.delete(archive.key);
    this.#due.delete(archive);
  }

  async #tried({ key }: LogArchive, work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      this.#options.log.warn('logs.not_deleted', { log: key, reason: messageOf(error) });
      return false;
    }
  }
}
