/** Accesses a container's files through the engine's archive API, which needs no tools in the image. */

export interface PathStat {
  /** `file` is anything that is not a directory. */
  readonly kind: 'directory' | 'file';
  readonly size: number;
  readonly modifiedAt: string;
  /** For a symlink, the absolute path of its final target. */
  readonly linkTarget?: string | undefined;
}

export interface ContainerFiles {
  /** Returns undefined if the path does not exist. */
  stat(path: string, signal: AbortSignal): Promise<PathStat | undefined>;
  /** The mount paths. For a tmpfs, the engine sees the empty directory underneath instead of its files. */
  mounts(signal: AbortSignal): Promise<{ readonly tmpfs: string[]; readonly others: string[] }>;
  /** Streams a tar archive whose first entry is `path`. The reader may free its chunks. */
  read(path: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
  /**
   * Extracts a tar archive, preserving owners. Never replaces a directory with a file or vice versa.
   * @param tar each chunk is valid only until the next
   */
  write(directory: string, tar: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void>;
}
