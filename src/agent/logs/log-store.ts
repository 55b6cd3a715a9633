/** The interface to the logs that a cell keeps. `log-files.ts` reads the same logs from another process. */
import type { EntryRun, LogEntry } from './core/log-entry.ts';
import type { LogSource, StoredLog } from './core/stored-log.ts';

export interface LogBatch {
  readonly entries: readonly LogEntry[];
  /** The position after these entries. Stays valid across agent and host restarts. */
  readonly next: number;
}

export interface ReadOptions {
  /** The position to start from. Default: 0. If later entries were deleted, the output starts with a gap. */
  readonly position?: number | undefined;
  /** Leaves out entries before this time. */
  readonly since?: number | undefined;
  readonly signal: AbortSignal;
}

/** A log whose newest lines are not on disk yet. */
export interface LateLog {
  readonly key: string;
  /** The time of its last stored line. */
  readonly since: number;
  /** Human-readable explanation. */
  readonly reason: string;
}

/** Entries buffered in memory, with the position of the first. */
export type UnsavedRun = EntryRun & { readonly first: number };

/** Splits streamed output into lines and masks the secrets of its instance or task. */
export interface LogWriter {
  write(stream: 'stdout' | 'stderr', data: Uint8Array | string): void;
  /** Flushes the remaining lines. Never throws, and waits only a few seconds for the disk. */
  end(): Promise<void>;
}

export interface LogStore {
  /** The log directory, to pass to the functions in `log-files.ts`. */
  readonly directory: string;
  /** The retention period in ms. */
  readonly keptMs: number;
  /** Periods whose lines were lost because disk writes failed until the agent stopped. */
  readonly lost: readonly { readonly from: number; readonly to: number }[];
  /** All logs, from memory. */
  list(): Promise<readonly StoredLog[]>;
  /**
   * Reads a log up to the present, including lines not yet collected from the engine. Batches are up to about 256 KiB.
   * A log with no new lines costs one stat call. An unknown key yields nothing.
   */
  read(key: string, options: ReadOptions): AsyncIterable<LogBatch>;
  /** Brings these logs up to date on disk for a reader in another process. Waits a few seconds at most. */
  flush(keys: readonly string[]): Promise<readonly LateLog[]>;
  /** Returns the buffered entries, which a reader in another process cannot see. */
  unsaved(key: string): UnsavedRun | undefined;
  /** For lines that do not come from the engine. A second writer of the same source continues its log. */
  writer(source: LogSource): LogWriter;
}
