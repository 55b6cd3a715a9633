/** The volume messages between servers and cells. */

import { z } from 'zod';
import { cellIdSchema, domainNameSchema, processGuidSchema, taskGuidSchema } from '../../model/ids.ts';
import { sidecarsMax } from '../../model/sidecar-use.ts';
import {
  dataSetSchema,
  discardTermsShape,
  drawnIdSchema,
  volumeDriverSchema,
  volumeNameSchema,
} from '../../model/volume.ts';
import { mirrorSchema } from '../../model/volume-mirror.ts';
import { renewPairsRequest } from '../failover/protocol.ts';
import { changeMirrorRequest } from '../mirror/protocol.ts';
import { copyCheckSchema } from './copy-checks.ts';
import { pointPlansSchema, pointsHeldSchema } from './point-protocol.ts';

const volumeReportMax = 256;

const names = { domain: domainNameSchema, name: volumeNameSchema, volumeId: drawnIdSchema };

/** The fields of a volume record that are sent to a cell. */
const toldVolumeSchema = z.object({
  ...names,
  driver: volumeDriverSchema.optional(),
  home: cellIdSchema.optional(),
  epoch: z.number(),
  data: drawnIdSchema,
  isNew: z.boolean().optional(),
  startsEmpty: z.boolean().optional(),
  /** The name comes from a restored store, so a different name on disk may be newer. */
  isAsRestored: z.boolean().optional(),
  /** Why workloads that mount the volume must not run. */
  hold: z.string().optional(),
  /** The recorded complete sets on this cell, including the active copy. */
  sets: z.array(
    copyCheckSchema.extend({
      id: drawnIdSchema,
      bytes: z.number().optional(),
      kind: dataSetSchema.shape.kind.optional(),
    }),
  ),
  /** Sets of this cell that later copies will overwrite. */
  spares: z.array(drawnIdSchema),
  /** The copy that is recorded as being a Docker volume. */
  adoptedSet: drawnIdSchema.optional(),
  /** Docker Compose has the volume's current data. */
  isComposeOwned: z.boolean().optional(),
  hasJob: z.boolean(),
  /** Present if failover is enabled. `pairId` is set only for the two hosts of the pair. */
  failover: z.object({ pairId: z.string().optional(), allowsMirror: z.boolean().optional() }).optional(),
  mirror: mirrorSchema.extend({ bytes: z.number().optional() }).optional(),
});
export type AssignedVolume = Readonly<z.infer<typeof toldVolumeSchema>>;

/** The host directories that an application's users may mount. `domain` is the application or one of its rehearsals. */
export const directoryGrantsSchema = z.object({
  domain: domainNameSchema,
  application: z.string(),
  granted: z.array(z.string()),
  revoked: z.array(z.string()),
});
export type DirectoryGrants = Readonly<z.infer<typeof directoryGrantsSchema>>;

/** Always sent in full, together with the assignments so that both have the same revision. */
export const assignedVolumesSchema = z.object({
  directoryGrants: z.array(directoryGrantsSchema).optional(),
  /** The services of the Compose projects that were migrated from this cell. */
  originals: z.array(z.object({ project: z.string(), services: z.array(z.string()) })).optional(),
  records: z.array(toldVolumeSchema),
  /** The sets to delete. With `isCopy`, a set is kept if it has ever been active. */
  discards: z.array(
    z.object({
      id: drawnIdSchema,
      volumeId: drawnIdSchema,
      isCopy: z.boolean().optional(),
      ...discardTermsShape,
    }),
  ),
});
export type AssignedVolumes = Readonly<z.infer<typeof assignedVolumesSchema>>;

const volumeUserSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('lrp'),
    guid: processGuidSchema,
    index: z.number().int().min(0),
    instanceGuid: z.string(),
  }),
  z.object({ kind: z.literal('task'), guid: taskGuidSchema }),
]);
export type VolumeOpener = z.infer<typeof volumeUserSchema>;

export const diskWritersMax = 64;

/** What an LRP was running when it last wrote to a set. Stored on disk, because a restored store may lack it. */
export const diskWriterSchema = z.object({
  lrp: z.string().max(256),
  lrpEpoch: z.string().max(256),
  definition: z.number().int(),
  image: z.string().max(2_048),
  sidecars: z
    .array(z.object({ name: z.string().max(63), image: z.string().max(2_048) }))
    .max(sidecarsMax)
    .optional(),
  /** The restore time of the store that started the writer, or 0 if it was never restored. */
  restoredAt: z.number(),
});
export type DiskWriter = Readonly<z.infer<typeof diskWriterSchema>>;

export const volumeRequests = {
  renewPairs: renewPairsRequest,
  changeMirror: changeMirrorRequest,
  /**
   * Asks a quorum whether this instance or task may start on the volume in this epoch. `first` is a step that the cell
   * must take before retrying. `ResourceConflict` means that it must wait.
   */
  openVolume: {
    params: z.object({
      ...names,
      epoch: z.number(),
      data: drawnIdSchema,
      user: volumeUserSchema,
      writers: z.array(diskWriterSchema).max(diskWritersMax).optional(),
      /** Another container still holds the volume, so the servers only compare `writers`. */
      isInUse: z.boolean().optional(),
      /** The cell has created the new volume's directory. */
      isMade: z.boolean().optional(),
      /** The snapshot that the cell took, or `none` if it cannot take one. */
      snapshot: z.object({ id: drawnIdSchema, at: z.number() }).or(z.literal('none')).optional(),
    }),
    result: z.object({
      first: z.enum(['make', 'snapshot']).optional(),
      /** An update is in progress, which fails if the snapshot does. */
      isUpdate: z.boolean().optional(),
    }),
  },
  /** Sizes that have changed, and discarded sets that the cell has deleted or must keep. */
  reportVolumes: {
    params: z.object({
      sizes: z
        .array(z.object({ ...names, id: drawnIdSchema, bytes: z.number().min(0) }))
        .max(volumeReportMax),
      deleted: z.array(drawnIdSchema).max(volumeReportMax),
      /** The storage pool is about to fill, so the server should discard this host's oldest snapshot. */
      needsSpace: z.boolean().optional(),
      /** An adopted copy whose data has moved into the storage pool. */
      pooled: z.object({ ...names, id: drawnIdSchema }).optional(),
      /** Asks whether an adopted copy's data may be renamed out of its Docker volume. */
      detaching: z
        .object({
          ...names,
          id: drawnIdSchema,
          isPlannedStop: z.boolean(),
          mountedBy: z.array(z.object({ name: z.string(), project: z.string().optional() })),
        })
        .optional(),
      /** The original Compose containers that are running. */
      restarted: z
        .array(z.object({ project: z.string(), service: z.string() }))
        .max(volumeReportMax)
        .optional(),
      /** The result of checking a copy. `epoch` is that of the volume when the check began. */
      checked: copyCheckSchema.extend({ ...names, epoch: z.number(), id: drawnIdSchema }).optional(),
      /** Asks which restore points the cell could make now. A 0.5.0 server ignores it. */
      points: pointsHeldSchema.optional(),
    }),
    result: z.object({ mayDetach: z.boolean().optional(), points: pointPlansSchema.optional() }),
  },
} as const;

/** Whether a value has changed enough to justify a write to the store. */
export const hasDrifted = (known: number | undefined, now: number): boolean =>
  known === undefined || Math.abs(now - known) > known / 10;
