/** The messages about restore points between servers and hosts. */
import { z } from 'zod';
import { hostPointSchema, pointVolumeSchema } from '../../model/restore-point.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import { fingerprintSchema } from '../../model/volume-fingerprint.ts';

export const pointVolumesMax = 10_000;

const pointPlanSchema = hostPointSchema.omit({ id: true, damage: true }).extend({
  volumes: z.array(
    pointVolumeSchema.extend({
      epoch: z.number().int(),
      /** The copy to read. */
      setId: drawnIdSchema,
      /** For a standby copy, the fingerprint from its sync. */
      fingerprint: fingerprintSchema.optional(),
    }),
  ),
  /** Present if the copies are in use, so the host has to pause their containers. */
  pauseLimitMs: z.number().optional(),
});
export type PointPlan = Readonly<z.infer<typeof pointPlanSchema>>;

/** Asks a quorum which points this host could make now. The host decides which of them are due. */
export const planPointsRequest = {
  /** The volumes that the host has points of. */
  params: z.object({ volumeIds: z.array(drawnIdSchema).max(pointVolumesMax) }),
  result: z.object({
    plans: z.array(pointPlanSchema),
    /** Those of `volumeIds` that have been removed. */
    removed: z.array(drawnIdSchema),
  }),
};

/** Responds with the host's points that hold any of these volumes. */
export const pointsAskSchema = z.object({ action: z.literal('points'), volumeIds: z.array(drawnIdSchema) });
