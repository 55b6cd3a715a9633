/** Access to the metrics history directory. Paths are relative to a day directory. */
export interface MetricFiles {
  /** Lists the entries of the metrics directory, one per day. */
  days(): Promise<string[]>;
  /** The paths of all files of a day. */
  list(day: string): Promise<string[]>;
  /** Empty when the file is gone. */
  read(day: string, path: string): Promise<Uint8Array>;
  /** 0 when the file is gone. */
  size(day: string, path: string): Promise<number>;
  /** Creates the file if needed. A failure may leave a partial write. */
  append(day: string, path: string, bytes: Uint8Array): Promise<void>;
  /** Removes the whole day if `path` is omitted. */
  remove(day: string, path?: string): Promise<void>;
  /** The size of the file system. */
  diskBytes(): Promise<number>;
}
