/** Mesh routes. Hosts call them through the tunnel, falling back to a server's external address. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { meshEndpointSchema, meshHostSchema, meshKeySchema } from '../../model/mesh.ts';
import { paths } from '../paths.ts';
import { meshListSchema, peerViewSchema } from './mesh-list.ts';
import { meshReportSchema } from './mesh-report.ts';

export const meshRoutes = {
  /** Lists the mesh hosts and their public keys. The list is empty if there is no mesh. */
  listMeshHosts: { ...paths.listMeshHosts, response: z.object({ rows: z.array(meshHostSchema) }) },
  /** Requests a new WireGuard key from a host. `needsNewKey` stays set until it is registered. */
  rekeyMeshHost: {
    ...paths.rekeyMeshHost,
    params: z.object({ name: cellIdSchema }),
    response: z.object({ revision: z.number() }),
  },
  /** Registers a host's public key and endpoint. */
  setMeshHost: {
    ...paths.setMeshHost,
    body: z.strictObject({
      /** The host's WireGuard public key. */
      publicKey: meshKeySchema,
      /** Its address in the mesh. */
      address: z.ipv4(),
      /** Address that other hosts connect to. Omitted for hosts behind NAT. */
      endpoint: meshEndpointSchema.optional(),
    }),
    response: meshListSchema,
  },
  /**
   * Reports a host's connectivity and long-polls for changes since the `known` version. Returns without `news` after
   * 10 s.
   */
  syncMesh: {
    ...paths.syncMesh,
    body: z.strictObject({
      /** The host's connectivity to its peers. */
      report: meshReportSchema,
      /** The `version` from the previous response. */
      known: z.string().max(64).optional(),
    }),
    response: z.object({
      version: z.string(),
      news: z.object({ list: meshListSchema, sights: z.array(peerViewSchema) }).optional(),
    }),
  },
} as const;
