/** Routes for volumes. */

import { z } from 'zod';
import { cellIdSchema, domainNameSchema } from '../../model/ids.ts';
import { drawnIdSchema, volumeDriverSchema, volumeNameSchema, volumeSchema } from '../../model/volume.ts';
import { paths } from '../paths.ts';
import { waysSchema } from '../status/way-shape.ts';
import { keptDataSchema, keptParams } from './kept-data.ts';

/** Names one volume in a path. */
export const volumeParams = z.object({
  /** The volume's application. */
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
  /** True if failing over to the standby copy would help. */
  canTakeOver: z.boolean().optional(),
  /** The ID of the old copy that the problem is about. */
  oldCopy: z.string().optional(),
  /** True if some data under the mount path is stored outside the volume. */
  isPartial: z.boolean().optional(),
});
export type VolumeProblem = z.infer<typeof problemSchema>;

/** A volume's record and its current status. */
export const volumeViewSchema = volumeSchema.extend({
  /** The name used in commands, such as `data` or `shop/data`. */
  text: z.string(),
  /** Omitted if the volume is not assigned to a host. */
  homeState: z.enum(['present', 'draining', 'away']).optional(),
  /** Set if Docker Compose has the current data, after a hand-back or an unfinished migration. */
  isHandedBack: z.boolean().optional(),
  /** The data directory on the volume's host. */
  folder: z.string().optional(),
  /** Free space on the volume's disk. */
  freeBytes: z.number().optional(),
  /** The services and tasks that use it, whether running or not. */
  users: z.array(
    z.object({
      kind: z.enum(['lrp', 'task']),
      guid: z.string(),
      /** True if `guid` is a schedule whose tasks use the volume. */
      isSchedule: z.boolean().optional(),
      /** The sidecar that mounts it at `path`. Omitted for the main container. */
      sidecar: z.string().optional(),
      path: z.string(),
      readOnly: z.boolean(),
    }),
  ),
  /** The instances and tasks that currently mount the volume, such as `db/0`. */
  mountedBy: z.array(z.string()),
  /** The host that would take over automatically. Present only while the volume is protected. */
  failsOverTo: z.string().optional(),
  /** While its application is recovering from a host failure: what is happening. Not included in lists. */
  outage: z.string().optional(),
  /** True if an image `VOLUME` under the mount path is stored outside the volume. */
  isPartial: z.boolean().optional(),
  /** Problems and suggested fixes, most severe first. */
  problems: z.array(problemSchema),
});
export type VolumeView = z.infer<typeof volumeViewSchema>;

export const volumeRoutes = {
  /**
   * Lists volumes and the workloads that use them, optionally filtered by host. `found` lists data on hosts that is
   * missing from the cluster state.
   */
  listVolumes: {
    ...paths.listVolumes,
    query: z.strictObject({
      /** Filters by application. */
      domain: z.string().optional(),
      /** Filters by the volume's host. */
      cell: z.string().optional(),
    }),
    response: z.object({
      revision: z.number(),
      rows: z.array(volumeViewSchema),
      found: z.array(volumeParams).optional(),
    }),
  },
  /** Returns a volume and the workloads that use it. */
  getVolume: { ...paths.getVolume, params: volumeParams, response: volumeViewSchema },
  /**
   * Creates a volume on a given host or with a driver. Fails with `ResourceExists` if it exists with a different
   * one. `empty` ignores existing data under the same name.
   */
  createVolume: {
    ...paths.createVolume,
    params: volumeParams,
    body: z.strictObject({
      /** Host that stores the data. */
      home: cellIdSchema.optional(),
      /** Docker volume driver and options. */
      driver: volumeDriverSchema.optional(),
      /** Starts empty even if data exists under the same name. */
      empty: z.boolean().optional(),
    }),
    response: z.object({ revision: z.number(), volume: volumeViewSchema, isNew: z.boolean() }),
  },
  /**
   * Deletes a volume and its data, or only the copy given by `set`. Fails with `ResourceConflict` if it is in use,
   * unless its host is down and `lost` is set. `ifId` requires a matching volume ID.
   */
  removeVolume: {
    ...paths.removeVolume,
    params: volumeParams,
    query: z.strictObject({
      /** Delete only the copy with this id. */
      set: drawnIdSchema.optional(),
      /** Allows removing a volume that is in use if its host is down. */
      lost: z.stringbool().default(false),
      /** Deletes the volume only if it has this ID. */
      ifId: drawnIdSchema.optional(),
    }),
    response: z.object({ revision: z.number() }),
  },
  /**
   * Renames a volume, keeping its data, backups and copies. Fails with `ResourceConflict` if it is in use or has a
   * job, or `ResourceExists` if the new name has data. `isInFile` indicates that the last deployed Compose file uses
   * the old name.
   */
  renameVolume: {
    ...paths.renameVolume,
    params: volumeParams,
    body: z.strictObject(volumeParams.shape),
    response: z.object({ revision: z.number(), volume: volumeViewSchema, isInFile: z.boolean().optional() }),
  },
  /** Lists orphaned anonymous volumes, newest first. `silent` lists hosts that did not respond. */
  listKeptData: {
    ...paths.listKeptData,
    response: z.object({
      rows: z.array(keptDataSchema),
      silent: z.array(z.object({ cellId: cellIdSchema, why: z.string() })),
    }),
  },
  /**
   * Converts an orphaned anonymous volume to a named volume on the same host. Fails with `ResourceExists` if that
   * volume has data.
   */
  recoverKeptData: {
    ...paths.recoverKeptData,
    params: keptParams,
    body: z.strictObject({
      /** The new volume's application. */
      domain: domainNameSchema,
      /** Name of the new volume. */
      name: volumeNameSchema,
    }),
    response: z.object({}),
  },
  /** Deletes an orphaned anonymous volume before it expires. */
  removeKeptData: { ...paths.removeKeptData, params: keptParams, response: z.object({}) },
} as const;
