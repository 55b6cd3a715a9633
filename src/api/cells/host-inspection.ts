/** A host's file systems and processes, measured on request. */
import { z } from 'zod';
import { formatBytes } from '../../base/core/text.ts';

export const diskWarnPercent = 85;
export const diskBadPercent = 95;
/** File systems below this usage are not searched for other large files. */
export const searchFromPercent = 70;

/** The name of the consumer that stands for all space that the scan did not attribute. */
export const unlistedName = 'everything else';

const consumerSchema = z.object({
  /** `container`, `volume`, `standby copy`, `snapshot`, `old copy`, `images`, `logs` or `other`. */
  kind: z.string(),
  name: z.string(),
  bytes: z.number(),
  /** The instance that a container belongs to, such as `web/0`. */
  instance: z.string().optional(),
  /** The ID of a volume copy. */
  copy: z.string().optional(),
});
export type DiskConsumer = Readonly<z.infer<typeof consumerSchema>>;

const fileSystemSchema = z.object({
  /** The mount point. */
  path: z.string(),
  type: z.string(),
  totalBytes: z.number(),
  usedBytes: z.number(),
  /** Excludes the space reserved for root, like `df`. */
  freeBytes: z.number(),
  /** Absent if the file system has no inode limit. */
  inodes: z.object({ total: z.number(), used: z.number() }).optional(),
  /** What uses the space, largest first. Empty until the first scan finishes. */
  consumers: z.array(consumerSchema),
});
export type FileSystemUsage = Readonly<z.infer<typeof fileSystemSchema>>;

export const hostDisksSchema = z.object({
  /** The host's file systems, fullest first. */
  fileSystems: z.array(fileSystemSchema),
  /** Describes the storage pool and the disk under it, if the host has one. */
  pool: z.string().optional(),
  /** A scan is in progress. Repeat the request for its result. */
  isScanning: z.boolean(),
  /** What could not be measured. */
  warnings: z.array(z.string()),
});
export type HostDisks = Readonly<z.infer<typeof hostDisksSchema>>;

const processSchema = z.object({
  pid: z.number().int(),
  name: z.string(),
  /** CPU usage, where 100 is one core. */
  cpuPercent: z.number(),
  /** Resident memory. */
  memoryBytes: z.number(),
  /** Absent for processes outside containers. */
  container: z.string().optional(),
  /** The command line. Only returned to operators with console access, since it may contain credentials. */
  command: z.string().optional(),
});
export type HostProcess = Readonly<z.infer<typeof processSchema>>;

export const hostProcessesSchema = z.object({ rows: z.array(processSchema) });

/** The percentage that `df` shows. */
export const usedPercent = ({
  usedBytes,
  freeBytes,
}: Pick<FileSystemUsage, 'usedBytes' | 'freeBytes'>): number =>
  (100 * usedBytes) / Math.max(1, usedBytes + freeBytes);

export const freeSpaceText = ({ freeBytes, totalBytes }: FileSystemUsage): string =>
  `${formatBytes(freeBytes)} free of ${formatBytes(totalBytes)}`;

const inodeText = ({ inodes }: FileSystemUsage): string =>
  inodes ? `, ${Math.floor((100 * inodes.used) / inodes.total)}% of inodes used` : '';

export const fileSystemText = (disk: FileSystemUsage): string =>
  `${disk.path} is ${Math.round(usedPercent(disk))}% full (${freeSpaceText(disk)}${inodeText(disk)})`;

export function diskSummary(disk: FileSystemUsage): string {
  const largest = disk.consumers
    .slice(0, 3)
    .map(({ kind, name, bytes }) => `${name} (${kind}, ${formatBytes(bytes)})`);
  return fileSystemText(disk) + (largest.length > 0 ? `. Largest: ${largest.join(', ')}` : '');
}
