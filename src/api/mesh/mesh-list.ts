/** What servers tell a host of the mesh. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { meshEndpointSchema, meshHostSchema } from '../../model/mesh.ts';

/** A server holds back an answer without news for so long. */
export const syncHoldMs = 10_000;

export const meshListSchema = z.object({
  /** The time of the last restore, after which revisions began again. 0: there was none. */
  epoch: z.number(),
  revision: z.number(),
  hosts: z.array(meshHostSchema),
  /** Each with the port of its API. */
  servers: z.array(z.object({ name: z.string(), port: z.number().int() })),
});
export type MeshList = z.infer<typeof meshListSchema>;

/** A server that is cut off must not bring back a revoked host. */
export const isOlderList = (list: MeshList, than: MeshList): boolean =>
  list.epoch < than.epoch || (list.epoch === than.epoch && list.revision < than.revision);

/** What the reports say about one host, as far as the host that asks needs it. */
export const peerViewSchema = z.object({
  name: cellIdSchema,
  /** `false`: its agent is silent, so it cannot change its paths. */
  isFresh: z.boolean(),
  /** Its direct path to you works. */
  reachesYou: z.boolean(),
  /** Its relay to you. */
  via: cellIdSchema.optional(),
  /** Hosts with an endpoint to which it has no direct path. */
  misses: z.array(cellIdSchema),
  /** Where a host with an endpoint sees its packets come from. */
  seenAt: meshEndpointSchema.optional(),
  /** Only when it is behind the same NAT as you. */
  local: z.array(meshEndpointSchema),
});
export type PeerView = z.infer<typeof peerViewSchema>;
