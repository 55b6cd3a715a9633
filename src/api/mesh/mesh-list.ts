/** The mesh state that servers send to hosts. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { meshEndpointSchema, meshHostSchema } from '../../model/mesh.ts';

/** How long a server holds a long poll open when nothing has changed. */
export const syncHoldMs = 10_000;

export const meshListSchema = z.object({
  /** Time of the last restore, which resets revisions, or 0 if there was none. */
  epoch: z.number(),
  revision: z.number(),
  hosts: z.array(meshHostSchema),
  /** The servers and their API ports. */
  servers: z.array(z.object({ name: z.string(), port: z.number().int() })),
});
export type MeshList = z.infer<typeof meshListSchema>;

/** Detects an outdated list, so that a partitioned server cannot bring back a revoked host. */
export const isOlderList = (list: MeshList, than: MeshList): boolean =>
  list.epoch < than.epoch || (list.epoch === than.epoch && list.revision < than.revision);

/** A peer's reported state, limited to what the requesting host needs. */
export const peerViewSchema = z.object({
  name: cellIdSchema,
  /** False if its agent has stopped reporting, so it cannot change its paths. */
  isFresh: z.boolean(),
  /** Whether the peer has a working direct path to the requesting host. */
  reachesYou: z.boolean(),
  /** The relay through which the peer reaches the requesting host. */
  via: cellIdSchema.optional(),
  /** Hosts with an endpoint that the peer cannot reach directly. */
  misses: z.array(cellIdSchema),
  /** Its source address, as seen by a host with an endpoint. */
  seenAt: meshEndpointSchema.optional(),
  /** Its local endpoints, if it is behind the same NAT as you. */
  local: z.array(meshEndpointSchema),
});
export type PeerView = z.infer<typeof peerViewSchema>;
