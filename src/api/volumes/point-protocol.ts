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

/** The volumes that a host has points of. */
export const pointsHeldSchema = z.object({ volumeIds: z.array(drawnIdSchema).max(pointVolumesMax) });

export const pointPlansSchema = z.object({
  /** The points that the host could make now. It decides which of them are due. */
  plans: z.array(pointPlanSchema),
  /** Those of its points' volumes that have been removed. */
  removed: z.array(drawnIdSchema),
});
export type PointPlans = Readonly<z.infer<typeof pointPlansSchema>>;

/** Responds with the host's points that hold any of these volumes. */
export const pointsAskSchema = z.object({ action: z.literal('points'), volumeIds: z.array(drawnIdSchema) });
