/**
 * What a cell says about itself. This record is its presence: it ends when the cell is silent. Also here: domains, the
 * leader, and where each server answers.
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

export const resourcesSchema = z.object({
  memoryMb: z.number().int().nonnegative(),
  diskMb: z.number().int().nonnegative(),
  containers: z.number().int().nonnegative(),
});

export const defaultZone = 'default';

/** A cell that `knows` this runs each instance by its own definition, with the exact image and the entrypoint. */
export const newFields = 'definitions';

/** A cell that `knows` this gives services their names and addresses on its host. */
export const serviceAddresses = 'services';

const names = z.array(z.string()).readonly().optional();

export const stepsMax = 64;

export const cellPresenceSchema = z.object({
  v: z.literal(1),
  cellId: cellIdSchema,
  /** Drawn at random each time the agent starts. */
  bootId: z.string().min(1),
  /** It changes each time the host boots. Absent: its agent is older. */
  hostBoot: z.string().max(64).optional(),
  zone: z.string().min(1).max(128).default(defaultZone),
  /** What workloads may use: all that the host has, less its reserve. */
  capacity: resourcesSchema,
  /** Present while the host is in a Docker Swarm. `capacity` is without the memory of Swarm's containers. */
  swarm: z.object({ memoryMb: z.number().int().min(0) }).optional(),
  /** MiB of memory that each container needs on top of its own limit. Absent: none. */
  overheadMemoryMb: z.number().int().min(0).optional(),
  /** Set by the host's operator: `rack: r7`. */
  labels: z.record(z.string(), z.string()).default({}),
  /** Placement tags. Only work that asks for all of these comes here. */
  requiredTags: z.array(z.string()).default([]),
  /** More placement tags. Work may ask for them. */
  optionalTags: z.array(z.string()).default([]),
  volumeDrivers: z.array(z.string()).default([]),
  /** OCI runtimes of the engine. */
  runtimes: z.array(z.string()).default([]),
  /** Present when its agent and its engine are not root. Then it runs only tasks. `unlimited`: the limits that it cannot enforce, of `memory`, `cpu` and `pids`. */
  rootless: z.object({ unlimited: z.array(z.string()).max(16) }).optional(),
  /** With Docker's `userns-remap`: the ids that root of a container has on the host, such as `300000:300000`. */
  remappedTo: z.string().max(32).optional(),
  /** Its settings for rights beyond the default. Absent: its agent is older. */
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
  /** Which directories of its host containers may mount. Absent: its agent is older. */
  hostMounts: hostMountsSchema.optional(),
  /** Absent: it keeps no volumes. */
  volumeDisk: volumeDiskSchema.optional(),
  /** The data that containers have left there in a `VOLUME` of their image. Absent: none. */
  keptData: keptSummarySchema.optional(),
  /** Its last runs of one-shot instances. Clients do not get them. */
  runs: z.array(runSchema).max(runsMax).optional(),
  /** How its LRPs with mounts have started last. Clients do not get them. */
  lastStarts: z.array(lastStartSchema).max(lastStartsMax).optional(),
  /** GPUs (`gpu`) and named devices. `problem`: why some that should be there do not count. Absent: none. */
  devices: z
    .array(z.object({ name: z.string(), count: z.number().int().min(0), problem: z.string().optional() }))
    .optional(),
  os: z.string(),
  arch: z.string(),
  /** Address of the host ports. */
  address: z.string(),
  /** Only in a mesh: where people outside it reach the ports of this host. */
  outerAddress: z.string().max(64).optional(),
  version: z.string(),
  /** `ok: false`: the container engine does not answer, so nothing new is placed here. */
  engine: z.object({ ok: z.boolean(), name: z.string(), reason: z.string().optional() }),
  /** Whether this host can be a server, why not (`reason`), and whether it is one. Absent: its agent is older. */
  serving: z.object({ can: z.boolean(), is: z.boolean(), reason: z.string().optional() }).optional(),
  /** `true`: the settings of this host let users open a shell on it. */
  hostShell: z.boolean().optional(),
  /** `true`: a container with a network of its own cannot forge addresses there, even with `NET_RAW`. */
  bindsAddresses: z.boolean().optional(),
  failover: failoverPresenceSchema.optional(),
  /** What the host lacks now. Absent: nothing, or its agent is older. */
  troubles: z.array(hostProblemSchema).max(32).optional(),
  /** The public addresses that it holds or could hold. */
  addresses: z.array(addressReportSchema).max(publicAddressesMax).readonly().optional(),
  /** Images that take more than some seconds to pull here. Instances that wait for one do not count as late. */
  slowImages: z.array(z.string()).optional(),
  /** The pulls in progress. `progress` is for people, such as `3 of 7 layers, 45 of 210 MB`. */
  pulls: z
    .array(z.object({ image: z.string(), progress: z.string().max(200) }))
    .max(32)
    .optional(),
  /** Containers that Skep does not manage, and that can write to a volume copy that a service is using. */
  outsideWriters: z
    .array(z.object({ set: z.string(), container: z.string() }))
    .max(volumeNotesMax)
    .optional(),
  /** What its tasks and starting instances are running or waiting for. Tasks are identified by their attempt. */
  steps: z
    .array(z.object({ instanceGuid: z.string(), step: z.string().max(200) }))
    .max(stepsMax)
    .optional(),
  /** What its release knows and the first one did not. Absent: its release is older. */
  knows: z.array(z.string()).optional(),
  /** What its release knows and 0.1.0 did not. */
  alsoKnows: z.array(z.string()).optional(),
  /** What its release knows and 0.2.0 did not. */
  capabilities: z.record(z.string(), z.boolean()).optional(),
  registeredAt: z.number(),
  /** 3: the server that wrote this record knew that format. An older server has dropped fields. */
  writtenIn: z.number().int().optional(),
  /** The same for each later format. */
  writerFormats: z.record(z.string(), z.boolean()).optional(),
  /** The lease that this record lives under. The cell may extend no other. */
  leaseId: z.string().optional(),
});
export type CellPresence = Readonly<z.infer<typeof cellPresenceSchema>>;

/** How far a cell is with an image. Undefined: it does not pull it. */
export function pullOn(
  cells: ReadonlyMap<CellId, { readonly value: CellPresence }>,
  cellId: CellId | undefined,
  image: string,
): string | undefined {
  return cellId && cells.get(cellId)?.value.pulls?.find((pull) => pull.image === image)?.progress;
}

/** The step that runs in an instance or in the attempt of a task, such as `set-up step 2 (run pip)`. */
export function stepOn(
  cells: ReadonlyMap<CellId, { readonly value: CellPresence }>,
  cellId: CellId | undefined,
  instanceGuid: string | undefined,
): string | undefined {
  return cellId && cells.get(cellId)?.value.steps?.find((entry) => entry.instanceGuid === instanceGuid)?.step;
}

/**
 * Another system keeps the LRPs of a domain up to date. While this record exists, they are: then Skep may remove
 * instances that no LRP asks for.
 */
export const domainSchema = z.object({
  v: z.literal(1),
  name: z.string(),
  /** 0: it never expires. Otherwise the record ends after so many seconds. */
  ttlSeconds: z.number().int().min(0),
  updatedAt: z.number(),
});
export type Domain = Readonly<z.infer<typeof domainSchema>>;

/** Who leads. The revision of this record is the fence: every write of the brain compares it. */
export const leaderSchema = z.object({
  v: z.literal(1),
  /** The server's name, which is its cell id too. */
  server: z.string(),
  raftTerm: z.number().int(),
  since: z.number(),
});
export type Leader = Readonly<z.infer<typeof leaderSchema>>;

/** Where the API of one server answers. The server writes it, so that cells can connect to all of them. */
export const serverSchema = z.object({
  v: z.literal(1),
  server: z.string(),
  /** `host:port`. */
  apiAddress: z.string(),
  /** The raft member, as etcd spells it. */
  memberId: z.string(),
  version: z.string(),
  startedAt: z.number(),
  /** Kinds of records that its release knows and the first one did not. Absent: its release is older. */
  knows: z.array(z.string()).optional(),
  /** Other servers wrap the keys of the secrets for it. */
  recipient: recipientSchema.optional(),
  /** The revoked certificates of the store for which its etcd needs no further restart. */
  settledSerials: z.array(z.string()).optional(),
});
export type ServerRecord = Readonly<z.infer<typeof serverSchema>>;

/** Only servers need these notes. With the hash of a definition, somebody could guess a password in it. */
export const withoutNotes = ({ runs: _runs, lastStarts: _starts, ...presence }: CellPresence): CellPresence =>
  presence;
