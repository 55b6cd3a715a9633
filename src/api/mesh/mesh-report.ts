/** The connectivity report that each mesh host sends to every server. Servers keep it in memory. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { meshEndpointSchema } from '../../model/mesh.ts';

export const meshHostsMax = 1_000;

/** Hosts report at least every 10 s. An older report means that the agent is down or cannot reach a server. */
export const reportFreshMs = 25_000;

export const peerReportSchema = z.object({
  peer: cellIdSchema,
  /** Whether the peer's kernel responds at its address over the current path. */
  answers: z.boolean(),
  /** The relay host. Omitted for a direct path. */
  via: cellIdSchema.optional(),
  /** Whether the direct path works, in use or not. */
  direct: z.boolean(),
  /** Measured over the current path. Omitted if there was no response. */
  roundTripMs: z.number().min(0).optional(),
  /** Time since the last direct handshake with the peer. Omitted if there has been none since the interface came up. */
  handshakeAgeMs: z.number().min(0).optional(),
  /**
   * WireGuard's current endpoint for this peer. While `direct` is true, it is also the source of the peer's packets.
   */
  endpoint: meshEndpointSchema.optional(),
  /** The largest packet that passes through the tunnel, in bytes, if measured. */
  largestPacket: z.number().int().min(0).optional(),
});
export type PeerReport = z.infer<typeof peerReportSchema>;

export const meshReportSchema = z.object({
  /** Omitted if the interface is down. */
  driver: z.enum(['kernel', 'wireguard-go']).optional(),
  /** Why the host cannot set up its interface, or cannot register its key or its endpoint. */
  trouble: z.string().max(1_000).optional(),
  /** Local endpoints at which peers behind the same NAT may reach this host. */
  local: z.array(meshEndpointSchema).max(4),
  /** A new peer is omitted for a few seconds, until its first probe succeeds or fails. */
  peers: z.array(peerReportSchema).max(meshHostsMax),
});
export type MeshReport = z.infer<typeof meshReportSchema>;

/** The latest report that this server received from a host. */
export interface HeardReport {
  readonly report: MeshReport;
  readonly ageMs: number;
}
