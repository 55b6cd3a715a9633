/** Where and when the whole cluster is backed up, and how that went. backup-manifest.ts has the layout of the target. */

import { z } from 'zod';
import { gapSchema, targetLoginSchema } from './backup-manifest.ts';
import { backupFaultSchema, faultsAffecting } from './restorable.ts';
import { backupSettingsSchema } from './volume-backup.ts';

export const clusterBackupSettingsSchema = backupSettingsSchema.pick({
  target: true,
  schedule: true,
  timeZone: true,
  keep: true,
  pauseLimitMs: true,
});

const runSchema = z.object({
  id: z.string(),
  since: z.number(),
  /** Who asked for it. Absent: it was due. */
  by: z.string().optional(),
  /** `true`: the check follows, also if it is not due. */
  mustCheck: z.boolean().optional(),
  /** It repeats a run that began then and has left something out. So it skips the volumes that have a backup since. */
  repeats: z.number().optional(),
  /**
   * `open` checks the owner. `volumes` waits for their jobs. `store` writes the images, the store and the manifest. `tidy`
   * removes old backups, and checks the new one.
   */
  step: z.enum(['open', 'volumes', 'store', 'tidy']),
});
export type BackupRun = Readonly<z.infer<typeof runSchema>>;

export const clusterBackupSchema = clusterBackupSettingsSchema.extend({
  v: z.literal(1),
  /** When the settings were changed. */
  since: z.number(),
  /** This cluster writes only while the target names this id as its owner. */
  owner: z.string(),
  /** The same for one target under any address. */
  repository: z.string(),
  /** Set when the target named another owner: since when it does. */
  foreignSince: z.number().optional(),
  /** The host of this cluster that the target is on. */
  localTo: z.string().optional(),
  run: runSchema.optional(),
  /** How the last run ended. `since`: when it began, or the run that it has repeated. */
  ended: z
    .object({ id: z.string(), since: z.number(), at: z.number(), failure: z.string().optional() })
    .optional(),
  /** The newest backup. `gaps` has the first few of what it lacks, and failures come first. */
  last: z
    .object({
      id: z.string(),
      at: z.number(),
      /** It holds every write before this time. */
      oldestAt: z.number(),
      volumes: z.number().int(),
      images: z.number().int(),
      bytes: z.number(),
      gaps: z.array(gapSchema),
      /** The repositories that it uses. */
      parts: z.array(z.string()).optional(),
    })
    .optional(),
  /** Known damage and missing data, as recorded in the target. */
  faults: z.array(backupFaultSchema).optional(),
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

/** What the vault keeps for the target. The passphrase is not among it. */
export const clusterBackupKeysSchema = z.object({
  login: targetLoginSchema,
  /** A second key of `TARGET/store`. */
  password: z.string(),
  /** The passwords of the other repositories follow from it. */
  seed: z.string(),
});
export type ClusterBackupKeys = Readonly<z.infer<typeof clusterBackupKeysSchema>>;
