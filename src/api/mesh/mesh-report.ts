/** What each host of the mesh tells every server about its paths to the others. Servers keep it in memory. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { meshEndpointSchema } from '../../model/mesh.ts';

export const meshHostsMax = 1_000;

/** A host reports at least every 10 s. After this time its agent is down, or reaches no server. */
export const reportFreshMs = 25_000;

export const peerReportSchema = z.object({
  peer: cellIdSchema,
  /** Whether the peer's kernel answers at its address, on the path that is in use. */
  answers: z.boolean(),
  /** The host that relays. Absent: the path is direct. */
  via: cellIdSchema.optional(),
  /** Whether the direct path works, in use or not. */
  direct: z.boolean(),
  /** On the path that is in use. Absent: no answer. */
  roundTripMs: z.number().min(0).optional(),
  /** Since the last handshake with the peer itself. Absent: none since the interface came up. */
  handshakeAgeMs: z.number().min(0).optional(),
  /** Where WireGuard sends for this peer now. While `direct` is true, the peer's packets come from there. */
  endpoint: meshEndpointSchema.optional(),
  /** The largest packet that arrives through the tunnel, in bytes. Absent: not measured. */
  largestPacket: z.number().int().min(0).optional(),
});
export type PeerReport = z.infer<typeof peerReportSchema>;

export const meshReportSchema = z.object({
  /** Absent: the interface is not up. */
  driver: z.enum(['kernel', 'wireguard-go']).optional(),
  /** Why the host cannot set up its interface, or cannot register its key or its endpoint. */
  trouble: z.string().max(1_000).optional(),
  /** Where hosts behind the same NAT may reach it. */
  local: z.array(meshEndpointSchema).max(4),
  /** A new peer is missing for a few seconds, until it has answered or has failed to. */
  peers: z.array(peerReportSchema).max(meshHostsMax),
});
export type MeshReport = z.infer<typeof meshReportSchema>;

/** The last report of a host, as one server has it. */
export interface HeardReport {
  readonly report: MeshReport;
  readonly ageMs: number;
}
