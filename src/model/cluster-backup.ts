/** The target, schedule and status of cluster backups. See backup-manifest.ts for the target's layout. */

import { z } from 'zod';
import { gapSchema, targetLoginSchema } from './backup-manifest.ts';
import { backupFaultSchema, faultsAffecting } from './restorable.ts';
import { backupSettingsSchema, storedBackupSettingsSchema, volumePathSchema } from './volume-backup.ts';

export const clusterBackupSettingsSchema = backupSettingsSchema.pick({
  target: true,
  schedule: true,
  timeZone: true,
  keep: true,
  pauseLimitMs: true,
});

export const bindMountSettingsSchema = z.strictObject({
  /** Host directories to leave out, with everything in them. */
  exclude: z.array(volumePathSchema.max(1_024)).max(256),
});
export type BindMountSettings = Readonly<z.infer<typeof bindMountSettingsSchema>>;

const runSchema = z.object({
  id: z.string(),
  since: z.number(),
  /** Who requested the run. Omitted for scheduled runs. */
  by: z.string().optional(),
  /** Verifies the backup afterwards, even if no check is due. */
  mustCheck: z.boolean().optional(),
  /** Start time of the incomplete run that this one retries. Volumes backed up since then are skipped. */
  repeats: z.number().optional(),
  /** Backs up only this application's volumes. The others keep their previous backups, if those succeeded. */
  application: z.string().optional(),
  /**
   * `open` checks the owner. `volumes` waits for their jobs. `store` writes the images, the store and the manifest. `tidy`
   * removes old backups, and checks the new one.
   */
  step: z.enum(['open', 'volumes', 'store', 'tidy']),
});
export type BackupRun = Readonly<z.infer<typeof runSchema>>;

export const clusterBackupSchema = clusterBackupSettingsSchema.extend({
  ...storedBackupSettingsSchema.pick({ hasExplicitKeep: true, hasExplicitPauseLimit: true }).shape,
  v: z.literal(1),
  /** When the settings were changed. */
  since: z.number(),
  /** This cluster only writes to the target while the target's owner has this ID. */
  owner: z.string(),
  /** Identifies the target regardless of its address. */
  repository: z.string(),
  /** When another owner took over the target, if one has. */
  foreignSince: z.number().optional(),
  /** The cluster host that stores the target, if any. */
  localTo: z.string().optional(),
  /** Set if writable bind mounts are backed up too. */
  bindMounts: bindMountSettingsSchema.optional(),
  run: runSchema.optional(),
  /** Result of the last run. `since` is its start time, or that of the run it retried. */
  ended: z
    .object({
      id: z.string(),
      since: z.number(),
      at: z.number(),
      failure: z.string().optional(),
      application: z.string().optional(),
    })
    .optional(),
  /** The latest backup. `gaps` lists the first few omissions, failures first. */
  last: z
    .object({
      id: z.string(),
      at: z.number(),
      /** The backup includes all writes before this time. */
      oldestAt: z.number(),
      volumes: z.number().int(),
      images: z.number().int(),
      bytes: z.number(),
      gaps: z.array(gapSchema),
      /** The repositories that the backup uses. */
      parts: z.array(z.string()).optional(),
      /** The bind mounts that it has, and those that it left out on purpose. */
      bindMounts: z.object({ saved: z.array(z.string()), skipped: z.array(z.string()) }).optional(),
    })
    .optional(),
  /** Known damage and missing data, as recorded in the target. */
  faults: z.array(backupFaultSchema).optional(),
  /** Set once backups of bind mounts have been deleted because the target was full. */
  full: z
    .object({
      at: z.number(),
      bindMounts: z.array(z.string()),
      /** The backups that did not fit even so, each as a list of its repositories. */
      tooLarge: z.array(z.string()),
    })
    .optional(),
  /** The most recently deleted volumes that have backups. */
  deletedVolumes: z.array(z.string()).optional(),
  /** The last check of the newest backup. It has passed if it has no faults. */
  checked: z.object({ at: z.number(), faults: z.array(z.string()) }).optional(),
});
export type ClusterBackup = Readonly<z.infer<typeof clusterBackupSchema>>;

/** Why the latest backup cannot be fully restored. */
export const currentFaults = ({ checked, faults, last }: ClusterBackup): string[] => [
  ...new Set([
    ...(last ? faultsAffecting(faults, last) : []).map(({ text }) => text),
    ...(checked?.faults ?? []),
  ]),
];

/** The target's credentials, as stored in the vault. They exclude the passphrase. */
export const clusterBackupKeysSchema = z.object({
  login: targetLoginSchema,
  /** A second key for the `TARGET/store` repository. */
  password: z.string(),
  /** Used to derive the passwords of the other repositories. */
  seed: z.string(),
});
export type ClusterBackupKeys = Readonly<z.infer<typeof clusterBackupKeysSchema>>;
