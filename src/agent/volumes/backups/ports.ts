/** The programs that a cell runs for backups, exports and imports. The adapters are in `host/`. */

import type { DownloadHeader, FileList } from '../../../api/volumes/restore-points.ts';
import type { FileRepositories } from '../../../base/file-repository.ts';
import type { Repository } from '../../../model/volume-backup.ts';
import type { Owner } from '../../core/isolation.ts';
import type { ImageEngine } from '../../images/ports.ts';
import type { Totals } from '../core/listing.ts';
import type { Notes, Snapshot } from '../core/restic-text.ts';
import type { LocalCopy } from '../directories.ts';

export interface DownloadSink {
  begin(header: DownloadHeader): Promise<void>;
  write(chunk: Uint8Array): Promise<void>;
}

/** The files of a backup or a copy. No path is resolved through a symbolic link. */
export interface FileTree {
  list(path: string, changedSince?: number): Promise<FileList>;
  download(path: string, sink: DownloadSink, only?: readonly string[]): Promise<void>;
}

export interface PassOptions {
  readonly notes: Notes;
  /** Files unchanged since this snapshot are skipped. If undefined, all files are read. */
  readonly parent: string | undefined;
  /**
   * `live`: files may vanish. `copy`: the directory is a fresh copy made at this time, so only timestamps and sizes are
   * compared.
   */
  readonly of: 'live' | 'paused' | { readonly copy: number };
  onProgress(percent: number): void;
  readonly signal: AbortSignal;
}

export interface Pass {
  readonly id: string;
  readonly bytes: number;
  readonly addedBytes: number;
}

export interface TargetSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** Calls throw `ResourceNotFound` if the repository does not exist, and `Timeout` if the target stops responding. */
export interface OpenRepository {
  /** Whether the target is on this host. */
  isLocal(): Promise<boolean>;
  /** Undefined unless the target is a directory. */
  space(): Promise<TargetSpace | undefined>;
  snapshots(): Promise<Snapshot[]>;
  create(): Promise<void>;
  /** Writes an unfinished snapshot of the directory. */
  pass(folder: string, options: PassOptions): Promise<Pass>;
  /** Marks the pass's snapshot as a finished backup, which changes its ID. */
  finish(pass: Pass): Promise<void>;
  forget(ids: readonly string[]): Promise<void>;
  /** Deletes data that no snapshot needs. */
  prune(): Promise<void>;
  /** Checks the structure, and reads a part of the data. */
  check(percent: number): Promise<void>;
  /** Restores into an empty directory and verifies it. Throws if it does not match the backup. */
  restore(id: string, folder: string): Promise<void>;
  tree(id: string): FileTree;
}

export interface Repositories {
  /** Throws if the cell's settings do not allow the target. */
  open<T>(repository: Repository, signal: AbortSignal, use: (open: OpenRepository) => Promise<T>): Promise<T>;
}

/**
 * A write through a shared mapping only updates a file's timestamps if the page was clean, so a file can change
 * unnoticed between flushes. Each pass therefore rereads files written since the previous pass's flush.
 */
export interface VolumeFiles {
  /** Flushes all dirty pages to disk. Returns the time just before the flush. */
  flush(folder: string, signal: AbortSignal): Promise<number>;
  /** Changes when the file system is mounted again. Timestamps from before that may have been lost in a crash. */
  mountIdOf(folder: string): Promise<string>;
  /** Updates the ctime of files written after `since`, so that restic rereads them. */
  markWritten(folder: string, since: number, signal: AbortSignal): Promise<void>;
  /** Some of the symbolic links whose targets are not valid UTF-8. */
  oddLinks(folder: string, signal: AbortSignal): Promise<string[]>;
  /** Counts entries and disk usage. Safe while programs are writing. */
  count(folder: string, signal: AbortSignal): Promise<Pick<Totals, 'entries' | 'diskBytes'>>;
  tree(folder: string, signal: AbortSignal): FileTree;
  /** Writes the directory as a tar. */
  pack(folder: string, write: (chunk: Uint8Array) => Promise<void>, signal: AbortSignal): Promise<void>;
  /**
   * Extracts a tar or tar.gz into an empty directory and verifies it. Throws if the archive is damaged or a file
   * differs.
   */
  unpack(folder: string, archive: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void>;
  /**
   * Offsets all owners by the remapped root's IDs, unless the directory came from a host with `userns-remap`. Requires
   * exclusive access.
   */
  shiftOwners(folder: string, root: Owner, signal: AbortSignal): Promise<void>;
}

/** The host directories that containers bind mount. */
export interface BindDirectories {
  /** The path is on a network file system, or these mount points inside it are. */
  networkMounts(path: string): Promise<{ readonly isOnNetwork: boolean; readonly inside: string[] }>;
  /** Whether it holds anything but directories. */
  hasFiles(path: string, signal: AbortSignal): Promise<boolean>;
  /** The disk usage, without other file systems. */
  size(path: string, signal: AbortSignal): Promise<number>;
  copyInPasses(from: string, to: string): LocalCopy;
  /** Creates the directory if it is missing. Throws `ResourceExists` if it has files. */
  restore(path: string, fill: (folder: string) => Promise<void>, signal: AbortSignal): Promise<void>;
}

export interface BackupTools {
  /** Unset if this cell cannot back up bind mounts. */
  readonly binds?: BindDirectories;
  readonly repositories: Repositories;
  readonly files: VolumeFiles;
  /** Unset if this cell cannot back up images. */
  readonly images?: {
    readonly engine: Pick<ImageEngine, 'pack' | 'unpack'>;
    readonly repositories: FileRepositories;
  };
}
