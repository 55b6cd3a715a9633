/** The port to where a cell keeps secrets: files in the memory of the host, which outlive the agent but not the host. */
import type { DirectoryEntry } from '../../base/directory-archive.ts';

export interface FileAccess {
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
  readonly mode: number;
}

/** `owner` is the instance guid of a container, or the attempt of a task. Nothing waits, because no disk is involved. */
export interface SecretDirectory {
  owners(): string[];
  /** Undefined: there is no such file. */
  read(owner: string, name: string): Uint8Array | undefined;
  /**
   * An existing file stays the same file, so that a container that has mounted it sees the new content. Throws with the
   * reason when this host has no room in memory.
   */
  write(owner: string, name: string, content: Uint8Array, access?: FileAccess): void;
  /** Replaces a directory with what `unpackDirectory` gave. `access` wins over the owners of the entries. */
  writeFolder(
    owner: string,
    name: string,
    entries: readonly DirectoryEntry[],
    access: Omit<FileAccess, 'mode'>,
  ): void;
  /** The content of each file below a directory. Undefined: there is no such directory. */
  readFolder(owner: string, name: string): Uint8Array[] | undefined;
  /** The path on the host. */
  pathOf(owner: string, name: string): string;
  /** Removes all files of this owner. */
  remove(owner: string): void;
}
