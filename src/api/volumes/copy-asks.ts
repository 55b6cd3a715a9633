/** Server requests to the sender and receiver of a volume copy. See base/copy-wire.ts for the rest of the protocol. */
import { z } from 'zod';
import { domainNameSchema } from '../../model/ids.ts';
import { drawnIdSchema, volumeNameSchema } from '../../model/volume.ts';
import { pathSampleSchema } from '../../model/volume-fingerprint.ts';
import { imageMaxChars } from '../images/image-shapes.ts';

export const sendAskSchema = z.object({
  action: z.literal('send'),
  volumes: z.array(z.object({ id: drawnIdSchema, data: drawnIdSchema, epoch: z.number() })).min(1),
  /** Allows the cell to clone changed files during the pause and send them afterwards. */
  maySnapshot: z.boolean(),
  /** Allows the cell to skip the pause if no volume has changed since its last sync. */
  maySkipPause: z.boolean().optional(),
  /** Always true. A 0.5.0 host refuses some copies otherwise. */
  isHomeChecked: z.boolean().optional(),
});
export type SendAsk = z.infer<typeof sendAskSchema>;

export const receiveAskSchema = z.object({
  action: z.literal('receive'),
  sets: z
    .array(
      z.object({
        /** Unique per attempt, so that a former leader cannot write to a completed set. */
        id: drawnIdSchema,
        volumeId: drawnIdSchema,
        domain: domainNameSchema,
        name: volumeNameSchema,
        epoch: z.number(),
        bytes: z.number(),
        /** Reusable data sets. The first that exists becomes the new set. */
        spares: z.array(drawnIdSchema),
        /** If no spare exists, the new set starts as a copy of this set, which is left unchanged. */
        seed: drawnIdSchema.optional(),
        /** From the fingerprint of the previous standby copy, which may be on another host. */
        sample: pathSampleSchema.optional(),
      }),
    )
    .min(1),
  /** The cell gets these images first, because their containers will start here. */
  images: z.array(z.string().max(imageMaxChars)),
  /**
   * Set for a standby sync. No service is waiting for the comparison, so the cell reads its files only once, at the
   * end.
   */
  isStandby: z.boolean().optional(),
  /** A local address on which the cell may listen for the sender. */
  listenAt: z.string().optional(),
});
export type ReceiveAsk = z.infer<typeof receiveAskSchema>;
