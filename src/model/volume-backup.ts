/** A volume's backup settings and recent results. Passwords and keys are stored elsewhere. */

import { z } from 'zod';
import { backupTargetSchema } from './backup-target.ts';
import { hostnamesSchema } from './hostname.ts';
import { cellIdSchema, processGuidSchema } from './ids.ts';

const count = z.number().int().min(0).max(10_000).optional();

/** Number of recent, hourly, daily, weekly, monthly and yearly backups to keep. */
export const retentionSchema = z
  .strictObject({ last: count, hourly: count, daily: count, weekly: count, monthly: count, yearly: count })
  .refine((keep) => Object.values(keep).some((count) => (count ?? 0) > 0), 'must keep at least one backup');
export type Retention = Readonly<z.infer<typeof retentionSchema>>;

export const backupDefaults = {
  schedule: 'daily',
  timeZone: 'UTC',
  keep: { last: 3, daily: 7, weekly: 4, monthly: 6 },
  pauseLimitMs: 15_000,
} as const;

/** A path inside a volume, normalised to `/` or `/a/b`. */
export const volumePathSchema = z
  .string()
  .max(4_096)
  .regex(/^[^\0]*$/, 'must not contain NUL')
  .refine((path) => !path.split('/').includes('..'), 'must not contain ".."')
  .overwrite(
    (path) =>
      `/${path
        .split('/')
        .filter((part) => part !== '' && part !== '.')
        .join('/')}`,
  );

const commandSchema = z
  .string()
  .max(4_096)
  .regex(/^[^\0]*$/, 'must not contain NUL');

export const backupSettingsSchema = z.object({
  /** The repository: a directory, `sftp:USER@HOST:/PATH` or `s3:HOST/BUCKET/PATH`. */
  target: backupTargetSchema,
  /** `hourly`, `daily`, `weekly`, `daily 02:30`, `sunday 04:00`, `every 6h`, a cron expression or `never`. */
  schedule: z.string().max(128),
  /** Time zone for the schedule, such as `Europe/Berlin`. */
  timeZone: z.string().max(64),
  keep: retentionSchema,
  /** Maximum container pause before the backup fails. */
  pauseLimitMs: z.number().int().min(1_000).max(3_600_000),
  /** Shell command to run in the instance before each backup. If it fails, so does the backup. Empty for none. */
  before: commandSchema.optional(),
  /** Shell command to run in the instance after each backup, even a failed one. Empty for none. */
  after: commandSchema.optional(),
  /** Service to run the commands in, if several mount the volume. */
  runIn: processGuidSchema.optional(),
  /** Paths to leave out, from the root of the volume. Only `*` and `**` are wildcards, and Skep escapes `[` and `?`. */
  exclude: z
    .array(
      volumePathSchema.max(256).refine((path) => /[^/*]/.test(path), 'must not exclude the whole volume'),
    )
    .max(32)
    .optional(),
});
export type BackupSettings = Readonly<z.infer<typeof backupSettingsSchema>>;

export const storedBackupSettingsSchema = backupSettingsSchema.extend({
  /** A user set `keep`, so it applies exactly, even if it equals the default. */
  hasExplicitKeep: z.boolean().optional(),
  /** A user set `pauseLimitMs`, so it applies exactly, even if it equals the default. */
  hasExplicitPauseLimit: z.boolean().optional(),
});
export type StoredBackupSettings = Readonly<z.infer<typeof storedBackupSettingsSchema>>;

export const requestedLimitsShape = {
  /** The retention policy. `null` restores the default. */
  keep: retentionSchema.nullable().optional(),
  /** Maximum container pause before the backup fails. `null` restores the default. */
  pauseLimitMs: backupSettingsSchema.shape.pauseLimitMs.nullable().optional(),
};

/** A service that mounted the volume at the time of a backup. */
export const writerSchema = z.object({
  guid: z.string().max(256),
  definition: z.number().int(),
  image: z.string().max(1_024),
});
export type Writer = Readonly<z.infer<typeof writerSchema>>;

export const backupIdSchema = z.string().regex(/^[0-9a-f]{8,64}$/, 'must be a backup ID, such as 4f2a91c0');

export const backupSchema = z.object({
  id: backupIdSchema,
  /** The backup includes all writes before this time, in ms since 1970. */
  at: z.number(),
  /** The source volume, as `APPLICATION/NAME`. */
  volume: z.string().max(600),
  bytes: z.number(),
  writers: z.array(writerSchema),
  /** Hostnames of the instances that wrote the data. */
  hostnames: hostnamesSchema.optional(),
  /** Shared by the backups that several volumes made in one pause. */
  group: z.string().max(64).optional(),
  /** The paths that were excluded. */
  exclude: z.array(z.string()).optional(),
  /** The files were backed up, but the pipeline in the `before` command failed. */
  isPartial: z.boolean().optional(),
});
export type Backup = Readonly<z.infer<typeof backupSchema>>;

export const volumeBackupSchema = storedBackupSettingsSchema.extend({
  /** When the settings were changed. */
  since: z.number(),
  /** Differs from the cluster's current mark if the settings come from a restored cluster state. */
  setBy: z.string().optional(),
  /**
   * Lets the first backup create the repository. After that, a missing repository is an error, because its disk may be
   * unmounted.
   */
  isNew: z.boolean().optional(),
  last: backupSchema.extend({ addedBytes: z.number(), pauseMs: z.number() }).optional(),
  /** What the last backup could not check or preserve. */
  warnings: z.array(z.string()).optional(),
  /** When a verification last passed. If omitted, the next one reads all data. */
  verifiedAt: z.number().optional(),
  /** The host on which the target was found to be local. The volume may have moved since. */
  localTo: cellIdSchema.optional(),
  /**
   * The cluster backup's `repository`, if `target` is inside the cluster's target. The volume then has no credentials
   * of its own.
   */
  ofCluster: z.string().optional(),
  /**
   * The backup that the next cluster backup will refer to. Volumes that are mounted together share one point in time.
   */
  forCluster: backupSchema.optional(),
  /** The last cluster backup run that attempted this volume. */
  inRun: z.object({ id: z.string(), failure: z.string().optional() }).optional(),
});
export type VolumeBackup = Readonly<z.infer<typeof volumeBackupSchema>>;

export const suspendedBackupSchema = storedBackupSettingsSchema.extend({
  ofCluster: volumeBackupSchema.shape.ofCluster,
});

/** The last restore or import. Used to explain subsequent crashes. */
export const restoredDataSchema = z.object({
  at: z.number(),
  /** The volume epoch that the restore started. */
  epoch: z.number().int(),
  /** Omitted for an import. */
  backup: backupSchema.optional(),
  /** The copy that holds the previous data. */
  aside: z.string().optional(),
});

const line = (max: number) =>
  z
    .string()
    .min(1, 'must not be empty')
    .max(max)
    .regex(/^\P{Cc}*$/u, 'must be a single line');

/** A repository's credentials, which are stored in the vault. */
export const backupKeysSchema = z.strictObject({
  /** Repository password. */
  password: line(1_024),
  /** S3 credentials. */
  s3: z.strictObject({ keyId: line(256), secret: line(1_024), region: line(64).optional() }).optional(),
  /** SFTP credentials. */
  ssh: z
    .strictObject({
      /** A private key without a passphrase. */
      key: z
        .string()
        .max(16_384)
        .regex(/^-----BEGIN [A-Z ]*PRIVATE KEY-----/, 'must be a private key'),
      /** The public keys of the server, such as `ssh-ed25519 AAAA…`. Any other server is refused. */
      hostKeys: z
        .array(
          z
            .string()
            .regex(
              /^(ssh|ecdsa)-[\w-]{1,40} [\w+/=]{16,4096}$/,
              'must be an SSH public key, such as "ssh-ed25519 AAAA…"',
            ),
        )
        .min(1)
        .max(8),
    })
    .optional(),
});
export type BackupKeys = Readonly<z.infer<typeof backupKeysSchema>>;

export const repositorySchema = z.object({ target: backupTargetSchema, keys: backupKeysSchema });
export type Repository = Readonly<z.infer<typeof repositorySchema>>;
