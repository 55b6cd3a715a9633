/** The directory of the history of metrics. Paths are below the directory of a day. */
export interface MetricFiles {
  /** The names in the directory. */
  days(): Promise<string[]>;
  /** The paths of all files of a day. */
  list(day: string): Promise<string[]>;
  /** Empty when the file is gone. */
  read(day: string, path: string): Promise<Uint8Array>;
  /** 0 when the file is gone. */
  size(day: string, path: string): Promise<number>;
  /** Makes the file if needed. After an error, a part of the bytes may be there. */
  append(day: string, path: string, bytes: Uint8Array): Promise<void>;
  /** Without a path, the whole day. */
  remove(day: string, path?: string): Promise<void>;
  /** The size of the file system. */
  diskBytes(): Promise<number>;
}
