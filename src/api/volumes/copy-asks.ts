/** What a server asks of the two cells between which volumes are copied. base/copy-wire.ts says how they continue. */
import { z } from 'zod';
import { domainNameSchema } from '../../model/ids.ts';
import { drawnIdSchema, volumeNameSchema } from '../../model/volume.ts';
import { pathSampleSchema } from '../../model/volume-fingerprint.ts';
import { imageMaxChars } from '../images/image-shapes.ts';

export const sendAskSchema = z.object({
  action: z.literal('send'),
  volumes: z.array(z.object({ id: drawnIdSchema, data: drawnIdSchema, epoch: z.number() })).min(1),
  /** `true`: the cell may clone the changed files in the pause, and send them after it. */
  maySnapshot: z.boolean(),
  /** `true`: the leader moves no joined directory to an older cell. An older leader does not check that. */
  isHomeChecked: z.boolean().optional(),
});
export type SendAsk = z.infer<typeof sendAskSchema>;

export const receiveAskSchema = z.object({
  action: z.literal('receive'),
  sets: z
    .array(
      z.object({
        /** A new id each time. So a server that no longer leads cannot write into a set that has become complete. */
        id: drawnIdSchema,
        volumeId: drawnIdSchema,
        domain: domainNameSchema,
        name: volumeNameSchema,
        epoch: z.number(),
        bytes: z.number(),
        /** The first of these that exists becomes the new set. */
        spares: z.array(drawnIdSchema),
        /** Otherwise the new set begins as a copy of this one, which stays as it is. */
        seed: drawnIdSchema.optional(),
        /** From the fingerprint of the previous standby copy, which may be on another host. */
        sample: pathSampleSchema.optional(),
      }),
    )
    .min(1),
  /** The cell gets these images first, because their containers will start here. */
  images: z.array(z.string().max(imageMaxChars)),
  /** `true`: no service waits for the comparison, so the cell reads its files only once, at the end. */
  isStandby: z.boolean().optional(),
  /** The cell may wait for the sender at this address of its own. An older cell ignores it. */
  listenAt: z.string().optional(),
});
export type ReceiveAsk = z.infer<typeof receiveAskSchema>;
