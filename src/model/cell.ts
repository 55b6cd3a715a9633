/**
 * A cell's presence: its self-reported state, which expires if the cell stops responding. Also defines the domain,
 * leader and server records.
 */

import { z } from 'zod';
import { hostMountsSchema } from './host-mounts.ts';
import { hostProblemSchema } from './host-problem.ts';
import { type CellId, cellIdSchema } from './ids.ts';
import { keptSummarySchema } from './image-data.ts';
import { recipientSchema } from './keyring.ts';
import { lastStartSchema, lastStartsMax } from './last-start.ts';
import { runSchema, runsMax } from './one-shot-run.ts';
import { addressReportSchema, publicAddressesMax } from './public-address.ts';
import { volumeDiskSchema, volumeNotesMax } from './volume-disk.ts';
import { failoverPresenceSchema } from './volume-failover.ts';

export const instanceFilesMax = 1_000;

export const resourcesSchema = z.object({
  memoryMb: z.number().int().nonnegative(),
  diskMb: z.number().int().nonnegative(),
  containers: z.number().int().nonnegative(),
});

export const defaultZone = 'default';

const names = z.array(z.string()).readonly().optional();

export const stepsMax = 64;

export const cellPresenceSchema = z.object({
  v: z.literal(1),
  cellId: cellIdSchema,
  /** Random ID generated each time the agent starts. */
  bootId: z.string().min(1),
  /** Changes each time the host boots. */
  hostBoot: z.string().max(64).optional(),
  zone: z.string().min(1).max(128).default(defaultZone),
  /** Resources available to workloads: the host's total minus its reserve. */
  capacity: resourcesSchema,
  /** Present while the host is in a Docker Swarm. `capacity` excludes the memory of Swarm's containers. */
  swarm: z.object({ memoryMb: z.number().int().min(0) }).optional(),
  /** Memory overhead per container on top of its limit, in MiB. Default: 0. */
  overheadMemoryMb: z.number().int().min(0).optional(),
  /** Set by the host's operator: `rack: r7`. */
  labels: z.record(z.string(), z.string()).default({}),
  /** Placement tags that a workload must all request to be scheduled here. */
  requiredTags: z.array(z.string()).default([]),
  /** Additional placement tags that workloads can request. */
  optionalTags: z.array(z.string()).default([]),
  volumeDrivers: z.array(z.string()).default([]),
  /** OCI runtimes of the engine. */
  runtimes: z.array(z.string()).default([]),
  /**
   * Present if the agent and engine are rootless, in which case the host only runs tasks. `unlimited` lists the limits
   * it cannot enforce: `memory`, `cpu` or `pids`.
   */
  rootless: z.object({ unlimited: z.array(z.string()).max(16) }).optional(),
  /** With Docker's `userns-remap`, the host UID and GID of a container's root user, such as `300000:300000`. */
  remappedTo: z.string().max(32).optional(),
  /** Extra privileges that the host allows. */
  allowed: z
    .object({
      allowPrivileged: z.boolean(),
      allowCapabilities: names,
      allowSysctls: names,
      allowUlimits: names,
      allowOptions: names,
      allowDockerRights: z.boolean().optional(),
    })
    .optional(),
  /** Host directories that containers can bind mount. */
  hostMounts: hostMountsSchema.optional(),
  /** Omitted if the host does not store volumes. */
  volumeDisk: volumeDiskSchema.optional(),
  /** Data that containers left in an image `VOLUME` on this host, if any. */
  keptData: keptSummarySchema.optional(),
  /** Instances that are stopped here, or have substantial data outside their mounts. Not sent to clients. */
  instanceFiles: z.array(z.string()).max(instanceFilesMax).optional(),
  /** Latest runs of one-shot instances. Not sent to clients. */
  runs: z.array(runSchema).max(runsMax).optional(),
  /** The latest start of each service with mounts. Not sent to clients. */
  lastStarts: z.array(lastStartSchema).max(lastStartsMax).optional(),
  /** GPUs (`gpu`) and named devices, if any. `problem` explains why expected devices are unavailable. */
  devices: z
    .array(z.object({ name: z.string(), count: z.number().int().min(0), problem: z.string().optional() }))
    .optional(),
  os: z.string(),
  arch: z.string(),
  /** Address of the host ports. */
  address: z.string(),
  /** The host's address for clients outside the mesh. Only set in a mesh. */
  outerAddress: z.string().max(64).optional(),
  version: z.string(),
  /** If `ok` is false, the container engine is not responding and nothing new is scheduled here. */
  engine: z.object({ ok: z.boolean(), name: z.string(), reason: z.string().optional() }),
  /** When the agent first found the container engine unresponsive. */
  engineDownAt: z.number().optional(),
  /** Whether this host can be a server, why not (`reason`), and whether it is one. */
  serving: z
    .object({
      can: z.boolean(),
      is: z.boolean(),
      reason: z.string().optional(),
      /** A path with cluster state from an earlier time as a server. */
      oldState: z.string().optional(),
    })
    .optional(),
  /** Whether the host's settings let users open a shell on it. */
  hostShell: z.boolean().optional(),
  /** Whether containers with their own network are prevented from spoofing addresses, even with `NET_RAW`. */
  bindsAddresses: z.boolean().optional(),
  failover: failoverPresenceSchema.optional(),
  /** Current host problems, if any. */
  troubles: z.array(hostProblemSchema).max(32).optional(),
  /** The public addresses that it holds or could hold. */
  addresses: z.array(addressReportSchema).max(publicAddressesMax).readonly().optional(),
  /** Images that are taking more than a few seconds to pull. Instances waiting for them are not considered overdue. */
  slowImages: z.array(z.string()).optional(),
  /** Pulls in progress. `progress` is human-readable, such as `3 of 7 layers, 45 of 210 MB`. */
  pulls: z
    .array(z.object({ image: z.string(), progress: z.string().max(200) }))
    .max(32)
    .optional(),
  /** Containers that Skep does not manage, and that can write to a volume copy that a service is using. */
  outsideWriters: z
    .array(z.object({ set: z.string(), container: z.string() }))
    .max(volumeNotesMax)
    .optional(),
  /** Adopted copies that could not be renamed out of their Docker volumes. */
  exposedVolumes: z
    .array(z.object({ set: z.string(), reason: z.string() }))
    .max(volumeNotesMax)
    .optional(),
  /** The running Compose containers that applications were migrated from. */
  runningOriginals: z
    .array(
      z.object({
        project: z.string(),
        service: z.string(),
        container: z.string(),
        /** Whether it has opened data that the application is using. */
        isOnLiveData: z.boolean(),
        isFrozen: z.boolean(),
      }),
    )
    .max(volumeNotesMax)
    .optional(),
  /** What its tasks and starting instances are running or waiting for. Tasks are identified by their attempt. */
  steps: z
    .array(z.object({ instanceGuid: z.string(), step: z.string().max(200) }))
    .max(stepsMax)
    .optional(),
  /** These three list the host's features, along with the words that 0.5.0 expects from its peers. */
  knows: z.array(z.string()).optional(),
  alsoKnows: z.array(z.string()).optional(),
  capabilities: z.record(z.string(), z.boolean()).optional(),
  registeredAt: z.number(),
  /** Always 3. Only 0.5.0 reads it. */
  writtenIn: z.number().int().optional(),
  /** The formats that the server that wrote this record supports. It drops the fields of later ones. */
  writerFormats: z.record(z.string(), z.boolean()).optional(),
  /** The lease attached to this record. It is the only lease that the host can renew. */
  leaseId: z.string().optional(),
});
export type CellPresence = Readonly<z.infer<typeof cellPresenceSchema>>;

/** Returns a cell's pull progress for an image, or undefined if it is not pulling it. */
export function pullOn(
  cells: ReadonlyMap<CellId, { readonly value: CellPresence }>,
  cellId: CellId | undefined,
  image: string,
): string | undefined {
  return cellId && cells.get(cellId)?.value.pulls?.find((pull) => pull.image === image)?.progress;
}

/** Returns the current step of an instance or task attempt, such as `set-up step 2 (run pip)`. */
export function stepOn(
  cells: ReadonlyMap<CellId, { readonly value: CellPresence }>,
  cellId: CellId | undefined,
  instanceGuid: string | undefined,
): string | undefined {
  return cellId && cells.get(cellId)?.value.steps?.find((entry) => entry.instanceGuid === instanceGuid)?.step;
}

/**
 * Marks a domain as fresh: an external system is keeping its LRPs up to date. While this record exists, Skep may remove
 * instances that no LRP requires.
 */
export const domainSchema = z.object({
  v: z.literal(1),
  name: z.string(),
  /** Seconds until the record expires, or 0 for no expiry. */
  ttlSeconds: z.number().int().min(0),
  updatedAt: z.number(),
});
export type Domain = Readonly<z.infer<typeof domainSchema>>;

/** The current leader. This record's revision is the fencing token that every brain write checks. */
export const leaderSchema = z.object({
  v: z.literal(1),
  /** The server's name, which is also its host name. */
  server: z.string(),
  raftTerm: z.number().int(),
  since: z.number(),
});
export type Leader = Readonly<z.infer<typeof leaderSchema>>;

/** A server's API address. Each server writes its own record, so that cells can connect to all of them. */
export const serverSchema = z.object({
  v: z.literal(1),
  server: z.string(),
  /** The API address, as `host:port`. */
  apiAddress: z.string(),
  /** Raft member ID, in etcd's format. */
  memberId: z.string(),
  version: z.string(),
  startedAt: z.number(),
  /** The words that 0.5.0 expects from its peers. */
  knows: z.array(z.string()).optional(),
  /** Used by other servers to wrap secret encryption keys for this server. */
  recipient: recipientSchema.optional(),
  /** Revoked store certificates that no longer require a restart of this server's etcd. */
  settledSerials: z.array(z.string()).optional(),
});
export type ServerRecord = Readonly<z.infer<typeof serverSchema>>;

/** Strips fields that only servers need. A definition's hash could be used to guess a password in it. */
export const withoutNotes = ({
  runs: _runs,
  lastStarts: _starts,
  instanceFiles: _files,
  ...presence
}: CellPresence): CellPresence => presence;
