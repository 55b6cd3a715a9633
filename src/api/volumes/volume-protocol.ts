/** What servers tell a cell about its volumes, and what the cell asks and reports. */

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

const volumeReportMax = 256;

const names = { domain: domainNameSchema, name: volumeNameSchema, volumeId: drawnIdSchema };

/** The part of a record that a cell needs. */
const toldVolumeSchema = z.object({
  ...names,
  driver: volumeDriverSchema.optional(),
  home: cellIdSchema.optional(),
  epoch: z.number(),
  data: drawnIdSchema,
  isNew: z.boolean().optional(),
  startsEmpty: z.boolean().optional(),
  /** The name is that of a restored store, so another name on the disk may be the later one. */
  isAsRestored: z.boolean().optional(),
  /** Why nothing that mounts it may run. */
  hold: z.string().optional(),
  /** The complete sets that the record places on this cell, with the active copy. */
  sets: z.array(
    copyCheckSchema.extend({
      id: drawnIdSchema,
      bytes: z.number().optional(),
      kind: dataSetSchema.shape.kind.optional(),
    }),
  ),
  /** Sets of this cell that later copies will overwrite. */
  spares: z.array(drawnIdSchema),
  hasJob: z.boolean(),
  /** Present if failover is enabled. `pairId` is set only for the two hosts of the pair. */
  failover: z.object({ pairId: z.string().optional(), allowsMirror: z.boolean().optional() }).optional(),
  mirror: mirrorSchema.extend({ bytes: z.number().optional() }).optional(),
});
export type AssignedVolume = Readonly<z.infer<typeof toldVolumeSchema>>;

/** The directories that the users of an application may name. `domain` is that application, or a rehearsal of it. */
export const directoryGrantsSchema = z.object({
  domain: domainNameSchema,
  application: z.string(),
  granted: z.array(z.string()),
  revoked: z.array(z.string()),
});
export type DirectoryGrants = Readonly<z.infer<typeof directoryGrantsSchema>>;

/** Always the whole list. It travels with the assignments, so both are of one revision. */
export const assignedVolumesSchema = z.object({
  directoryGrants: z.array(directoryGrantsSchema).optional(),
  records: z.array(toldVolumeSchema),
  /** The sets to delete. `isCopy`: unless it has counted. */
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

/** What an LRP ran when it last wrote to a set. The disk keeps this, because a restored store has forgotten it. */
export const diskWriterSchema = z.object({
  lrp: z.string().max(256),
  lrpEpoch: z.string().max(256),
  definition: z.number().int(),
  image: z.string().max(2_048),
  sidecars: z
    .array(z.object({ name: z.string().max(63), image: z.string().max(2_048) }))
    .max(sidecarsMax)
    .optional(),
  /** When the store that started it was restored. 0: never. */
  restoredAt: z.number(),
});
export type DiskWriter = Readonly<z.infer<typeof diskWriterSchema>>;

export const volumeRequests = {
  renewPairs: renewPairsRequest,
  changeMirror: changeMirrorRequest,
  /**
   * Asks a majority of the servers whether this instance or task may start on the volume in this epoch. `first` says
   * what the cell must do before it asks again. `ResourceConflict`: not now.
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
      /** The cell has made the directory of the new volume. */
      isMade: z.boolean().optional(),
      /** The snapshot that the cell has made. `none`: it cannot make one. */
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
      /** The result of checking a copy. `epoch` is that of the volume when the check began. */
      checked: copyCheckSchema.extend({ ...names, epoch: z.number(), id: drawnIdSchema }).optional(),
    }),
    result: z.object({}),
  },
} as const;

/** Whether a figure has changed enough to be worth a write to the store. */
export const hasDrifted = (known: number | undefined, now: number): boolean =>
  known === undefined || Math.abs(now - known) > known / 10;
