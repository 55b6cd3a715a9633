/** The paths between the hosts of the mesh, as operators see them. */
import { z } from 'zod';
import { paths } from '../paths.ts';

const meshPathSchema = z.object({
  /** The two hosts, sorted by name. */
  hosts: z.tuple([z.string(), z.string()]),
  /** The path's state. `unknown` means that neither host has reported on it recently. */
  state: z.enum(['direct', 'relayed', 'broken', 'unknown']),
  /** The relay host. */
  via: z.string().optional(),
  roundTripMs: z.number().optional(),
  /** Time since the two hosts' last handshake. Omitted if there was none. */
  handshakeAgeMs: z.number().optional(),
  /** The largest packet that gets through, in bytes, if measured. */
  largestPacket: z.number().int().optional(),
  /** The problem with the path, and a suggested fix. */
  fault: z.object({ text: z.string(), hint: z.string() }).optional(),
});
export type MeshPath = z.infer<typeof meshPathSchema>;

const meshHostViewSchema = z.object({
  name: z.string(),
  /** Its address in the mesh. */
  address: z.string(),
  /** Omitted for hosts behind NAT. */
  endpoint: z.string().optional(),
  /** `kernel` or `wireguard-go`. Omitted if the host has not reported recently or its interface is down. */
  driver: z.string().optional(),
});

export const pathRoutes = {
  /** Lists the mesh hosts and the path between each pair. Both lists are empty if there is no mesh. */
  listPaths: {
    ...paths.listPaths,
    response: z.object({ hosts: z.array(meshHostViewSchema), rows: z.array(meshPathSchema) }),
  },
} as const;
