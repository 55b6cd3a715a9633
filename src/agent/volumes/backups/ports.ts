/** The programs that a cell runs for backups, exports and imports. The adapters are in `host/`. */
import type { DownloadHeader, FileList } from '../../../api/volumes/restore-points.ts';
import type { FileRepositories } from '../../../base/file-repository.ts';
import type { Repository } from '../../../model/volume-backup.ts';
import type { Owner } from '../../core/isolation.ts';
import type { ImageEngine } from '../../images/ports.ts';
import type { Totals } from '../core/listing.ts';
import type { Notes, Snapshot } from '../core/restic-text.ts';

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
  /** Files that look as they did in this snapshot are not read. Absent: all are read. */
  readonly parent: string | undefined;
  /** `live`: files may vanish. `copy`: the directory is a fresh copy from this time, so only times and sizes compare. */
  readonly of: 'live' | 'paused' | { readonly copy: number };
  onProgress(percent: number): void;
  readonly signal: AbortSignal;
}

export interface Pass {
  readonly id: string;
  readonly bytes: number;
  readonly addedBytes: number;
}

/** A call throws `ResourceNotFound` when there is no repository, and `Timeout` when the target is silent for too long. */
export interface OpenRepository {
  /** Whether the target is on this host. */
  isLocal(): Promise<boolean>;
  snapshots(): Promise<Snapshot[]>;
  create(): Promise<void>;
  /** Writes an unfinished snapshot of the directory. */
  pass(folder: string, options: PassOptions): Promise<Pass>;
  /** Makes a backup of it. Its id changes. */
  finish(pass: Pass): Promise<void>;
  forget(ids: readonly string[]): Promise<void>;
  /** Deletes data that no snapshot needs. */
  prune(): Promise<void>;
  /** Checks the structure, and reads a part of the data. */
  check(percent: number): Promise<void>;
  /** Fills an empty directory, and reads it again. Throws unless it then holds what the backup does. */
  restore(id: string, folder: string): Promise<void>;
  tree(id: string): FileTree;
}

export interface Repositories {
  /** Throws when the settings of the cell do not allow the target. */
  open<T>(repository: Repository, signal: AbortSignal, use: (open: OpenRepository) => Promise<T>): Promise<T>;
}

/**
 * A write through a shared mapping changes the times of a file only if its page was clean. So a file that was written
 * after one flush may change unseen until the next, and each pass reads again what was written since the flush of the last.
 */
export interface VolumeFiles {
  /** Writes all dirty pages to the disk. Returns the time before it. */
  flush(folder: string, signal: AbortSignal): Promise<number>;
  /** Renews the change time of the files that were written since then, so that restic reads them. */
  markWritten(folder: string, since: number, signal: AbortSignal): Promise<void>;
  /** Some of the symbolic links whose targets are not valid UTF-8. */
  oddLinks(folder: string, signal: AbortSignal): Promise<string[]>;
  /** Programs may write meanwhile. */
  count(folder: string, signal: AbortSignal): Promise<Pick<Totals, 'entries' | 'diskBytes'>>;
  tree(folder: string, signal: AbortSignal): FileTree;
  /** Writes the directory as a tar. */
  pack(folder: string, write: (chunk: Uint8Array) => Promise<void>, signal: AbortSignal): Promise<void>;
  /** Fills an empty directory from a tar or tar.gz, and reads it again. Throws when the archive is damaged, or a file differs. */
  unpack(folder: string, archive: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void>;
  /**
   * Adds the ids of the remapped root to all owners, unless the directory comes from a host with `userns-remap`. Nobody
   * else may use it meanwhile.
   */
  shiftOwners(folder: string, root: Owner, signal: AbortSignal): Promise<void>;
}

export interface BackupTools {
  readonly repositories: Repositories;
  readonly files: VolumeFiles;
  /** Absent: this cell backs no images up. */
  readonly images?: {
    readonly engine: Pick<ImageEngine, 'pack' | 'unpack'>;
    readonly repositories: FileRepositories;
  };
}
