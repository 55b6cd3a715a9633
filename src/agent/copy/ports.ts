/** The files of a container, through the archives of the engine. They need nothing in the image. */

export interface PathStat {
  /** `file` is everything that is no directory. */
  readonly kind: 'directory' | 'file';
  readonly size: number;
  readonly modifiedAt: string;
  /** Only for a symbolic link: the absolute path to which it leads in the end. */
  readonly linkTarget?: string | undefined;
}

export interface ContainerFiles {
  /** Undefined: it does not exist. */
  stat(path: string, signal: AbortSignal): Promise<PathStat | undefined>;
  /** The paths of the mounts. The engine sees the empty directory below a tmpfs, and not its files. */
  mounts(signal: AbortSignal): Promise<{ readonly tmpfs: string[]; readonly others: string[] }>;
  /** A tar whose first entry is the path. The reader may free its chunks. */
  read(path: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
  /**
   * Unpacks a tar with its owners. It replaces no directory by a file, and no file by a directory.
   * @param tar each chunk lasts only until the next
   */
  write(directory: string, tar: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void>;
}
