/**
 * Long-running volume operations. A volume has at most one job, and volumes with the same job ID share it. The leader
 * runs the job and stores its progress, so the next leader can resume it.
 */

import { z } from 'zod';
import { hostnamesSchema } from './hostname.ts';
import { cellIdSchema, processGuidSchema } from './ids.ts';
import { postgresUpgradeSchema } from './postgres-upgrade.ts';
import { backupSchema } from './volume-backup.ts';

const jobShape = {
  id: z.string(),
  /** Who requested it. Omitted for scheduled jobs. */
  by: z.string().optional(),
  since: z.number(),
  /** Number of volumes that share the job. Default: 1. */
  volumes: z.number().int().optional(),
  /** Number of times a leader has started it. Omitted while it is queued. */
  tries: z.number().int().optional(),
  /** Who requested its cancellation. */
  cancelledBy: z.string().optional(),
  /** Current progress, such as `pass 2, while it runs`. */
  progress: z.object({ text: z.string(), bytes: z.number().optional() }).optional(),
};

/** Allows the new data to omit an image `VOLUME` that is stored in the volume. */
const allowMissing = z.boolean().optional();

/** An inactive copy or a restore point that new data is copied from. */
export const copySourceSchema = z.object({
  id: z.string(),
  volumeId: z.string(),
  cellId: cellIdSchema,
  at: z.number(),
  hostnames: hostnamesSchema.optional(),
});

const applicationRestoreShape = {
  /** Present if several volumes or an application are restored: services to stop, which must not see the older data. */
  stops: z.array(processGuidSchema).optional(),
  /** Present if the job also deploys the application's configuration. */
  application: z
    .object({
      /** The ID of the cluster backup, restore point or replaced data that has the configuration. */
      backup: z.string(),
      /** The instance counts of the stopped services, to restart them if the restore fails. */
      instances: z.record(z.string(), z.number().int()).optional(),
    })
    .optional(),
};

export const volumeJobSchema = z.discriminatedUnion('kind', [
  /** Refreshes the standby copy. */
  z.object({ kind: z.literal('copy'), ...jobShape }),
  z.object({
    kind: z.literal('move'),
    ...jobShape,
    from: cellIdSchema,
    to: cellIdSchema,
    /** The job moves an application, so its volumes may include mirrors and differ in `from`. */
    isApplication: z.boolean().optional(),
    /** Present if Docker is down on the home: the failover pair under which it has blocked this volume's containers. */
    blockedPair: z.string().optional(),
    /** Set once the new host's copy is active: when the downtime began, and how many instances were running before. */
    switched: z
      .object({
        awaySince: z.number(),
        instances: z.number().int(),
        /** Present after a switchover to a mirror: files that are current only in the old copy. */
        leftBehind: z.array(z.string()).optional(),
      })
      .optional(),
  }),
  /** `run` is the cluster backup that this job belongs to. */
  z.object({ kind: z.literal('backup'), ...jobShape, run: z.string().optional() }),
  z.object({
    kind: z.literal('restore'),
    ...jobShape,
    to: cellIdSchema,
    /** The source is either a backup or a restore point. */
    backup: backupSchema.optional(),
    point: copySourceSchema.optional(),
    /** Whether the backup comes from a repository other than the volume's own. */
    isForeign: z.boolean(),
    /** The copy that holds the downloaded backup. Omitted until the download completes. */
    set: z.string().optional(),
    allowMissing,
    ...applicationRestoreShape,
  }),
  /** Starts once the whole archive has been received. With `ifNew`, it never replaces existing data. */
  z.object({
    kind: z.literal('import'),
    ...jobShape,
    to: cellIdSchema,
    set: z.string(),
    ifNew: z.boolean(),
    /** The job first fills the set from this standby copy, snapshot or old copy. */
    copy: copySourceSchema.optional(),
    allowMissing,
  }),
  /** Rolls a service back to another definition, and this volume to its snapshot if it has one. */
  z.object({
    kind: z.literal('undo'),
    ...jobShape,
    lrp: processGuidSchema,
    lrpEpoch: z.string(),
    from: z.number().int(),
    to: z.number().int(),
    snapshot: z.string().optional(),
  }),
  /** Upgrades the PostgreSQL data, and changes its service from definition `from` to `to`. */
  z.object({
    kind: z.literal('upgrade'),
    ...jobShape,
    lrp: processGuidSchema,
    lrpEpoch: z.string(),
    from: z.number().int(),
    to: z.number().int(),
    postgres: postgresUpgradeSchema,
    /** How long the new version may take to become healthy, in ms. */
    timeoutMs: z.number(),
    /** The copy that receives the upgraded data. */
    set: z.string().optional(),
    /** Set once that copy is active. `changedAt` is the time of its control file before the new version started. */
    switched: z
      .object({
        at: z.number(),
        awaySince: z.number(),
        oldSet: z.string(),
        changedAt: z.number(),
        tables: z.number(),
        rows: z.number(),
      })
      .optional(),
  }),
  /** Activates a copy chosen by an operator. `leastEpoch` is later than any epoch that hosts have seen. */
  z.object({
    kind: z.literal('switch'),
    ...jobShape,
    set: z.object({ id: z.string(), cellId: cellIdSchema }),
    leastEpoch: z.number().int(),
    ...applicationRestoreShape,
  }),
]);
export type VolumeJob = Readonly<z.infer<typeof volumeJobSchema>>;
export type JobOf<K extends VolumeJob['kind']> = Extract<VolumeJob, { readonly kind: K }>;

/** Whether an application restore has activated its data, and has only the deployment left. */
export const hasSwitched = ({
  job,
  data,
}: {
  readonly job?: VolumeJob | undefined;
  readonly data: string;
}): boolean =>
  job?.kind === 'switch'
    ? job.application !== undefined && job.set.id === data
    : job?.kind === 'restore' && job.set === data;

/** The name of each job kind in messages, as in "the move failed". */
export const jobLabels: Readonly<Record<VolumeJob['kind'], string>> = {
  copy: 'standby copy',
  move: 'move',
  undo: 'rollback',
  switch: 'switch to another copy',
  backup: 'backup',
  restore: 'restore',
  import: 'data import',
  upgrade: 'PostgreSQL upgrade',
};

export const jobEndSchema = z.object({
  id: z.string(),
  /** When a PostgreSQL upgrade began. */
  since: z.number().optional(),
  at: z.number(),
  outcome: z.enum(['done', 'failed', 'cancelled']),
  /** The job's result, or the reason it failed. */
  text: z.string(),
});
export type JobEnd = Readonly<z.infer<typeof jobEndSchema>>;
