/** Routes that `skep host add --restore` uses to restore data and services. */
import { z } from 'zod';
import { cellIdSchema, domainNameSchema } from '../../model/ids.ts';
import { recoverySchema } from '../../model/recovery.ts';
import { volumeNameSchema } from '../../model/volume.ts';
import { backupIdSchema, backupSchema, repositorySchema } from '../../model/volume-backup.ts';
import { paths } from '../paths.ts';

const volumeOrderSchema = z.strictObject({
  domain: domainNameSchema,
  name: volumeNameSchema,
  cell: cellIdSchema,
  from: repositorySchema,
  backup: backupSchema,
  /** Newer backups of the volume, which retention must keep. */
  skipped: z.array(backupIdSchema).max(10_000).optional(),
});
export type VolumeOrder = z.infer<typeof volumeOrderSchema>;

export const recoveryViewSchema = z.object({
  clusterId: z.string(),
  /** Omitted unless the cluster was restored onto new hosts. */
  recovery: recoverySchema.optional(),
  /** All hosts, including offline ones. */
  hosts: z.array(z.string()),
  /** The hosts that are online. */
  cells: z.array(z.string()),
  /** True if nothing has been created in the cluster. */
  isEmpty: z.boolean(),
  /** True if the cluster has taken ownership of its backup target. */
  ownsTarget: z.boolean(),
  volumes: z.array(
    z.object({
      volume: z.string(),
      /** `waiting`: the volume has no data, and needs a restore request or manual action. */
      state: z.enum(['ready', 'restoring', 'waiting']),
      home: z.string().optional(),
      /** True if the volume is ready only because a user let it start empty. */
      beganEmpty: z.boolean().optional(),
      text: z.string(),
    }),
  ),
  /** Up to 1,000 services that are not running yet. `isStarting` means that no action is needed. */
  lrps: z.array(z.object({ guid: z.string(), isStarting: z.boolean(), text: z.string() })),
});
export type RecoveryView = z.infer<typeof recoveryViewSchema>;

export const recoveryRoutes = {
  /** Returns the progress of a cluster restore onto new hosts. */
  showRecovery: { ...paths.showRecovery, response: recoveryViewSchema },
  /**
   * Restores any of the given volumes that are still pending. `start` enables scheduling. The request is safe to
   * repeat.
   */
  continueRecovery: {
    ...paths.continueRecovery,
    body: z.strictObject({
      /** The destination host and backup for each volume. */
      volumes: z.array(volumeOrderSchema).max(100).default([]),
      /** Allows instances to start. */
      start: z.boolean().default(false),
    }),
    response: z.object({}),
  },
} as const;
