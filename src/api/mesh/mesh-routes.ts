/** The routes of the mesh. Hosts call them through the tunnel, and at a server's outer address when that fails. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { meshEndpointSchema, meshHostSchema, meshKeySchema } from '../../model/mesh.ts';
import { paths } from '../paths.ts';
import { meshListSchema, peerViewSchema } from './mesh-list.ts';
import { meshReportSchema } from './mesh-report.ts';

export const meshRoutes = {
  /** The hosts of the mesh, with their public keys. Empty: the cluster has no mesh. */
  listMeshHosts: { ...paths.listMeshHosts, response: z.object({ rows: z.array(meshHostSchema) }) },
  /** Asks a host to make a new key. `needsNewKey` stays in its record until it has. */
  rekeyMeshHost: {
    ...paths.rekeyMeshHost,
    params: z.object({ name: cellIdSchema }),
    response: z.object({ revision: z.number() }),
  },
  /** A host registers its public key and its endpoint. */
  setMeshHost: {
    ...paths.setMeshHost,
    body: z.strictObject({
      /** Its key for WireGuard. */
      publicKey: meshKeySchema,
      /** Its address in the mesh. */
      address: z.ipv4(),
      /** Where other hosts reach it. Absent: it is behind NAT. */
      endpoint: meshEndpointSchema.optional(),
    }),
    response: meshListSchema,
  },
  /**
   * A host reports its paths, and learns about the others. The answer comes when it would differ from the version
   * `known`, or after 10 s without `news`.
   */
  syncMesh: {
    ...paths.syncMesh,
    body: z.strictObject({
      /** What it sees of its peers. */
      report: meshReportSchema,
      /** The `version` of the last answer. */
      known: z.string().max(64).optional(),
    }),
    response: z.object({
      version: z.string(),
      news: z.object({ list: meshListSchema, sights: z.array(peerViewSchema) }).optional(),
    }),
  },
} as const;
