/**
 * Forwards a cell's logs to one sink. The log store is the only queue: the feed holds one batch in memory, and rereads
 * from the last confirmed positions after a failure.
 */
import type { CellSink, SinkProgress } from '../../api/log-sinks/sink-protocol.ts';
import { type Clock, type Timer, toNextBeat, wakeableSleep, withDeadline } from '../../base/clock.ts';
import { backoffMs } from '../../base/core/backoff.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import { clipped, plural } from '../../base/core/text.ts';
import type { Log } from '../../base/log.ts';
import type { StoredLog } from '../logs/core/stored-log.ts';
import type { LogStore } from '../logs/log-store.ts';
import { Positions } from './core/positions.ts';
import type { PositionFile } from './position-file.ts';
import { ownLine, type Sender, SinkError, type SinkLine } from './sender.ts';

export const beatMs = 2_000;
const batchChars = 200_000;
/** Per-line overhead in addition to the text. */
const lineChars = 80;
/** Maximum consecutive batches from one log before moving to the next. */
const turnBatches = 8;
const retry = { firstMs: 1_000, maxMs: 30_000 } as const;
const retryAfterMaxMs = 10 * 60_000;
export const lastingMs = 60_000;
const behindMinMs = 10_000;
export const saveEveryMs = 30_000;
/** Timeout for the final confirmation, and again for the final save. */
const stopDeadlineMs = 2_000;
const damageShownMs = 60 * 60_000;

export interface FeedOptions {
  readonly sink: Pick<CellSink, 'applications' | 'addedAt'>;
  readonly logs: Pick<LogStore, 'list' | 'read' | 'flush'>;
  readonly file: PositionFile;
  /** Fetches the target from a server. */
  readonly open: (signal: AbortSignal) => Promise<Sender>;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
}

interface Failure {
  readonly since: number;
  readonly reason: string;
  readonly count: number;
  /** `beganAt` and `retryAt` use the monotonic clock. */
  readonly beganAt: number;
  readonly retryAt: number;
}

export class Feed {
  readonly #options: FeedOptions;
  readonly #positions: Positions;
  #sender: Sender | undefined;
  #batch = { lines: [] as SinkLine[], chars: 0 };
  #failure: Failure | undefined;
  #hasLooked = false;
  #isStopping = false;
  #saved = { text: '', at: -Infinity };
  #damagedAt = -Infinity;
  #saveNote: string | undefined;
  #readNote: string | undefined;

  constructor(options: FeedOptions) {
    this.#options = options;
    this.#positions = new Positions(options.sink.addedAt);
  }

  /** Undefined until the logs have been listed once. */
  get progress(): SinkProgress | undefined {
    if (!this.#hasLooked) return undefined;
    const { clock } = this.#options;
    const { refused, deleted, oldestWaiting } = this.#positions;
    const oldest = this.#batch.lines.reduce((low, { entry }) => Math.min(low, entry.at), oldestWaiting);
    const behindMs = Math.round(clock.now() - oldest);
    const failure = this.#failure && {
      since: this.#failure.since,
      reason: this.#failure.reason,
      isLasting: clock.monotonic() - this.#failure.beganAt >= lastingMs,
    };
    const isDamaged = clock.monotonic() - this.#damagedAt < damageShownMs;
    const damage = isDamaged
      ? 'the checkpoint that tracks forwarded logs is corrupted, so the logs are being resent'
      : undefined;
    const note = this.#readNote ?? this.#saveNote ?? damage;
    return { behindMs: behindMs < behindMinMs ? 0 : behindMs, failure, refused, deleted, note };
  }

  /** Runs until `stop` aborts. It never throws. */
  async run(stop: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const rest = wakeableSleep(clock, stop);
    // Give in-flight lines time to be confirmed, so a graceful restart sends no duplicates.
    const work = new AbortController();
    const { signal } = work;
    let grace: Timer | undefined;
    stop.addEventListener('abort', () => {
      this.#isStopping = true;
      grace = clock.after(stopDeadlineMs, () => work.abort());
    });
    await this.#load();
    let hasMore = false;
    do {
      try {
        hasMore = await this.#pass(signal);
      } catch (error) {
        hasMore = false;
        this.#rewind();
        if (!signal.aborted) this.#failed(error);
      }
      if (clock.monotonic() - this.#saved.at >= saveEveryMs) await this.#save(saveEveryMs, signal);
    } while (await rest.take(hasMore ? 0 : toNextBeat(clock, beatMs)));
    if (this.#sender !== undefined) await this.#confirm(this.#sender, signal).catch(() => undefined);
    grace?.cancel();
    this.#rewind();
    await this.#save(stopDeadlineMs, new AbortController().signal);
  }

  /** Returns true if more lines are pending. */
  async #pass(signal: AbortSignal): Promise<boolean> {
    const { sink, logs, clock, open } = this.#options;
    const due = this.#positions.due(await logs.list(), sink.applications, clock.now());
    this.#hasLooked = true;
    if (this.#failure !== undefined) {
      for (const { key } of due) await this.#noteWaiting(key, signal).catch(() => undefined);
      if (clock.monotonic() < this.#failure.retryAt) return false;
    }
    const sender = this.#sender ?? (await open(signal));
    this.#sender = sender;
    const unsaid = this.#positions.takeUnsaid();
    const text = `lines are missing: the host deleted the logs of ${plural(unsaid, 'container')} before they were sent`;
    if (unsaid > 0) this.#batch.lines.push(ownLine(clock.now(), text));
    let hasMore = false;
    let readNote: string | undefined;
    for (const one of due) {
      if (this.#isStopping) break;
      try {
        if (await this.#sendLog(one, sender, signal)) hasMore = true;
      } catch (error) {
        if (error instanceof SinkError || signal.aborted) throw error;
        readNote = `cannot read a log file for ${clipped(one.guid, 200)}: ${reasonOf(error)}`;
      }
    }
    this.#readNote = readNote;
    await this.#sendBatch(sender, signal);
    this.#works();
    return hasMore;
  }

  /** Returns true if it stopped before the end of the log. */
  async #sendLog(source: StoredLog, sender: Sender, signal: AbortSignal): Promise<boolean> {
    const { key } = source;
    let batches = 0;
    for await (const { entries, next } of this.#read(key, signal)) {
      this.#positions.took(key, entries, next);
      for (const [at, entry] of entries.entries()) {
        this.#batch.lines.push({ source, entry, position: next - entries.length + at });
        this.#batch.chars += entry.text.length + lineChars;
      }
      if (this.#batch.chars >= batchChars) await this.#sendBatch(sender, signal);
      if (++batches === turnBatches || this.#isStopping) return true;
    }
    signal.throwIfAborted();
    this.#positions.setWaiting(key, undefined);
    return false;
  }

  #read(key: string, signal: AbortSignal) {
    return this.#options.logs.read(key, { ...this.#positions.startOf(key), signal });
  }

  /** Tracks the sink's lag, and the deleted logs it misses, while sending is failing. */
  async #noteWaiting(key: string, signal: AbortSignal): Promise<void> {
    if (this.#positions.isWaiting(key)) return;
    for await (const { entries, next } of this.#read(key, signal)) {
      if (entries[0] !== undefined) return this.#positions.setWaiting(key, entries[0].at);
      this.#positions.took(key, entries, next);
    }
  }

  async #sendBatch(sender: Sender, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    const positions = this.#positions;
    const refusal = this.#batch.lines.length === 0 ? undefined : await sender.send(this.#batch.lines, signal);
    this.#batch = { lines: [], chars: 0 };
    if (refusal !== undefined) {
      const count = (positions.refused?.count ?? 0) + refusal.count;
      positions.refused = { count, reason: refusal.reason, at: clock.now() };
      log.warn('sink.refused', { ...refusal });
    }
    // Only a confirmation clears a failure, so confirm immediately after one.
    if (!positions.hasUnconfirmed || !(sender.isConfirmDue || this.#failure !== undefined)) return;
    await this.#confirm(sender, signal);
  }

  async #confirm(sender: Sender, signal: AbortSignal): Promise<void> {
    await sender.confirm(signal);
    this.#positions.confirm(this.#options.clock.now());
    this.#works();
  }

  #works(): void {
    if (this.#failure !== undefined) this.#options.log.info('sink.works');
    this.#failure = undefined;
  }

  #rewind(): void {
    this.#sender?.close();
    this.#positions.rewind();
    this.#batch = { lines: [], chars: 0 };
  }

  #failed(error: unknown): void {
    const { clock, rng, log } = this.#options;
    const reason = clipped(messageOf(error), 400);
    if (reason !== this.#failure?.reason) log.warn('sink.fails', { reason });
    const { since = clock.now(), beganAt = clock.monotonic(), count = 0 } = this.#failure ?? {};
    const askedMs = Math.min((error instanceof SinkError && error.retryAfterMs) || 0, retryAfterMaxMs);
    const retryAt = clock.monotonic() + Math.max(askedMs, backoffMs(retry, count + 1, rng));
    this.#failure = { since, beganAt, reason, count: count + 1, retryAt };
    this.#hasLooked = true;
  }

  async #load(): Promise<void> {
    const { file, clock, log } = this.#options;
    const text = await file.read().catch(() => '');
    if (text === undefined || this.#positions.load(text)) return;
    this.#damagedAt = clock.monotonic();
    log.warn('sink.position_damaged');
  }

  /** Saves the positions. A full or slow disk does not stop log delivery. */
  async #save(deadlineMs: number, signal: AbortSignal): Promise<void> {
    const { file, logs, clock, log } = this.#options;
    const text = this.#positions.text();
    this.#saved.at = clock.monotonic();
    if (text === this.#saved.text) return;
    try {
      // Unflushed lines may get different positions after a crash. On shutdown, the store flushes them itself.
      if (!this.#isStopping) await logs.flush(this.#positions.takeAdvanced());
      await withDeadline(clock, deadlineMs, signal, slowDisk, () => file.write(text));
      this.#saved.text = text;
      this.#saveNote = undefined;
    } catch (error) {
      if (signal.aborted) return;
      if (this.#saveNote === undefined) log.warn('sink.position_unsaved', { reason: messageOf(error) });
      this.#saveNote = `cannot save the log forwarding checkpoint (${reasonOf(error)}), so some lines will be sent twice after a restart`;
    }
  }
}

const slowDisk = (): Error => new Error('the disk is too slow');

/** Prefers the error code, because file error messages contain host paths. */
const reasonOf = (error: unknown): string =>
  errnoOf(error) === 'ENOSPC' ? 'the disk is full' : (errnoOf(error) ?? clipped(messageOf(error), 200));
