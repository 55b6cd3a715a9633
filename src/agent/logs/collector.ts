/** Copies the log of one container from the engine into its archive. */
import { access, constants } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { errorBodyOf, messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { Container } from '../core/container.ts';
import type { Hide } from '../core/hide-secrets.ts';
import type { Limit } from '../limit.ts';
import type { Runtime } from '../runtime.ts';
import type { GapReason } from './core/log-entry.ts';
import { chunkBytes } from './engine-files.ts';
import { FileReader } from './file-reader.ts';
import { LineFeed } from './line-feed.ts';
import type { LogArchive } from './log-archive.ts';

/** Quiet logs are read only this often, because each stored block has some overhead. */
const readEveryMs = 60_000;
const retry = { firstMs: 200, maxMs: 10_000 } as const;
/** How long fast polling continues. Bursts contain pauses, and a new container may start with a burst. */
const burstMs = 2_000;

export type Collected = Pick<Container, 'id' | 'identity'>;

export interface CollectorOptions {
  readonly runtime: Pick<Runtime, 'logs' | 'logPlace'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** All collectors take turns, one chunk at a time. */
  readonly turns: Limit;
  /** Throws when the cell lacks the secrets of the container. */
  hiderOf(container: Collected, signal: AbortSignal): Promise<Hide>;
  flush(archive: LogArchive): Promise<void>;
}

export class Collector {
  readonly container: Collected;
  readonly archive: LogArchive;
  /** True once there is nothing more to collect. */
  isDone = false;
  /** Why the newest lines are not stored. */
  obstacle: { readonly gap: GapReason; readonly reason: string } | undefined;
  readonly #options: CollectorOptions;
  readonly #feed: LineFeed;
  readonly #stop = new AbortController();
  #reader: FileReader | 'api' | undefined;
  #following: { readonly stop: AbortController; readonly done: Promise<void> } | undefined;
  #hasEnded = false;
  #isGone = false;
  #createdAt: number;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;
  #triedAt = -Infinity;
  #retryMs: number = retry.firstMs;
  #burstAt: number;

  constructor(options: CollectorOptions, container: Collected, archive: LogArchive) {
    this.#options = options;
    this.container = container;
    this.archive = archive;
    this.#createdAt = options.clock.now();
    this.#burstAt = options.clock.monotonic();
    const feed = new LineFeed({
      containerId: container.id,
      cursor: archive.cursor(),
      limit: container.identity.logLimit,
      add: (entry) => archive.add(entry),
      addRun: (run) => archive.addRun(run),
    });
    this.#feed = feed;
    archive.cursor = () => feed.cursor;
  }

  /** Call on every tick. Returns true if the log is growing fast and should be polled again soon. */
  look(): boolean {
    const now = this.#options.clock.monotonic();
    const waitedMs = now - this.#triedAt;
    const reader = this.#reader;
    if (this.obstacle !== undefined || reader === undefined || (reader === 'api' && !this.#following)) {
      if (waitedMs >= this.#retryMs && this.#running === undefined) {
        this.#retryMs = Math.min(retry.maxMs, 2 * this.#retryMs);
        void this.catchUp();
      }
      return now - this.#burstAt < burstMs;
    }
    if (reader === 'api') return false;
    const unread = this.#unread(reader);
    if (this.#running !== undefined) reader.hold().catch(() => undefined);
    else if (unread >= chunkBytes || (unread > 0 && waitedMs >= readEveryMs)) void this.catchUp();
    if (unread >= chunkBytes && unread !== Infinity) this.#burstAt = now;
    return now - this.#burstAt < burstMs;
  }

  /** Collects everything the engine currently has. Never throws; failures are recorded in `obstacle`. */
  catchUp(): Promise<void> {
    if (this.isDone) return Promise.resolve();
    if (this.#running !== undefined) {
      this.#next ??= this.#running.then(() => {
        this.#next = undefined;
        return this.catchUp();
      });
      return this.#next;
    }
    this.#running = this.#collect().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /** The timestamp up to which lines have been written to disk. */
  get storedUntil(): number {
    const { stored, storedUntil } = this.archive;
    return stored === 0 ? Math.min(this.#createdAt, storedUntil) : storedUntil;
  }

  /** True if the engine may have new lines. False after a failure, so readers cannot bypass the retry backoff. */
  get hasNews(): boolean {
    const reader = this.#reader;
    if (this.#running !== undefined) return !this.isDone;
    if (this.isDone || this.obstacle !== undefined) return false;
    if (reader === undefined) return true;
    return reader === 'api' ? this.#following === undefined : this.#unread(reader) > 0;
  }

  /** Resolves when the collection in progress has finished, including its sync. */
  async settled(): Promise<void> {
    await this.#running;
  }

  /** Called when the container exits. Reads the rest of the log and syncs it. */
  end(): Promise<void> {
    this.#hasEnded = true;
    return this.catchUp();
  }

  /**
   * Called when the container is gone or about to be removed. Anything that cannot be read now is recorded as a gap.
   */
  async lose(): Promise<void> {
    await this.end();
    if (this.isDone || this.#options.signal.aborted) return;
    this.#feed.gap(this.obstacle?.gap ?? 'removed', this.#options.clock.now(), this.#createdAt);
    await this.#finish();
  }

  /** Called when the container was removed externally, so the end of its log may be missing. */
  vanish(): Promise<void> {
    this.#isGone ||= !this.#hasEnded;
    return this.lose();
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await this.#running;
    await this.#release();
  }

  #unread(reader: FileReader): number {
    try {
      return reader.unread;
    } catch {
      // Force a read, which will report the error.
      return Infinity;
    }
  }

  async #collect(): Promise<void> {
    const { clock, log } = this.#options;
    const signal = AbortSignal.any([this.#options.signal, this.#stop.signal]);
    this.#triedAt = clock.monotonic();
    let gap: GapReason = 'removed';
    try {
      if (this.#reader === undefined && !(await this.#findLog(signal))) return;
      const [reader, hasEnded] = [this.#reader, this.#hasEnded];
      gap = 'secrets';
      // An empty log needs no secrets, so missing secrets must not cause a gap.
      if (reader === 'api' || (await reader?.hasRecords()))
        this.#feed.hide ??= await this.#options.hiderOf(this.container, signal);
      gap = 'removed';
      if (reader === 'api') await this.#follow(hasEnded, signal);
      else if (reader !== undefined && this.#feed.hide !== undefined)
        await this.#read(reader, hasEnded, signal);
      this.obstacle = undefined;
      if (hasEnded && !this.#isGone) await this.#finish();
    } catch (error) {
      await this.#release();
      this.#failed(gap, error);
      if (!signal.aborted)
        log.debug('logs.not_read', { containerId: this.container.id, reason: messageOf(error) });
    }
  }

  #failed(gap: GapReason, error: unknown): void {
    const isOfDisk = error === this.archive.failure;
    const what = isOfDisk ? 'the host cannot write to its disk' : 'the host cannot read the log';
    const { message, hint } = errorBodyOf(error);
    this.obstacle = {
      gap: isOfDisk ? 'disk' : gap,
      reason: `${what}: ${message}${hint ? ` (${hint})` : ''}`,
    };
  }

  /** Locates the log and selects a reader. Returns false if there is nothing to read. */
  async #findLog(signal: AbortSignal): Promise<boolean> {
    const { archive, container } = this;
    const place = await this.#options.runtime.logPlace(container.id, { signal });
    const isStored = archive.isEnded && archive.containerId === container.id;
    if (place?.hasLog === false || (isStored && place?.isRunning !== true)) {
      await this.#finish();
      return false;
    }
    [archive.isEnded, archive.containerId] = [false, container.id];
    if (place === undefined) {
      this.#feed.gap('removed', this.#options.clock.now(), this.#createdAt);
      await this.#finish();
      return false;
    }
    this.#hasEnded ||= !place.isRunning;
    this.#createdAt = place.createdAt;
    const { file } = place;
    const mayRead =
      file &&
      (await access(file.path, constants.R_OK).then(
        () => true,
        () => false,
      ));
    // A previous agent with different permissions may have started this log through the API.
    const isOwnPlace = !this.#feed.place.includes(':');
    this.#reader = mayRead && isOwnPlace ? new FileReader(file, place.createdAt, this.#feed) : 'api';
    return true;
  }

  async #read(reader: FileReader, hasEnded: boolean, signal: AbortSignal): Promise<void> {
    const { turns } = this.#options;
    for (let hasMore = true; hasMore; ) {
      if (this.archive.hasBlock) await this.#options.flush(this.archive);
      hasMore = await turns.run(() => reader.step(hasEnded), signal);
      if (hasMore) this.#burstAt = this.#options.clock.monotonic();
    }
  }

  async #follow(hasEnded: boolean, outer: AbortSignal): Promise<void> {
    if (this.#following !== undefined && !hasEnded) return;
    const { readThroughApi } = await import('./api-reader.ts');
    const { archive } = this;
    await this.#release();
    if (archive.hasBlock) await this.#options.flush(archive);
    const stop = new AbortController();
    const signal = AbortSignal.any([outer, stop.signal]);
    const reading = readThroughApi({
      runtime: this.#options.runtime,
      containerId: this.container.id,
      feed: this.#feed,
      follow: !hasEnded,
      signal,
      onLine: () => (archive.hasBlock ? this.#options.flush(archive) : undefined),
    });
    if (hasEnded) {
      await reading;
      signal.throwIfAborted();
      return this.#feed.endLines();
    }
    const done = reading
      .catch((error: unknown) => this.#failed('removed', error))
      .finally(() => {
        this.#following = undefined;
      });
    this.#following = { stop, done };
  }

  /** Closes the reader, because open handles to deleted files would keep a full disk full. */
  async #release(): Promise<void> {
    this.#following?.stop.abort();
    await this.#following?.done;
    if (this.#reader !== 'api') await this.#reader?.close();
  }

  async #finish(): Promise<void> {
    const cursor = this.#feed.cursor;
    this.isDone = true;
    this.obstacle = undefined;
    this.archive.cursor = () => cursor;
    this.archive.isEnded = true;
    await this.#release();
    // The store retries failed flushes.
    await this.#options.flush(this.archive).catch(() => undefined);
  }
}
