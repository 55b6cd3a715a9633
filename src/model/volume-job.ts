/**
 * Work on a volume that takes time. A volume has one job at most, and volumes with the same job id share one job. The
 * leader does the work. Its progress is in the record, so the next leader continues with it.
 */

import { z } from 'zod';
import { hostnamesSchema } from './hostname.ts';
import { cellIdSchema, processGuidSchema } from './ids.ts';
import { backupSchema } from './volume-backup.ts';

const jobShape = {
  id: z.string(),
  /** Who asked for it. Absent: it was due. */
  by: z.string().optional(),
  since: z.number(),
  /** How many volumes share it. Absent: one. */
  volumes: z.number().int().optional(),
  /** How often a leader has begun it. Absent: it is queued. */
  tries: z.number().int().optional(),
  /** Who wants it to end. */
  cancelledBy: z.string().optional(),
  /** What it does now, such as `pass 2, while it runs`. */
  progress: z.object({ text: z.string(), bytes: z.number().optional() }).optional(),
};

/** The new data may lack a `VOLUME` of the image that lies in the volume. */
const allowMissing = z.boolean().optional();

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
    /** Set when the new home counts: since when the service is away, and how many instances ran until then. */
    switched: z
      .object({
        awaySince: z.number(),
        instances: z.number().int(),
        /** Present after a switchover to a mirror: files that are current only in the old copy. */
        leftBehind: z.array(z.string()).optional(),
      })
      .optional(),
  }),
  /** `run`: the backup of the cluster that it is a part of. */
  z.object({ kind: z.literal('backup'), ...jobShape, run: z.string().optional() }),
  z.object({
    kind: z.literal('restore'),
    ...jobShape,
    to: cellIdSchema,
    backup: backupSchema,
    /** It comes from another repository than that of the volume. */
    isForeign: z.boolean(),
    /** The set that holds all of the backup. Absent: it is not fetched yet. */
    set: z.string().optional(),
    allowMissing,
    /** Present if several volumes or an application are restored: services to stop, which must not see the older data. */
    stops: z.array(processGuidSchema).optional(),
    /** Present if the job also deploys the application's configuration. */
    application: z
      .object({
        /** The cluster backup that contains the configuration. */
        backup: z.string(),
        /** The instance counts of the stopped services, to restart them if the restore fails. */
        instances: z.record(z.string(), z.number().int()).optional(),
      })
      .optional(),
  }),
  /** It begins when the set holds all of the archive. With `ifNew` it replaces no data. */
  z.object({
    kind: z.literal('import'),
    ...jobShape,
    to: cellIdSchema,
    set: z.string(),
    ifNew: z.boolean(),
    /** The job first fills the set from this standby copy, snapshot or old copy. */
    copy: z
      .object({
        id: z.string(),
        volumeId: z.string(),
        cellId: cellIdSchema,
        at: z.number(),
        hostnames: hostnamesSchema.optional(),
      })
      .optional(),
    allowMissing,
  }),
  /** Returns an LRP from one definition to another, and this volume to its snapshot, if it has one. */
  z.object({
    kind: z.literal('undo'),
    ...jobShape,
    lrp: processGuidSchema,
    lrpEpoch: z.string(),
    from: z.number().int(),
    to: z.number().int(),
    snapshot: z.string().optional(),
  }),
  /** Makes a set count that an operator chose. `leastEpoch` is later than all that cells have seen. */
  z.object({
    kind: z.literal('switch'),
    ...jobShape,
    set: z.object({ id: z.string(), cellId: cellIdSchema }),
    leastEpoch: z.number().int(),
  }),
]);
export type VolumeJob = Readonly<z.infer<typeof volumeJobSchema>>;
export type JobOf<K extends VolumeJob['kind']> = Extract<VolumeJob, { readonly kind: K }>;

/** As in "the move failed". */
export const jobLabels: Readonly<Record<VolumeJob['kind'], string>> = {
  copy: 'standby copy',
  move: 'move',
  undo: 'rollback',
  switch: 'switch to another copy',
  backup: 'backup',
  restore: 'restore',
  import: 'data import',
};

export const jobEndSchema = z.object({
  id: z.string(),
  at: z.number(),
  outcome: z.enum(['done', 'failed', 'cancelled']),
  /** What was done, or why it was not. */
  text: z.string(),
});
export type JobEnd = Readonly<z.infer<typeof jobEndSchema>>;
