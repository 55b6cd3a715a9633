/**
 * The steps that `skep host add --restore` sends to `skep backup step` on a host. They are passed on stdin because they
 * contain keys.
 */

import { z } from 'zod';
import { type RecoveryView, recoveryRoutes } from '../../../../api/recovery/recovery-routes.ts';
import { SkepError } from '../../../../base/core/errors.ts';
import { targetLoginSchema } from '../../../../model/backup-manifest.ts';
import { dataDirectorySchema } from '../../../../model/mount.ts';
import { moveSchema } from '../../../../model/recovery.ts';
import { repositorySchema } from '../../../../model/volume-backup.ts';

export const stepSchema = z.discriminatedUnion('step', [
  /**
   * Prints the `showRecovery` response on one line, then again on each change. `cell` waits until the agent's cell is
   * back, and `end` until nothing is in progress.
   */
  z.object({ step: z.literal('show'), until: z.enum(['now', 'cell', 'end']) }),
  /** Prints the old servers that respond to this host, one per line. */
  z.object({ step: z.literal('probe'), clusterId: z.string(), servers: z.array(z.string()) }),
  /** Replaces the store, while the agent is stopped. */
  z.object({ step: z.literal('store'), file: z.string(), keys: z.array(z.string()), move: moveSchema }),
  /** Makes this cluster the owner of the target. */
  z.object({
    step: z.literal('claim'),
    target: z.string(),
    login: targetLoginSchema,
    passphrase: z.string(),
  }),
  /** Loads an image into this host's engine. */
  z.object({
    step: z.literal('image'),
    from: repositorySchema,
    snapshot: z.string(),
    id: z.string(),
    names: z.array(z.string()),
  }),
  /** Restores a bind-mounted directory. Prints `kept` instead if it has files. */
  z.object({
    step: z.literal('directory'),
    from: repositorySchema,
    backup: z.string(),
    path: dataDirectorySchema,
  }),
  z.object({ step: z.literal('continue'), body: recoveryRoutes.continueRecovery.body }),
]);
export type Step = z.infer<typeof stepSchema>;

/** @param answering the addresses of old servers that still respond */
export function refuseLiving(answering: readonly string[]): void {
  if (answering.length === 0) return;
  throw new SkepError(
    'ResourceConflict',
    `the old cluster is still responding at ${answering.join(', ')}, so nothing was restored`,
    {
      hint: "a surviving server has newer data than a backup. If quorum is lost, run 'skep server recover' on that server. To restore the backup anyway, power off all old hosts first",
    },
  );
}

/** Prevents resuming a drill as a real restore, or vice versa. */
export function refuseOtherPurpose({ clusterId, recovery }: RecoveryView, isDrill: boolean): void {
  if (isDrill === (recovery?.drillOf !== undefined)) return;
  throw isDrill
    ? new SkepError(
        'ResourceConflict',
        `these hosts belong to cluster ${clusterId}, which is not a restore drill`,
        {
          hint: 'specify spare hosts',
        },
      )
    : new SkepError(
        'ResourceConflict',
        'these hosts are running a restore drill, which cannot become the live cluster',
        {
          hint: 'to continue the drill, add --drill. For a real restore, first run: skep host wipe HOSTS',
        },
      );
}
