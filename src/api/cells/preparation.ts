/** Asks a cell to prepare what an instance needs while its predecessor is still running. */

import { z } from 'zod';
import { containerNetworkShape } from '../../model/container-network.ts';
import { domainNameSchema } from '../../model/ids.ts';
import { sourceSchema } from '../../model/registry.ts';
import { pullPolicySchema } from '../../model/workload.ts';
import { imageMaxChars } from '../images/image-shapes.ts';
import { directoryGrantsSchema } from '../volumes/volume-protocol.ts';

const { networks, innerNetworks } = containerNetworkShape;

/** The settings that determine a container's network on its host. */
const networkChoiceSchema = z.object({ domain: domainNameSchema, networks, innerNetworks });
export type NetworkChoice = z.infer<typeof networkChoiceSchema>;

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
  /** `isMade`: the path is created on start if it is missing. */
  hostPaths: z.array(z.object({ source: z.string(), readOnly: z.boolean(), isMade: z.boolean() })),
  grants: directoryGrantsSchema.optional(),
  /** IDs of the volumes that the start will snapshot. */
  snapshots: z.array(z.string()).optional(),
  /** The network to create, if the host does not have it yet. */
  network: networkChoiceSchema.optional(),
});
export type PrepareRequest = z.infer<typeof prepareRequest>;

/**
 * `failure` is why the instance could not start there. If the cell cannot determine that now, the request fails
 * instead.
 */
export const preparedSchema = z.object({ failure: z.string().optional() });
export type Prepared = z.infer<typeof preparedSchema>;
