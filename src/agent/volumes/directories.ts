/**
 * The interface to volume storage on disk. Each copy has its own directory, with a label next to the data. Calls throw
 * `InsufficientResources` when the disk is full, and `Unavailable` for other disk errors.
 */

import { type PoolStatus } from '../../model/volume-disk.ts';
import type { Listing } from './core/listing.ts';
import type { SetLabel, SetNames } from './core/set-label.ts';
import type { Stamp } from './core/set-state.ts';

interface Call {
  readonly signal: AbortSignal;
}

export interface VolumeDisk {
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly freeInodes: number;
  /** Whether the file system supports reflinks, as XFS and btrfs do. */
  readonly canSnapshot: boolean;
}

/** Copies live data within one disk. Writes only need to pause for the final pass. */
export interface LocalCopy {
  /** Runs live passes until little is left to copy. */
  catchUp(signal: AbortSignal): Promise<void>;
  /**
   * Copies the remaining changes and returns the source's listing. Writes must be paused.
   * @param pids one PID for each container that uses the data
   */
  finish(pids: readonly number[], signal: AbortSignal): Promise<Listing>;
}

/** Copies a host directory that is in use. */
export interface DirectoryImport extends Pick<LocalCopy, 'catchUp'> {
  /** Copies the remaining changes once all writers have stopped. Throws if the copy then differs from the directory. */
  finish(signal: AbortSignal): Promise<void>;
}

export interface VolumeDirectories {
  /** The directory that holds all copies. */
  readonly root: string;
  /**
   * Returns a copy's data directory, which may not exist. For an adopted volume, the label must have been read first.
   */
  pathOf(id: string): string;
  /** Lists the labels of all volume directories, skipping those without a readable label. */
  list(): Promise<SetLabel[]>;
  /** Returns undefined if the label or the data directory is missing. */
  read(id: string): Promise<SetLabel | undefined>;
  /**
   * Creates an empty, incomplete copy. An existing copy is marked incomplete and keeps its files, so a transfer can
   * resume. Throws `InvalidStateTransition` if it has ever been active or belongs to another volume.
   */
  begin(names: SetNames): Promise<void>;
  /** Registers a Docker volume as a complete copy. Its files return to it when the copy is removed. */
  adopt(names: SetNames, volume: { readonly name: string; readonly path: string }): Promise<void>;
  /** Renames an adopted copy's files out of Docker's reach, and blocks the Docker volume. Nothing may be using them. */
  detach(id: string): Promise<void>;
  /** Reverses `detach`. Returns false if the files cannot be renamed into the Docker volume. */
  attach(id: string): Promise<boolean>;
  /**
   * Records that Docker now has an adopted copy's volume at `path`. Returns false if that is not the same volume.
   * @param isInUse a container has the copy mounted, so detached files stay where they are
   */
  follow(id: string, path: string, isInUse: boolean): Promise<boolean>;
  /** Changes a copy's ID and marks it incomplete. Has the same restrictions as `begin`. */
  rename(id: string, newId: string): Promise<void>;
  /** Flushes the copy to disk, then marks it complete. Rejects a data directory that is a symlink. */
  complete(id: string, call: Call): Promise<void>;
  /** Changes the label durably. */
  stamp(id: string, change: Stamp): Promise<void>;
  /**
   * Copies all files into a newly created copy, preserving owners, modes, ACLs and extended attributes. `isSnapshot`
   * uses reflinks, and fails if the disk does not support them.
   */
  copy(from: string, to: string, call: Call & { readonly isSnapshot: boolean }): Promise<void>;
  /** Like `copy`, in passes. */
  copyInPasses(from: string, to: string, isSnapshot: boolean): Promise<LocalCopy>;
  /** Like `copyInPasses`, from a directory on the host. */
  importInPasses(path: string, to: string): Promise<DirectoryImport>;
  /**
   * Durably empties a directory in the copy. Returns the files' new location next to the data, where they stay until
   * the next call.
   */
  moveAside(id: string, below: string, call: Call): Promise<string>;
  /** Does nothing if the copy does not exist. */
  remove(id: string, call: Call): Promise<void>;
  /** Lists the metadata of all its files. `isLive` allows files to vanish during the scan. */
  scan(id: string, call: Call & { readonly isLive?: boolean }): Promise<Listing>;
  /** Returns the copy's disk usage in bytes. Scans every file. */
  size(id: string, call: Call): Promise<number>;
  sizeAt(path: string, call: Call): Promise<number>;
  disk(): Promise<VolumeDisk>;
  /** Undefined if the host has no storage pool. Also works while the pool is not mounted. */
  pool(): Promise<PoolStatus | undefined>;
  /** Records that the cell is pausing a container, so the next agent can unpause it after a crash. */
  notePause(containerId: string, isPaused: boolean): Promise<void>;
  notedPauses(): Promise<string[]>;
}
