/** What a host needs to know of the others for its firewall. */
import { z } from 'zod';
import { ipAddressSchema } from '../../model/ip.ts';
import { paths } from '../paths.ts';

export const peerSchema = z.object({
  name: z.string(),
  /** With a mesh, that of its endpoint. Absent: it is away, or in a mesh it is behind NAT. */
  address: ipAddressSchema.optional(),
});

const peerListSchema = z.object({
  rows: z.array(peerSchema),
  /** When the store was restored last. 0: never. */
  epoch: z.number(),
});
export type PeerList = Readonly<z.infer<typeof peerListSchema>>;

export const peerRoutes = {
  /** Lists all cluster hosts, including those that are down, for use in firewall rules. */
  listPeers: { ...paths.listPeers, response: peerListSchema },
} as const;
