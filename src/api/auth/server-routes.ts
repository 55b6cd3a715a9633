/** The routes about servers. */

import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { quorumChangeSchema } from '../../model/quorum.ts';
import { paths } from '../paths.ts';
import { autoServersSchema, defragmentedSchema, newerRecordsSchema, serversSchema } from './server-shapes.ts';

export const serverRoutes = {
  /**
   * The servers, how many of them can fail, and what the cluster will change. `InvalidRequest` with an etcd of your
   * own.
   */
  listServers: { ...paths.listServers, response: serversSchema },
  /**
   * Makes a cell a server too. This continues after the answer; `GET /v1/servers` shows how far it is. `ResourceConflict`
   * while another server changes.
   */
  addServer: {
    ...paths.addServer,
    params: z.object({ server: cellIdSchema }),
    response: z.object({ revision: z.number(), change: quorumChangeSchema }),
  },
  /** Removes a server. Its host stays a cell. `InsufficientResources` when too few servers would be left. */
  removeServer: {
    ...paths.removeServer,
    params: z.object({ server: z.string().min(1).max(300) }),
    body: z.strictObject({
      /** `true`: also if the cluster then survives fewer losses. If only this server has their key, the secrets are lost. */
      force: z.boolean().default(false),
    }),
    response: z.object({ revision: z.number(), change: quorumChangeSchema }),
  },
  /**
   * Gives free space in a server's store back to its disk. The answer comes when it is done, after seconds or minutes.
   */
  defragServer: {
    ...paths.defragServer,
    params: z.object({ server: z.string().min(1).max(300) }),
    response: defragmentedSchema,
  },
  /** How many servers the cluster keeps by itself, and when it replaces a silent one. */
  setAutoServers: {
    ...paths.setAutoServers,
    body: autoServersSchema,
    response: z.object({ revision: z.number(), auto: serversSchema.shape.auto }),
  },
  /** The names of what a release before 0.2.0 cannot read. */
  listNewerRecords: { ...paths.listNewerRecords, response: newerRecordsSchema },
  /** The names of what a release cannot read whose newest stored format is `format`. */
  listRecordsAfter: {
    ...paths.listRecordsAfter,
    query: z.object({
      /** The newest format that the release reads. */
      format: z.coerce.number().int().min(2).default(3),
    }),
    response: newerRecordsSchema,
  },
  /** A new server asks to join the store. It may ask again. */
  joinServer: {
    ...paths.joinServer,
    body: z.strictObject({
      /** Name of its host. */
      server: z.string().min(1),
      /** Where the other members of etcd reach it. */
      peerUrl: z.string().url(),
    }),
    /** The value for etcd's `--initial-cluster` on the new server. */
    response: z.object({ clusterId: z.string(), initialCluster: z.string() }),
  },
  /** Gives a new server its vote. `Unavailable` until it has caught up. */
  promoteServer: {
    ...paths.promoteServer,
    params: z.object({ server: z.string() }),
    response: z.object({}),
  },
  /** The servers whose etcd peer port this server cannot connect to. */
  probePeers: {
    ...paths.probePeers,
    query: z.object({
      /** Comma-separated names of the servers to check. */
      peers: z.string().max(2_000).default(''),
    }),
    response: z.object({ unreachable: z.array(z.string()) }),
  },
} as const;
