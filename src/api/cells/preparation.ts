/** Asks a cell to get what an instance will need, while the instance before it still runs. */

import { z } from 'zod';
import { sourceSchema } from '../../model/registry.ts';
import { pullPolicySchema } from '../../model/workload.ts';
import { imageMaxChars } from '../images/image-shapes.ts';
import { directoryGrantsSchema } from '../volumes/volume-protocol.ts';

export const prepareRequest = z.object({
  kind: z.literal('prepare'),
  images: z.array(
    z.object({
      image: z.string().max(imageMaxChars),
      pull: pullPolicySchema.optional(),
      /** For an image that no workload on the host uses yet, whose credentials it could not request. */
      sources: z.array(sourceSchema).readonly().optional(),
    }),
  ),
  /** `isMade`: the start makes it when it is missing. */
  hostPaths: z.array(z.object({ source: z.string(), readOnly: z.boolean(), isMade: z.boolean() })),
  grants: directoryGrantsSchema.optional(),
  /** The ids of the volumes of which the start will make a snapshot. An older cell ignores them. */
  snapshots: z.array(z.string()).optional(),
});
export type PrepareRequest = z.infer<typeof prepareRequest>;

/** `failure`: why the instance could not start there. A cell that cannot tell now refuses the question. */
export const preparedSchema = z.object({ failure: z.string().optional() });
export type Prepared = z.infer<typeof preparedSchema>;
