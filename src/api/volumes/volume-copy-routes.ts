/** Routes that bring a volume to another cell: moves, standby copies and takeovers. */
import { z } from 'zod';
import { cellIdSchema, processGuidSchema } from '../../model/ids.ts';
import { standbySettingSchema } from '../../model/volume-standby.ts';
import { paths } from '../paths.ts';
import { waysSchema } from '../status/way-shape.ts';
import { volumeParams } from './volume-routes.ts';

const { everyMs, pauseLimitMs } = standbySettingSchema.shape;

/** The volumes that a call was about, as people type them: the named one, and those that are mounted with it. */
const volumes = z.array(z.string());

const takeoverSchema = z.object({
  from: cellIdSchema,
  to: cellIdSchema,
  /** When the cluster lost the home. Absent: it is there, but its disk has lost the data. */
  lostAt: z.number().optional(),
  /** `at`: the copy holds every write before this time. `epoch`: that of the old copy. */
  copies: z.array(
    z.object({
      volume: z.string(),
      id: z.string(),
      at: z.number(),
      epoch: z.number(),
      /** The size of the copy. */
      bytes: z.number().optional(),
      /** The size that the home has reported last. */
      homeBytes: z.number().optional(),
    }),
  ),
  /** What else the operator should know before deciding. */
  warnings: z.array(z.string()),
});
export type Takeover = z.infer<typeof takeoverSchema>;

export const volumeCopyRoutes = {
  /** Begins a move, or names the one to the same cell that is in progress. `job` and `ended` of the volume tell the rest. */
  moveVolume: {
    ...paths.moveVolume,
    params: volumeParams,
    body: z.strictObject({
      /** Its new home. */
      cell: cellIdSchema,
    }),
    response: z.object({ job: z.string(), from: cellIdSchema, volumes }),
  },
  /** The host directories, `VOLUME`s and backups that stay on its home when it gets another one. `expires`: the cell deletes that data after some days. */
  listDataBeside: {
    ...paths.listDataBeside,
    params: volumeParams,
    response: z.object({
      home: cellIdSchema.optional(),
      rows: z.array(z.object({ text: z.string(), expires: z.boolean() })),
    }),
  },
  /** Asks the leader to give up the job of a volume. `text` says what it is, such as `move`. */
  cancelVolumeJob: {
    ...paths.cancelVolumeJob,
    params: volumeParams,
    response: z.object({
      job: z.string(),
      text: z.string(),
      /** `true`: no job ran. The volume has waited for data, and now begins without. */
      beginsEmpty: z.boolean().optional(),
    }),
  },
  /** How long the refresh of a standby copy would pause the containers. It changes nothing. */
  planStandby: {
    ...paths.planStandby,
    body: z.strictObject({
      /** Volumes that are mounted together. They need not exist yet. */
      volumes: z.array(z.strictObject(volumeParams.shape)).min(1).max(1_000),
      /** Absent: the limit that the volumes have, or the default. */
      pauseLimitMs: pauseLimitMs.unwrap().optional(),
    }),
    response: z.object({
      /** The estimate, from the last pause or from the size. Absent: these volumes can have no standby copy. */
      text: z.string().optional(),
      /** What helps. Absent: nothing says that the pause is too long. */
      advice: z.object({ hint: z.string(), ways: waysSchema }).optional(),
    }),
  },
  /** Turns the standby copy on, or changes it. Absent fields stay; `cell: null` lets Skep choose. `now` begins a refresh. */
  setStandby: {
    ...paths.setStandby,
    params: volumeParams,
    body: z.strictObject({
      everyMs: everyMs.unwrap().optional(),
      pauseLimitMs: pauseLimitMs.unwrap().optional(),
      /** The cell for the copy. Null: Skep chooses one. */
      cell: cellIdSchema.nullable().optional(),
      /** `true`: begin a refresh. */
      now: z.boolean().optional(),
    }),
    response: z.object({ job: z.string().optional(), volumes }),
  },
  /** Turns the standby copy off, and deletes it. */
  removeStandby: { ...paths.removeStandby, params: volumeParams, response: z.object({ volumes }) },
  /** Turns the standby copy on for all volumes of an LRP, also for those of instances that come later. */
  setLrpStandby: {
    ...paths.setLrpStandby,
    params: z.object({ guid: processGuidSchema }),
    response: z.object({ volumes }),
  },
  /** What a takeover would do now. It changes nothing. */
  getTakeover: { ...paths.getTakeover, params: volumeParams, response: takeoverSchema },
  /** Makes the standby copies count. `copies`: their ids, as the operator has seen them. */
  takeOverVolume: {
    ...paths.takeOverVolume,
    params: volumeParams,
    body: z.strictObject({
      /** Their ids, from `getTakeover`. */
      copies: z.array(z.string().max(64)).min(1).max(1_000),
    }),
    response: takeoverSchema,
  },
} as const;
