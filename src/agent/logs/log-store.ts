/** The interface to the logs that a cell keeps. `log-files.ts` reads the same logs from another process. */
import type { EntryRun, LogEntry } from './core/log-entry.ts';
import type { LogSource, StoredLog } from './core/stored-log.ts';

export interface LogBatch {
  readonly entries: readonly LogEntry[];
  /** The position after them. It stays valid when the agent or the host restarts. */
  readonly next: number;
}

export interface ReadOptions {
  /** Default: 0. If entries after it were deleted, a gap comes first. */
  readonly position?: number | undefined;
  /** Leaves out entries before this time. */
  readonly since?: number | undefined;
  readonly signal: AbortSignal;
}

/** A log whose newest lines are not in its files. */
export interface LateLog {
  readonly key: string;
  /** The time of its last stored line. */
  readonly since: number;
  /** A sentence for people. */
  readonly reason: string;
}

/** Entries that wait in memory, and the position of the first one. */
export type UnsavedRun = EntryRun & { readonly first: number };

/** Takes output as it comes. It makes lines of it, and hides the secrets of its instance or task. */
export interface LogWriter {
  write(stream: 'stdout' | 'stderr', data: Uint8Array | string): void;
  /** Stores the rest. It never throws, and waits only a few seconds for the disk. */
  end(): Promise<void>;
}

export interface LogStore {
  /** For the functions of `log-files.ts`. */
  readonly directory: string;
  /** For how long the cell keeps lines, in ms. */
  readonly keptMs: number;
  /** Periods in which the disk took no lines, and the agent stopped before it did. */
  readonly lost: readonly { readonly from: number; readonly to: number }[];
  /** All logs, from memory. */
  list(): Promise<readonly StoredLog[]>;
  /**
   * Reads one log up to now, with the lines that only the engine has so far. A batch has about 256 KiB at most. A log
   * without new lines costs one look at a file. An unknown key gives nothing.
   */
  read(key: string, options: ReadOptions): AsyncIterable<LogBatch>;
  /** Brings the files of these logs up to now, for a reader in another process. It waits a few seconds at most. */
  flush(keys: readonly string[]): Promise<readonly LateLog[]>;
  /** What a reader in another process cannot find in the files. */
  unsaved(key: string): UnsavedRun | undefined;
  /** For lines that do not come from the engine. A second writer of the same source continues its log. */
  writer(source: LogSource): LogWriter;
}
