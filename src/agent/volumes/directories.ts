/**
 * The interface to the directories with the data of volumes. Each set of data has a directory of its own, with a label beside
 * the data. A call throws `InsufficientResources` when the disk is full, and `Unavailable` for other faults of the disk.
 */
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
  /** Its file system makes copies that share their blocks, as XFS and btrfs do. */
  readonly canSnapshot: boolean;
}

/** A copy on the same disk, of data that programs write to. They must rest only for its last pass. */
export interface LocalCopy {
  /** Copies while they run, until little is left. */
  catchUp(signal: AbortSignal): Promise<void>;
  /**
   * Copies the rest, and returns what the original holds. Nothing may write meanwhile.
   * @param pids a process of each container that uses the data
   */
  finish(pids: readonly number[], signal: AbortSignal): Promise<Listing>;
}

export interface VolumeDirectories {
  /** The directory that holds all sets. */
  readonly root: string;
  /** The directory with the data of a set. It need not exist. That of an adopted set is known once its label was read. */
  pathOf(id: string): string;
  /** Directories without a readable label are left out. */
  list(): Promise<SetLabel[]>;
  /** Undefined when the label or the directory of the data is missing. */
  read(id: string): Promise<SetLabel | undefined>;
  /**
   * Makes an incomplete set with an empty directory. A set that exists becomes incomplete and keeps its files, so that a
   * copy can continue. Throws `InvalidStateTransition` for a set that has counted, or that belongs to another volume.
   */
  begin(names: SetNames): Promise<void>;
  /** Makes a complete set of a Docker volume. Its files stay where they are, also when the set is removed. */
  adopt(names: SetNames, volume: { readonly name: string; readonly path: string }): Promise<void>;
  /** Gives a set another id, and makes it incomplete. It refuses what `begin` refuses. */
  rename(id: string, newId: string): Promise<void>;
  /** Writes all data of the set to the disk, and then marks it as complete. Refuses data that is a link. */
  complete(id: string, call: Call): Promise<void>;
  /** Changes the label durably. */
  stamp(id: string, change: Stamp): Promise<void>;
  /**
   * Copies all files into a set that was just begun, with owners, modes, ACLs and extended attributes. `isSnapshot`: the
   * copy shares its blocks with the original. That fails on a disk that cannot do it.
   */
  copy(from: string, to: string, call: Call & { readonly isSnapshot: boolean }): Promise<void>;
  /** Like `copy`, in passes. */
  copyInPasses(from: string, to: string, isSnapshot: boolean): Promise<LocalCopy>;
  /** Empties a directory below the data durably. Returns where its files are now: beside the data, until the next call. */
  moveAside(id: string, below: string, call: Call): Promise<string>;
  /** Does nothing when the set does not exist. */
  remove(id: string, call: Call): Promise<void>;
  /** Lists the metadata of all its files. `isLive` allows files to vanish during the scan. */
  scan(id: string, call: Call & { readonly isLive?: boolean }): Promise<Listing>;
  /** The bytes that its files take. This walks through all of them. */
  size(id: string, call: Call): Promise<number>;
  sizeAt(path: string, call: Call): Promise<number>;
  disk(): Promise<VolumeDisk>;
  /** Notes that the cell pauses a container, so that the next agent continues it if this one dies. */
  notePause(containerId: string, isPaused: boolean): Promise<void>;
  notedPauses(): Promise<string[]>;
}
