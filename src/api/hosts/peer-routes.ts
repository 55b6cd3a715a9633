/** The peer information that a host needs for its firewall rules. */
import { z } from 'zod';
import { ipAddressSchema } from '../../model/ip.ts';
import { paths } from '../paths.ts';

export const peerSchema = z.object({
  name: z.string(),
  /** In a mesh, the endpoint's address. Omitted if the host is offline, or is a mesh host behind NAT. */
  address: ipAddressSchema.optional(),
});

const peerListSchema = z.object({
  rows: z.array(peerSchema),
  /** Time of the last cluster state restore, or 0 if there was none. */
  epoch: z.number(),
});
export type PeerList = Readonly<z.infer<typeof peerListSchema>>;

export const peerRoutes = {
  /** Lists all cluster hosts, including those that are down, for use in firewall rules. */
  listPeers: { ...paths.listPeers, response: peerListSchema },
} as const;
