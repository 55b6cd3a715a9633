/** Routes that bring a volume to another cell: moves, standby copies and takeovers. */

import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { cellIdSchema, processGuidSchema } from '../../model/ids.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import { standbySettingSchema } from '../../model/volume-standby.ts';
import { paths } from '../paths.ts';
import { waysSchema } from '../status/way-shape.ts';
import { copyComparisonSchema } from './copy-comparison.ts';
import { volumeParams } from './volume-routes.ts';

const { everyMs, pauseLimitMs } = standbySettingSchema.shape;

/** Names of the affected volumes: the requested one and those mounted with it. */
const volumes = z.array(z.string());

const takeoverSchema = z.object({
  from: cellIdSchema,
  to: cellIdSchema,
  /** When the home was lost. Omitted if it is still connected, but its Docker is down or its disk has lost the data. */
  lostAt: z.number().optional(),
  /** Docker is down on the home, which fences the containers before the takeover. */
  isEngineDown: z.boolean().optional(),
  /** Each copy has every write before `at`. `epoch` identifies the old copy that the failover leaves behind. */
  copies: z.array(
    z.object({
      volume: z.string(),
      id: z.string(),
      at: z.number(),
      epoch: z.number(),
      /** The size of the copy. */
      bytes: z.number().optional(),
      /** The size last reported by the volume's host. */
      homeBytes: z.number().optional(),
      /** Why the copy failed its last check. */
      damage: z.string().optional(),
    }),
  ),
  /** Warnings to review before confirming. */
  warnings: z.array(z.string()),
});
export type Takeover = z.infer<typeof takeoverSchema>;

const applicationMoveSchema = z.object({
  to: cellIdSchema,
  /** The job on the volumes, once the move has started. */
  job: z.string().optional(),
  /** The volumes to move. Empty if all are already on the destination. */
  volumes: z.array(
    z.object({
      volume: z.string(),
      from: cellIdSchema,
      bytes: z.number().optional(),
      isMirrored: z.boolean(),
    }),
  ),
  /** Volumes that do not move with the application. */
  staying: z.array(z.object({ volume: z.string(), why: z.string() })),
  /** The services that stop for the final sync. */
  stops: z.array(z.string()),
  /** Data outside the volumes, as in `listDataBeside`. */
  leftBehind: z.array(z.object({ text: z.string(), expires: z.boolean() })),
  warnings: z.array(z.string()),
});
export type ApplicationMove = z.infer<typeof applicationMoveSchema>;

const applicationParams = z.object({ name: applicationNameSchema });
const moveRequest = z.strictObject({
  /** Destination host. Defaults to the application's standby host. */
  cell: cellIdSchema.optional(),
  /** Moves only the volumes on this host. */
  from: cellIdSchema.optional(),
});

export const volumeCopyRoutes = {
  /** Previews the move of an application's volumes. */
  planApplicationMove: {
    ...paths.planApplicationMove,
    params: applicationParams,
    query: moveRequest,
    response: applicationMoveSchema,
  },
  /**
   * Starts moving an application's volumes to one host, or returns the move in progress. Each volume's `job` and
   * `ended` fields show its status.
   */
  moveApplication: {
    ...paths.moveApplication,
    params: applicationParams,
    body: moveRequest,
    response: applicationMoveSchema,
  },
  /**
   * Starts a move, or returns one already in progress to the same host. The volume's `job` and `ended` fields show
   * its status.
   */
  moveVolume: {
    ...paths.moveVolume,
    params: volumeParams,
    body: z.strictObject({
      /** Destination host. */
      cell: cellIdSchema,
      /** Leaves the rest of the volume's recovery group where it is. */
      alone: z.boolean().optional(),
    }),
    response: z.object({ job: z.string(), from: cellIdSchema, volumes }),
  },
  /**
   * Lists the bind mounts, anonymous volumes and local backups that a move would leave behind. `expires` marks data
   * that is later deleted automatically.
   */
  listDataBeside: {
    ...paths.listDataBeside,
    params: volumeParams,
    query: z.object({
      /** For a move that leaves the rest of the volume's recovery group where it is. */
      alone: z.stringbool().optional(),
    }),
    response: z.object({
      home: cellIdSchema.optional(),
      rows: z.array(z.object({ text: z.string(), expires: z.boolean() })),
    }),
  },
  /** Cancels a volume's current job. `text` describes the job, such as `move`. */
  cancelVolumeJob: {
    ...paths.cancelVolumeJob,
    params: volumeParams,
    response: z.object({
      job: z.string(),
      text: z.string(),
      /** True if no job was running and the volume, which was waiting for data, will now start empty. */
      beginsEmpty: z.boolean().optional(),
    }),
  },
  /** Estimates how long a standby sync would pause the containers. */
  planStandby: {
    ...paths.planStandby,
    body: z.strictObject({
      /** Volumes that are mounted together. They need not exist yet. */
      volumes: z.array(z.strictObject(volumeParams.shape)).min(1).max(1_000),
      /** Defaults to the volumes' current limit, or the standard limit. */
      pauseLimitMs: pauseLimitMs.unwrap().optional(),
    }),
    response: z.object({
      /** The estimate, based on the last pause or the size. Omitted if these volumes cannot have a standby copy. */
      text: z.string().optional(),
      /** Suggested fixes. Included only if the pause is expected to exceed the limit. */
      advice: z.object({ hint: z.string(), ways: waysSchema }).optional(),
    }),
  },
  /**
   * Enables or configures a standby copy. Omitted fields are unchanged. `cell: null` chooses a host automatically,
   * and `now` starts a sync.
   */
  setStandby: {
    ...paths.setStandby,
    params: volumeParams,
    body: z.strictObject({
      everyMs: everyMs.unwrap().optional(),
      pauseLimitMs: pauseLimitMs.unwrap().optional(),
      /** Standby host, or `null` to choose automatically. */
      cell: cellIdSchema.nullable().optional(),
      /** Starts a sync immediately. */
      now: z.boolean().optional(),
    }),
    response: z.object({ job: z.string().optional(), volumes }),
  },
  /** Disables and deletes the standby copy. */
  removeStandby: { ...paths.removeStandby, params: volumeParams, response: z.object({ volumes }) },
  /** Enables standby copies for all of a service's volumes, including those of future instances. */
  setLrpStandby: {
    ...paths.setLrpStandby,
    params: z.object({ guid: processGuidSchema }),
    response: z.object({ volumes }),
  },
  /** Compares the file metadata of an inactive copy with the active data, to show what deleting it would lose. */
  compareVolumeCopy: {
    ...paths.compareVolumeCopy,
    params: volumeParams,
    query: z.strictObject({
      /** The ID of the copy. */
      set: drawnIdSchema,
    }),
    response: copyComparisonSchema,
  },
  /** Previews a failover to the standby copy. */
  getTakeover: { ...paths.getTakeover, params: volumeParams, response: takeoverSchema },
  /** Fails over to the standby copies. `copies` must contain the IDs from the preview. */
  takeOverVolume: {
    ...paths.takeOverVolume,
    params: volumeParams,
    body: z.strictObject({
      /** Standby copy IDs from `getTakeover`. */
      copies: z.array(z.string().max(64)).min(1).max(1_000),
      /** Allows copies that are known to be damaged. */
      acceptDamage: z.boolean().optional(),
    }),
    response: takeoverSchema,
  },
} as const;
