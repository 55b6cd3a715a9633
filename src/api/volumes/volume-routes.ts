/** Routes for volumes. */

import { z } from 'zod';
import { cellIdSchema, domainNameSchema } from '../../model/ids.ts';
import { drawnIdSchema, volumeDriverSchema, volumeNameSchema, volumeSchema } from '../../model/volume.ts';
import { paths } from '../paths.ts';
import { waysSchema } from '../status/way-shape.ts';
import { keptDataSchema, keptParams } from './kept-data.ts';

/** Names one volume in a path. */
export const volumeParams = z.object({
  /** The application of the volume. */
  domain: domainNameSchema,
  /** Name of the volume. */
  name: volumeNameSchema,
});

const problemSchema = z.object({
  severity: z.enum(['error', 'warning']),
  text: z.string(),
  hint: z.string(),
  /** The hint as data, if it has commands. */
  ways: waysSchema.optional(),
  /** `true`: a takeover of the standby copy would help. */
  canTakeOver: z.boolean().optional(),
  /** `true`: some data below its mount is not in the volume. */
  isPartial: z.boolean().optional(),
});
export type VolumeProblem = z.infer<typeof problemSchema>;

/** The record of a volume, and what a server knows besides. */
export const volumeViewSchema = volumeSchema.extend({
  /** As people type it: `data`, or `shop/data`. */
  text: z.string(),
  /** Absent: it has no home. */
  homeState: z.enum(['present', 'draining', 'away']).optional(),
  /** Where its home keeps the files. */
  folder: z.string().optional(),
  /** Free space on the disk that holds it. */
  freeBytes: z.number().optional(),
  /** The LRPs and tasks that need it, whether they run or not. */
  users: z.array(
    z.object({
      kind: z.enum(['lrp', 'task']),
      guid: z.string(),
      /** `true`: `guid` names a schedule, whose tasks need it. */
      isSchedule: z.boolean().optional(),
      /** The sidecar that has it at `path`. Absent: the main container. */
      sidecar: z.string().optional(),
      path: z.string(),
      readOnly: z.boolean(),
    }),
  ),
  /** The instances and tasks that mount it now, such as `db/0`. */
  mountedBy: z.array(z.string()),
  /** `true`: a `VOLUME` of an image lies below its mount, and is not in the volume. */
  isPartial: z.boolean().optional(),
  /** What is wrong with it, and what to do. The worst comes first. */
  problems: z.array(problemSchema),
});
export type VolumeView = z.infer<typeof volumeViewSchema>;

export const volumeRoutes = {
  /**
   * Volumes by application and name, with their users. `cell`: only those whose home it is. `found`: volumes without a
   * record of which cells have data.
   */
  listVolumes: {
    ...paths.listVolumes,
    query: z.strictObject({
      /** Only those of this application. */
      domain: z.string().optional(),
      /** Only those whose home it is. */
      cell: z.string().optional(),
    }),
    response: z.object({
      revision: z.number(),
      rows: z.array(volumeViewSchema),
      found: z.array(volumeParams).optional(),
    }),
  },
  /** One volume, with its users. */
  getVolume: { ...paths.getVolume, params: volumeParams, response: volumeViewSchema },
  /**
   * Creates a volume with a chosen `home` or a `driver`. `ResourceExists` when it exists with another one. With `empty`
   * it starts empty, although data of its name is known.
   */
  createVolume: {
    ...paths.createVolume,
    params: volumeParams,
    body: z.strictObject({
      /** The cell that holds its data. */
      home: cellIdSchema.optional(),
      /** A volume driver of Docker, with its options. */
      driver: volumeDriverSchema.optional(),
      /** `true`: it starts empty, although data of its name is known. */
      empty: z.boolean().optional(),
    }),
    response: z.object({ revision: z.number(), volume: volumeViewSchema, isNew: z.boolean() }),
  },
  /**
   * Removes a volume and deletes its data, or only the `set` with this id. `ResourceConflict` while it is used, unless its
   * home is away and `lost` is set. With `ifId` it removes only the volume that has this id.
   */
  removeVolume: {
    ...paths.removeVolume,
    params: volumeParams,
    query: z.strictObject({
      /** Delete only the copy with this id. */
      set: drawnIdSchema.optional(),
      /** `true`: also while it is used, if its home is away. */
      lost: z.stringbool().default(false),
      /** Only if the volume has this id. */
      ifId: drawnIdSchema.optional(),
    }),
    response: z.object({ revision: z.number() }),
  },
  /**
   * Gives a volume the `domain` and `name` of the body. It keeps its data, its backups and its copies. `ResourceConflict`
   * while it is used or has a job, and `ResourceExists` when a volume of that name holds data. `isInFile`: the
   * last Compose file of its application has the old name.
   */
  renameVolume: {
    ...paths.renameVolume,
    params: volumeParams,
    body: z.strictObject(volumeParams.shape),
    response: z.object({ revision: z.number(), volume: volumeViewSchema, isInFile: z.boolean().optional() }),
  },
  /** The data that containers have left in a `VOLUME` of their image, the newest first. `silent`: cells that did not say. */
  listKeptData: {
    ...paths.listKeptData,
    response: z.object({
      rows: z.array(keptDataSchema),
      silent: z.array(z.object({ cellId: cellIdSchema, why: z.string() })),
    }),
  },
  /** Makes a new volume of kept data, on its cell. `ResourceExists` when the volume has data already. */
  recoverKeptData: {
    ...paths.recoverKeptData,
    params: keptParams,
    body: z.strictObject({
      /** The application of the new volume. */
      domain: domainNameSchema,
      /** Name of the new volume. */
      name: volumeNameSchema,
    }),
    response: z.object({}),
  },
  /** Deletes kept data before its time. */
  removeKeptData: { ...paths.removeKeptData, params: keptParams, response: z.object({}) },
} as const;
