/** Routes for cluster backups. Responses never include passwords or credentials. */

import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { gapSchema, targetLoginSchema } from '../../model/backup-manifest.ts';
import {
  bindMountSettingsSchema,
  clusterBackupSchema,
  clusterBackupSettingsSchema,
} from '../../model/cluster-backup.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { dataDirectorySchema } from '../../model/mount.ts';
import { backupIdSchema, backupSchema, requestedLimitsShape } from '../../model/volume-backup.ts';
import { paths } from '../paths.ts';
import { volumeParams } from '../volumes/volume-routes.ts';

/** Anyone with a copy of a backup can make unlimited guesses offline. */
export const passphraseMinChars = 12;

/** restic trims a password read from a file, but not one that is typed. */
export const passphraseSchema = z
  .string()
  .min(passphraseMinChars, `must be at least ${passphraseMinChars} characters long`)
  .max(1_024)
  .regex(/^\P{Cc}*$/u, 'must be a single line')
  .refine((text) => text === text.trim(), 'must not start or end with a space')
  .overwrite((text) => text.normalize('NFC'));

const { target, keep, hasExplicitKeep } = clusterBackupSchema.shape;

const bindMounts = bindMountSettingsSchema.optional();

const planSchema = z.object({
  /** `empty`: no repository. `known`: this cluster has the key. `locked`: only the passphrase opens it. */
  holds: z.enum(['empty', 'known', 'locked']),
  /** The cluster has a passphrase already. */
  hasPassphrase: z.boolean(),
  volumes: z.array(
    z.object({
      name: z.string(),
      ownTarget: z.string().optional(),
      /** Commands that would add a database dump to its backups. */
      proposal: z.object({ before: z.string(), after: z.string().optional() }).optional(),
    }),
  ),
  /** The settings and directories that would apply. Omitted until all hosts can back up bind mounts. */
  bindMounts: bindMountSettingsSchema
    .extend({
      directories: z.array(z.object({ host: z.string(), path: z.string(), bytes: z.number().optional() })),
    })
    .optional(),
  images: z.array(z.string()),
  gaps: z.array(gapSchema),
  warnings: z.array(z.string()),
  /** The retention that would apply. `keep` is absent while the target is locked. */
  retention: z.object({ keep: keep.optional(), hasExplicitKeep }).optional(),
  /** The schedule's time zone, if the cluster or the target already has one. */
  timeZone: z.string().optional(),
});
export type BackupPlan = z.infer<typeof planSchema>;

const viewSchema = z.object({
  /** Omitted if the cluster has no backup target. */
  backup: clusterBackupSchema.optional(),
  /** When the next backup is due. */
  nextAt: z.number().optional(),
  /** The current step of the running backup. */
  doing: z.string().optional(),
  /** What would be lost if all hosts failed now. */
  loss: z.string(),
});
export type ClusterBackupView = z.infer<typeof viewSchema>;

const rowSchema = z.object({
  id: z.string(),
  at: z.number(),
  volumes: z.number().int(),
  images: z.number().int(),
  bytes: z.number(),
  /** Number of volumes and images that are missing from the backup or date from an earlier one. */
  failures: z.number().int(),
  /** Known damage and missing data. Each also counts as a failure. */
  faults: z.array(z.string()).optional(),
});
export type ClusterBackupRow = z.infer<typeof rowSchema>;

export const clusterBackupRoutes = {
  /** Returns the cluster's backup target, any backup in progress and the last result. */
  getClusterBackup: { ...paths.getClusterBackup, response: viewSchema },
  /**
   * Tests a backup target from this server and the hosts, without changing anything. Also requires the `console`
   * role.
   */
  planClusterBackup: {
    ...paths.planClusterBackup,
    body: z.strictObject({
      target,
      ...targetLoginSchema.shape,
      /** The new retention. The warnings say how many backups it deletes. */
      keep: requestedLimitsShape.keep,
      /** Backs up writable bind mounts too. */
      bindMounts,
      /** Opens a `locked` target, so that the plan can read its settings and backups. */
      passphrase: passphraseSchema.optional(),
    }),
    response: planSchema,
  },
  /**
   * Sets the cluster's backup target and schedule. Omitted fields are unchanged. Creating the repositories can take
   * minutes. Also requires the `console` role.
   */
  setClusterBackup: {
    ...paths.setClusterBackup,
    body: z.strictObject({
      ...clusterBackupSettingsSchema.partial().shape,
      ...requestedLimitsShape,
      target,
      ...targetLoginSchema.shape,
      /** Backs up writable bind mounts too. */
      bindMounts,
      /** Required unless the cluster already has this target's key. Never stored. */
      passphrase: passphraseSchema.optional(),
      /** Takes ownership of another cluster's target, which stops that cluster's backups. */
      takeOver: z.boolean().optional(),
    }),
    response: viewSchema,
  },
  /** Disables cluster backups and deletes the stored credentials. Existing backups are kept. */
  removeClusterBackup: { ...paths.removeClusterBackup, response: z.object({}) },
  /** Starts a cluster backup. Fails with `Busy` if one is already running. */
  startClusterBackup: {
    ...paths.startClusterBackup,
    body: z.strictObject({
      /** Checks afterwards that the backup can be opened for a restore. */
      check: z.boolean().optional(),
      /** Backs up only this application's volumes. The others keep their previous backups. */
      application: applicationNameSchema.optional(),
    }),
    response: z.object({ runId: z.string() }),
  },
  /** Lists the backups in the target, newest first. */
  listClusterBackups: { ...paths.listClusterBackups, response: z.object({ rows: z.array(rowSchema) }) },
  /**
   * Restores a bind-mounted directory that is missing or has no files, and responds when it is complete. Also requires
   * the `console` role.
   */
  restoreDirectory: {
    ...paths.restoreDirectory,
    body: z.strictObject({
      /** The directory's path on the host that it was backed up from. */
      path: dataDirectorySchema,
      /** That host. Required if the path was backed up from several. */
      from: cellIdSchema.optional(),
      /** The host to restore it on. Default: the same host. */
      cell: cellIdSchema.optional(),
      /** The path to restore it to. Default: the same path. */
      to: dataDirectorySchema.optional(),
      /** A cluster backup. Default: the latest one in which the directory had data. */
      backup: backupIdSchema.optional(),
      /** Uses the latest backup at or before this time, in ms since 1970. */
      at: z.number().optional(),
    }),
    response: z.object({
      /** The directory, followed by the bind mounts inside it. */
      restored: z.array(z.object({ host: z.string(), path: z.string(), backup: backupSchema })),
    }),
  },
  /** Includes a volume in cluster backups, or excludes it. */
  coverVolume: {
    ...paths.coverVolume,
    params: volumeParams,
    body: z.strictObject({
      /** Set to `false` to exclude the volume. */
      isCovered: z.boolean(),
    }),
    response: z.object({}),
  },
} as const;
