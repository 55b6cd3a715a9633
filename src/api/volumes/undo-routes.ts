/** Routes that change a volume's active data, by undoing an update or selecting a copy. */
import { z } from 'zod';
import { definitionNumberSchema } from '../../model/definition.ts';
import { cellIdSchema, processGuidSchema } from '../../model/ids.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import { paths } from '../paths.ts';
import { volumeParams } from './volume-routes.ts';

const undoPlanSchema = z.object({
  guid: processGuidSchema,
  /** The definition that should run now. */
  from: definitionNumberSchema,
  /** The version to roll back to. May equal `from`. */
  to: definitionNumberSchema,
  /** All of the service's volumes. Workloads that mount them stop briefly. */
  volumes: z.array(
    z.object({
      ...volumeParams.shape,
      /** Omitted if the volume's data is left unchanged. */
      snapshot: z
        .object({
          id: drawnIdSchema,
          /** Snapshot time in ms since 1970. Later writes are retained only in an old copy. */
          at: z.number(),
        })
        .optional(),
      /** Other services and tasks that use the volume. */
      others: z.array(z.string()),
    }),
  ),
  /** Warnings, such as data that will not be rolled back. */
  warnings: z.array(z.string()),
});
export type UndoPlan = z.infer<typeof undoPlanSchema>;

const setRowSchema = z.object({
  id: drawnIdSchema,
  cellId: cellIdSchema,
  /** The epoch in which it was written. */
  epoch: z.number().int(),
  /** `found`: the copy exists on a host but is missing from the cluster state. */
  kind: z.enum(['current', 'snapshot', 'aside', 'standby', 'found']),
  /** A human-readable description. */
  text: z.string(),
});
export type SetRow = z.infer<typeof setRowSchema>;

const params = z.object({ guid: processGuidSchema });

export const undoRoutes = {
  /**
   * Previews which writes a data rollback would undo. `to` defaults to the definition before the last update. Fails
   * with `ResourceNotFound` if a snapshot is missing.
   */
  planUndo: {
    ...paths.planUndo,
    params,
    query: z.strictObject({
      /** The version to roll back to. */
      to: z.coerce.number().int().min(1).optional(),
    }),
    response: undoPlanSchema,
  },
  /**
   * Rolls back a service and its volumes together, provided that `from`, `to` and `snapshots` still match the plan.
   * Each volume's `job` shows progress.
   */
  startUndo: {
    ...paths.startUndo,
    params,
    body: z.strictObject({
      /** The value returned with the plan. */
      from: definitionNumberSchema,
      /** The value returned with the plan. */
      to: definitionNumberSchema,
      /** The ids of the snapshots in the plan. */
      snapshots: z.array(drawnIdSchema).max(1_000),
    }),
    response: z.object({ job: z.string() }),
  },
  /** Lists all copies of a volume, even if it exists only on hosts, for example after a cluster state restore. */
  listVolumeSets: {
    ...paths.listVolumeSets,
    params: volumeParams,
    response: z.object({
      rows: z.array(setRowSchema),
      /** The services and tasks that use the volume. */
      users: z.array(z.string()),
      /** The volume's host, if it is offline. It may still be writing to the volume. */
      awayHome: cellIdSchema.optional(),
    }),
  },
  /**
   * Activates another copy, keeping the current one as an old copy. If the response has no `job`, the switch is
   * complete.
   */
  useVolumeSet: {
    ...paths.useVolumeSet,
    params: volumeParams,
    body: z.strictObject({
      /** The id of the copy, from `listVolumeSets`. */
      set: drawnIdSchema,
    }),
    response: z.object({ job: z.string().optional() }),
  },
} as const;
