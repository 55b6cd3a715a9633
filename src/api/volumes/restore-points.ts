/** Restore points: a volume's backups, its inactive copies and the points that hosts keep, and the files in them. */

import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import type { DataSet, Volume } from '../../model/volume.ts';
import { drawnIdSchema, wasActive } from '../../model/volume.ts';
import { backupSchema, volumePathSchema } from '../../model/volume-backup.ts';
import { atText } from '../moments.ts';
import { volumeParams } from './volume-routes.ts';

export const restorePointSchema = z.object({
  id: z.string(),
  kind: z.enum(['backup', 'standby', 'snapshot', 'aside', 'point']),
  /** The restore point contains every write before this time, in ms since 1970. */
  at: z.number(),
  /** The host that reads the restore point. */
  cellId: cellIdSchema,
  backup: backupSchema.optional(),
  /** True if the restore point belongs to a deleted volume of the same name. */
  isDeleted: z.boolean().optional(),
  /** The name of a copy in commands, such as `shop/data@2`. */
  name: z.string().optional(),
  /** Why the backups could not be checked for a more recent match. */
  backupsError: z.string().optional(),
});
export type RestorePoint = z.infer<typeof restorePointSchema>;

export const pointChoiceSchema = z.object({
  /** The ID of a backup, restore point or copy, the epoch of an old copy, or `standby`. Default: the latest backup. */
  point: drawnIdSchema.optional(),
  /** Selects the latest restore point at or before this time, in ms since 1970. */
  at: z.coerce.number<number>().min(0).max(8e15).optional(),
});
export type PointChoice = z.infer<typeof pointChoiceSchema>;

export const filesMax = 10_000;

export const volumeFileSchema = z.object({
  /** The file's path, relative to the listed directory. */
  name: z.string(),
  type: z.enum(['file', 'directory', 'symlink', 'other']),
  bytes: z.number(),
  mode: z.number(),
  uid: z.number(),
  gid: z.number(),
  modifiedAt: z.number(),
  /** In a list of changes, how the file compares with the active data. */
  inActiveData: z.enum(['missing', 'different']).optional(),
});
export type VolumeFile = z.infer<typeof volumeFileSchema>;

export const fileListSchema = z.object({
  rows: z.array(volumeFileSchema),
  /** There are more than 10,000 entries, and the rest are omitted. */
  isTruncated: z.boolean(),
});
export type FileList = z.infer<typeof fileListSchema>;

/** The first data frame of a download. The rest is the file's content, or a tar archive for a directory. */
export interface DownloadHeader {
  readonly file: VolumeFile;
  /** The number of leading path components to remove from the names in the archive. */
  readonly strip: number;
  /**
   * Special files that cannot be downloaded, relative to the directory. A long list is truncated, but always includes
   * those that the archive contains as empty files.
   */
  readonly skipped?: readonly string[];
  /** The totals of all other entries, according to the backup's listing. Absent for a copy. */
  readonly expected?: { readonly entries: number; readonly bytes: number };
}

/** Sent as the restore point's `changes` in a download of changed files. */
export interface ChangeSummary {
  readonly emptyFiles: number;
  readonly isTruncated: boolean;
  readonly comparisonError?: string | undefined;
}

export const downloadQuerySchema = z.strictObject({
  ...volumeParams.shape,
  ...pointChoiceSchema.shape,
  path: volumePathSchema,
  /** Downloads only what `listVolumeFiles` lists as changed. */
  changed: z.stringbool().optional(),
});
export type DownloadQuery = z.infer<typeof downloadQuerySchema>;

const kindLabels = {
  backup: 'backup',
  standby: 'standby copy',
  snapshot: 'snapshot',
  aside: 'old copy',
  point: 'restore point',
};

export const pointName = ({ kind, id, name = id }: Pick<RestorePoint, 'kind' | 'id' | 'name'>): string =>
  `${kindLabels[kind]} ${name}`;

/** Describes a restore point. Pass the result to `withTimes` to format its time. */
export function pointText(volume: string, point: RestorePoint): string {
  const origin = point.name ? '' : ` of ${point.isDeleted ? 'deleted volume ' : ''}${volume}`;
  return `${pointName(point)}${origin}, taken ${atText(point.at)}`;
}

export const searchWarnings = ({ backupsError }: RestorePoint): string[] =>
  backupsError === undefined
    ? []
    : [`could not check whether a backup is closer to the requested time: ${backupsError}`];

export const namedCopy = ({ sets }: Volume, point: string): DataSet | undefined =>
  sets.findLast((set) => set.id === point || (wasActive(set) ? `${set.epoch}` : set.kind) === point);

/** The time after which an old copy's writes are missing from the data that replaced it. */
export function divergedAt(volume: Volume, old: Pick<DataSet, 'at'>): number {
  const gaps = [volume, ...volume.sets].flatMap((copy) => copy.gaps ?? []);
  return gaps.find(({ until }) => until === old.at)?.from ?? old.at;
}
