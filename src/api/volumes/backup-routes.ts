/** Routes for the backups of volumes. Only the answer that has drawn a password holds it. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import {
  backupIdSchema,
  backupKeysSchema,
  backupSchema,
  backupSettingsSchema,
  repositorySchema,
  volumeBackupSchema,
  writerSchema,
} from '../../model/volume-backup.ts';
import { paths } from '../paths.ts';
import { volumeParams } from './volume-routes.ts';

const source = {
  /** Another repository than that of the volume. Then the volume need not exist. */
  from: repositorySchema.optional(),
  /** The cell that reads the repository, and gets the data. Default: the home. */
  cell: cellIdSchema.optional(),
};

const begun = z.object({ jobId: z.string() });

export const backupRoutes = {
  /**
   * Sets where and when a volume is backed up. Absent fields stay as they are. The home tries a new target first, so
   * this may take a minute. A target, keys and commands also need the role `console`.
   */
  setVolumeBackup: {
    ...paths.setVolumeBackup,
    params: volumeParams,
    body: z.strictObject({ ...backupSettingsSchema.partial().shape, ...backupKeysSchema.partial().shape }),
    response: z.object({
      backup: volumeBackupSchema,
      /** The password that Skep has drawn. No other answer ever holds it. */
      password: z.string().optional(),
      /** When the next backup is due. */
      nextAt: z.number().optional(),
      warnings: z.array(z.string()),
      /** A command for `before` that dumps the database which uses the volume, and one for `after`. */
      proposal: z.object({ before: z.string(), after: z.string().optional() }).optional(),
    }),
  },
  /** Forgets the target with its password and keys. The repository stays as it is. */
  removeVolumeBackup: { ...paths.removeVolumeBackup, params: volumeParams, response: z.object({}) },
  /** Begins a backup. The `job` of the volume shows how far it is, and then `ended.backup` how it went. */
  startVolumeBackup: {
    ...paths.startVolumeBackup,
    params: volumeParams,
    body: z.strictObject({
      /** `true`: read the whole repository afterwards. */
      verify: z.boolean().default(false),
    }),
    response: begun,
  },
  /** The backups in a repository, the newest first. A cell reads them, so this may take a minute. */
  listVolumeBackups: {
    ...paths.listVolumeBackups,
    params: volumeParams,
    body: z.strictObject(source),
    response: z.object({
      cell: z.string(),
      rows: z.array(backupSchema),
      /** The LRPs that mount the volume now. */
      writers: z.array(writerSchema),
    }),
  },
  /** Begins to restore a backup. What mounts the volume stops for a moment, and the data from before is kept as an old copy. */
  restoreVolume: {
    ...paths.restoreVolume,
    params: volumeParams,
    body: z.strictObject({
      ...source,
      /** Default: the newest. */
      backup: backupIdSchema.optional(),
      /** `true`: continue when the backup has nothing in a `VOLUME` of the image that lies in the volume. */
      allowMissing: z.boolean().optional(),
    }),
    response: begun,
  },
} as const;

// The frames of an export and an import are those of backup-asks.ts.

export const exportQuerySchema = z.strictObject({
  ...volumeParams.shape,
  pauseLimitMs: z.coerce.number().pipe(backupSettingsSchema.shape.pauseLimitMs).optional(),
});
export type ExportQuery = z.infer<typeof exportQuerySchema>;

export const importQuerySchema = z.strictObject({
  ...volumeParams.shape,
  /** The cell that gets the data. Default: the home. */
  cell: z.string().max(256).optional(),
  /** `true`: refuse with `ResourceExists` when the volume holds data already. */
  ifNew: z.stringbool().default(false),
  /** As for a restore. */
  allowMissing: z.stringbool().optional(),
});
export type ImportQuery = z.infer<typeof importQuerySchema>;
