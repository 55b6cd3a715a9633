/** Volume requests from a server to a cell, each on its own stream. agent/streams/volume-requests.ts handles them. */

import { z } from 'zod';
import { drawnIdSchema } from '../../model/volume.ts';
import { composeAskSchema } from '../applications/compose-projects.ts';
import { foreignAskSchema } from '../applications/foreign-shapes.ts';
import { handoverAskSchema, probeAskSchema, standbyAskSchema } from '../failover/protocol.ts';
import { mirrorAskSchema } from '../mirror/protocol.ts';
import { filesAskSchema } from '../workloads/container-files.ts';
import { backupAskSchema } from './backup-asks.ts';
import { receiveAskSchema, sendAskSchema } from './copy-asks.ts';
import { checkAskSchema } from './copy-checks.ts';
import { compareAskSchema, indexAskSchema } from './copy-comparison.ts';
import { keptAskSchema } from './kept-data.ts';
import { pointsAskSchema } from './point-protocol.ts';

export const volumeAskSchema = z.discriminatedUnion('action', [
  z.object({ action: z.literal('backup'), backup: backupAskSchema }),
  z.object({ action: z.literal('foreign'), foreign: foreignAskSchema }),
  z.object({ action: z.literal('compose'), compose: composeAskSchema }),
  z.object({ action: z.literal('kept'), kept: keptAskSchema }),
  z.object({ action: z.literal('files'), files: filesAskSchema }),
  /** Responds with `{ owner }`: the owner of the `VOLUME` directory merged into the set at this path, if any. */
  z.object({
    action: z.literal('joined'),
    setId: drawnIdSchema,
    subpath: z.string().optional(),
    below: z.string(),
  }),
  /**
   * Responds with `{}` if the set is complete on disk. With `isIdle`, also requires that no container uses the volume.
   */
  z.object({
    action: z.literal('ready'),
    volumeId: drawnIdSchema,
    setId: drawnIdSchema,
    isIdle: z.boolean(),
  }),
  /** Reports whether `skep cp` is using a container that mounts one of the volumes. */
  z.object({ action: z.literal('copying'), volumeIds: z.array(drawnIdSchema) }),
  z.object({ action: z.literal('mirror'), mirror: mirrorAskSchema }),
  probeAskSchema,
  standbyAskSchema,
  handoverAskSchema,
  sendAskSchema,
  receiveAskSchema,
  checkAskSchema,
  indexAskSchema,
  compareAskSchema,
  pointsAskSchema,
]);
export type VolumeAsk = z.infer<typeof volumeAskSchema>;
