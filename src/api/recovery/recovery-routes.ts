/** Routes with which `skep host add --restore` brings the data and the services back. */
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
  /** Absent: the cluster was not restored on new hosts. */
  recovery: recoverySchema.optional(),
  /** Those that are away too. */
  hosts: z.array(z.string()),
  /** Those that are present. */
  cells: z.array(z.string()),
  /** `true`: nobody has put anything into the cluster. */
  isEmpty: z.boolean(),
  /** `true`: it has taken over the target of its backups. */
  ownsTarget: z.boolean(),
  volumes: z.array(
    z.object({
      volume: z.string(),
      /** `waiting`: it has no data, and needs an order or a person. */
      state: z.enum(['ready', 'restoring', 'waiting']),
      home: z.string().optional(),
      /** `true`: it is ready only because somebody has let it begin empty. */
      beganEmpty: z.boolean().optional(),
      text: z.string(),
    }),
  ),
  /** The LRPs that do not run yet, at most 1,000. `isStarting`: it needs only time. */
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
