/** Routes for volume backups. A password is returned only by the request that generates it. */

import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { dataDirectorySchema } from '../../model/mount.ts';
import {
  backupIdSchema,
  backupKeysSchema,
  backupSchema,
  backupSettingsSchema,
  repositorySchema,
  requestedLimitsShape,
  retentionSchema,
  volumeBackupSchema,
  volumePathSchema,
  writerSchema,
} from '../../model/volume-backup.ts';
import { paths } from '../paths.ts';
import { fileListSchema, pointChoiceSchema, restorePointSchema } from './restore-points.ts';
import { volumeParams } from './volume-routes.ts';

const source = {
  /** An alternative repository. If set, the volume does not need to exist. */
  from: repositorySchema.optional(),
  /** Host that reads the repository and receives the data. Defaults to the volume's host. */
  cell: cellIdSchema.optional(),
};

const begun = z.object({ jobId: z.string() });

const restoreRequestSchema = z.strictObject({
  ...source,
  ...pointChoiceSchema.shape,
  /** The backup to restore. Defaults to the latest. */
  backup: backupIdSchema.optional(),
  /** Restores into a new volume with this name, and leaves the original unchanged. */
  as: volumeParams.optional(),
  /** Also restores the volumes that are mounted together with it, from the same moment and with one stop. */
  group: z.boolean().optional(),
  /** Proceeds even if the backup has no data for a nested `VOLUME` path. */
  allowMissing: z.boolean().optional(),
});

const volumeRestorePlanSchema = z.object({
  /** The source volumes, starting with the requested one. */
  volumes: z.array(volumeParams.extend({ point: restorePointSchema })),
  /** The host that receives the data. */
  cell: z.string(),
  warnings: z.array(z.string()),
});
export type VolumeRestorePlan = z.infer<typeof volumeRestorePlanSchema>;

export const backupRoutes = {
  /**
   * Sets a volume's backup target and schedule. Omitted fields are unchanged. Testing a new target can take a
   * minute. Targets, keys and hooks also require the `console` role.
   */
  setVolumeBackup: {
    ...paths.setVolumeBackup,
    params: volumeParams,
    body: z.strictObject({
      ...backupSettingsSchema.partial().shape,
      ...requestedLimitsShape,
      ...backupKeysSchema.partial().shape,
    }),
    response: z.object({
      backup: volumeBackupSchema,
      /** The generated password. Returned only once. */
      password: z.string().optional(),
      /** When the next backup is due. */
      nextAt: z.number().optional(),
      warnings: z.array(z.string()),
      /** Suggested `before` and `after` commands for dumping the volume's database. */
      proposal: z.object({ before: z.string(), after: z.string().optional() }).optional(),
    }),
  },
  /** Removes a volume's backup target and credentials. The repository is kept. */
  removeVolumeBackup: { ...paths.removeVolumeBackup, params: volumeParams, response: z.object({}) },
  /** Starts a backup. The volume's `job` shows progress, and `ended.backup` shows the result. */
  startVolumeBackup: {
    ...paths.startVolumeBackup,
    params: volumeParams,
    body: z.strictObject({
      /** Verifies the entire repository afterwards. */
      verify: z.boolean().default(false),
    }),
    response: begun,
  },
  /** Lists a repository's backups, newest first. This can take a minute. */
  listVolumeBackups: {
    ...paths.listVolumeBackups,
    params: volumeParams,
    body: z.strictObject({
      ...source,
      /** A retention policy to preview. */
      keep: retentionSchema.optional(),
    }),
    response: z.object({
      /** With `keep`: the backups that the next backup would delete. */
      expired: z.array(z.string()).optional(),
      cell: z.string(),
      rows: z.array(backupSchema),
      /** The other volumes that are mounted together with this one. */
      mountedWith: z.array(z.string()).optional(),
      /** The services that currently have write access to the volume. */
      writers: z.array(writerSchema),
    }),
  },
  /** Lists a directory in a backup, standby copy, snapshot or old copy. Deleted volumes also require the `admin` role. */
  listVolumeFiles: {
    ...paths.listVolumeFiles,
    params: volumeParams,
    body: z.strictObject({
      ...pointChoiceSchema.shape,
      /** A path in the volume. */
      path: volumePathSchema.default('/'),
      /** Recursively lists the files in a copy that differ from the active data, or that changed after the two diverged. */
      changed: z.boolean().optional(),
    }),
    response: fileListSchema.extend({
      point: restorePointSchema,
      changedSince: z.number().optional(),
      /** Why the copy could not be compared with the active data. The list may then be incomplete. */
      comparisonError: z.string().optional(),
    }),
  },
  /** Starts a restore, which briefly stops the volume's containers. The previous data is kept as an old copy. */
  restoreVolume: {
    ...paths.restoreVolume,
    params: volumeParams,
    body: restoreRequestSchema,
    response: begun,
  },
  /** Previews `restoreVolume`, with the same validation. */
  planVolumeRestore: {
    ...paths.planVolumeRestore,
    params: volumeParams,
    body: restoreRequestSchema,
    response: volumeRestorePlanSchema,
  },
} as const;

// Exports and imports use the frames described in backup-asks.ts.

export const exportQuerySchema = z.strictObject({
  ...volumeParams.shape,
  pauseLimitMs: z.coerce.number().pipe(backupSettingsSchema.shape.pauseLimitMs).optional(),
});
export type ExportQuery = z.infer<typeof exportQuerySchema>;

export const importQuerySchema = z.strictObject({
  ...volumeParams.shape,
  /** The host that receives the data. Defaults to the volume's host. */
  cell: z.string().max(256).optional(),
  /** Fails with `ResourceExists` if the volume already contains data. */
  ifNew: z.stringbool().default(false),
  /** Copies this directory of the host `cell` instead of reading an archive. Requires the admin role. */
  hostPath: dataDirectorySchema.optional(),
  /** Copies `source` from this Compose project on the host `cell`. Requires the admin and console roles. */
  project: volumeParams.shape.domain.optional(),
  /** The host path of one of that project's bind mounts or anonymous volumes. */
  source: z.string().startsWith('/').max(4_096).optional(),
  /** The ID of one of that project's containers. If set, `source` is a directory in that container. */
  container: z.string().max(64).optional(),
  /** Proceeds even if there is no data for a nested `VOLUME` path. */
  allowMissing: z.stringbool().optional(),
});
export type ImportQuery = z.infer<typeof importQuerySchema>;
