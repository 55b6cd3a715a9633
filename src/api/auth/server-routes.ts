/** Routes for managing servers. */

import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { quorumChangeSchema } from '../../model/quorum.ts';
import { previousFormat } from '../../model/release.ts';
import { paths } from '../paths.ts';
import { autoServersSchema, defragmentedSchema, newerRecordsSchema, serversSchema } from './server-shapes.ts';

export const serverRoutes = {
  /**
   * Lists the servers, fault tolerance and planned membership changes. Fails with `InvalidRequest` when using an
   * external etcd.
   */
  listServers: { ...paths.listServers, response: serversSchema },
  /**
   * Starts promoting a host to a server. Poll `GET /v1/servers` for progress. Fails with `ResourceConflict` during
   * another membership change.
   */
  addServer: {
    ...paths.addServer,
    params: z.object({ server: cellIdSchema }),
    response: z.object({ revision: z.number(), change: quorumChangeSchema }),
  },
  /** Demotes a server to a regular host. Fails with `InsufficientResources` if too few servers would remain. */
  removeServer: {
    ...paths.removeServer,
    params: z.object({ server: z.string().min(1).max(300) }),
    body: z.strictObject({
      /** Proceeds even if fault tolerance is reduced. Secrets are lost if only this server has their key. */
      force: z.boolean().default(false),
    }),
    response: z.object({ revision: z.number(), change: quorumChangeSchema }),
  },
  /** Defragments a server's etcd database. The request waits for completion, which can take minutes. */
  defragServer: {
    ...paths.defragServer,
    params: z.object({ server: z.string().min(1).max(300) }),
    response: defragmentedSchema,
  },
  /** Sets how many servers to maintain automatically, and when to replace an unresponsive one. */
  setAutoServers: {
    ...paths.setAutoServers,
    body: autoServersSchema,
    response: z.object({ revision: z.number(), auto: serversSchema.shape.auto }),
  },
  /** Lists the records that the previous release cannot read. */
  listNewerRecords: {
    ...paths.listNewerRecords,
    query: z.object({
      /** The newest format that the previous release reads. */
      format: z.coerce.number().int().min(previousFormat).max(previousFormat).default(previousFormat),
    }),
    response: newerRecordsSchema,
  },
  /** Adds a new server to etcd. The request is safe to repeat. */
  joinServer: {
    ...paths.joinServer,
    body: z.strictObject({
      /** The server's host name. */
      server: z.string().min(1),
      /** The server's etcd peer URL. */
      peerUrl: z.string().url(),
    }),
    /** The value for etcd's `--initial-cluster` on the new server. */
    response: z.object({ clusterId: z.string(), initialCluster: z.string() }),
  },
  /** Makes a new server a voting member. Fails with `Unavailable` until it has caught up. */
  promoteServer: {
    ...paths.promoteServer,
    params: z.object({ server: z.string() }),
    response: z.object({}),
  },
  /** Lists the servers whose etcd peer port is unreachable from this one. */
  probePeers: {
    ...paths.probePeers,
    query: z.object({
      /** Comma-separated names of the servers to check. */
      peers: z.string().max(2_000).default(''),
    }),
    response: z.object({ unreachable: z.array(z.string()) }),
  },
} as const;
