/** The interface to a cell's secret storage: in-memory files that survive an agent restart but not a reboot. */
import type { DirectoryEntry } from '../../base/directory-archive.ts';

export interface FileAccess {
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
  readonly mode: number;
}

/** `owner` is a container's instance GUID or a task attempt. Methods are synchronous because there is no disk I/O. */
export interface SecretDirectory {
  owners(): string[];
  /** Returns undefined if the file does not exist. */
  read(owner: string, name: string): Uint8Array | undefined;
  /**
   * Writes in place, so a container that mounts the file sees the new content. Throws if the in-memory file system is
   * full.
   */
  write(owner: string, name: string, content: Uint8Array, access?: FileAccess): void;
  /** Replaces a directory with entries from `unpackDirectory`. `access` overrides their ownership. */
  writeFolder(
    owner: string,
    name: string,
    entries: readonly DirectoryEntry[],
    access: Omit<FileAccess, 'mode'>,
  ): void;
  /** Returns the contents of every file under a directory, or undefined if it does not exist. */
  readFolder(owner: string, name: string): Uint8Array[] | undefined;
  /** The path on the host. */
  pathOf(owner: string, name: string): string;
  /** Removes all files of this owner. */
  remove(owner: string): void;
}
