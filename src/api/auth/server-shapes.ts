/** Input and output of the routes about servers, and the messages of an upgrade. */
import { z } from 'zod';
import { brainSettingsSchema } from '../../model/cell-spec.ts';
import { quorumSchema } from '../../model/quorum.ts';

// An upgrade goes over a stream between `skep upgrade` and the agent of a host. The client sends one order as JSON, and
// for `install` and `check` the bytes of the release file. The agent answers with one report. The install.sh on the
// host verifies the release with the key that it has.

export const upgradeActionSchema = z.enum(['install', 'check', 'rollback', 'last']);
export type UpgradeAction = z.infer<typeof upgradeActionSchema>;

/** Larger than any release. A larger file is refused before it is sent. */
const releaseMaxBytes = 1024 ** 3;

const file = {
  bytes: z.number().int().min(1).max(releaseMaxBytes),
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
};

export const upgradeOrderSchema = z.discriminatedUnion('action', [
  /** Installs the release and restarts the agent. If that fails, the host rolls back to the old release. */
  z.strictObject({ action: z.literal('install'), ...file }),
  /** Checks whether the release could be installed. Changes nothing. */
  z.strictObject({ action: z.literal('check'), ...file }),
  /** Rolls back to the release before. */
  z.strictObject({ action: z.literal('rollback') }),
  /** How the last upgrade ended. The client asks this after the agent has restarted. */
  z.strictObject({ action: z.literal('last') }),
]);
export type UpgradeOrder = z.infer<typeof upgradeOrderSchema>;

/** The end of install.sh: its exit status (0: done, 4 and 5: refused, 10 and above: rolled back) and its last lines. */
export const upgradeReportSchema = z.object({ code: z.number().int(), lines: z.array(z.string()) });
export type UpgradeReport = z.infer<typeof upgradeReportSchema>;

const names = z.array(z.string());
export const newerRecordsSchema = z.object({
  routes: names,
  lrps: names,
  tasks: names,
  volumes: names,
  settings: names,
  https: names,
  /** The channels of alerts. */
  alerts: names,
  sinks: names,
  schedules: names.default([]),
  /** The applications that follow a repository. */
  follows: names.default([]),
  /** The keys of records of any other kind. */
  others: names.default([]),
});
export type NewerRecords = z.infer<typeof newerRecordsSchema>;

const { change, next, last } = quorumSchema.shape;
const { autoServers, wantedServers, serverReplaceAfterMs } = brainSettingsSchema.shape;

const serverRowSchema = z.object({
  server: z.string(),
  role: z.enum(['voter', 'learner']),
  /** `true`: its etcd answers the server that was asked. */
  isReachable: z.boolean(),
  /** `true`: it answers, but is cut off from the others, so its vote does not count. */
  isBehind: z.boolean().optional(),
  /** Healthy servers whose etcd peer port it cannot connect to. Absent if there are none. */
  unreachablePeers: z.array(z.string()).optional(),
  /** `true` if its connections to the other servers could not be checked, because its agent is too old or did not respond. */
  arePeersUnchecked: z.boolean().optional(),
  isLeader: z.boolean(),
  /** `true`: its etcd has yet to restart, to learn of a revoked certificate. */
  isRestartDue: z.boolean().optional(),
  /** Since when it is silent, as the leader sees it. */
  silentSince: z.number().optional(),
  raftTerm: z.number().optional(),
  dbSizeBytes: z.number().optional(),
  /** How many entries of the Raft log it is behind the furthest member. */
  lag: z.number().optional(),
  /** Since when it is a server. Absent until it has announced itself. */
  since: z.number().optional(),
  apiAddress: z.string().optional(),
  version: z.string().optional(),
  /** The version of its running etcd. */
  etcdVersion: z.string().optional(),
});
export type ServerRow = z.infer<typeof serverRowSchema>;

/** A host that is not a server. */
const standbySchema = z.object({
  host: z.string(),
  canServe: z.boolean(),
  /** Why it does not become one by itself. */
  reason: z.string().optional(),
});

/** The current change of the servers, the next one and the last one. */
export const quorumViewSchema = z.object({
  change: change.optional(),
  next: next.optional(),
  last: last.optional(),
});
export type QuorumView = z.infer<typeof quorumViewSchema>;

export const serversSchema = z.object({
  /** The server that answered. */
  server: z.string(),
  now: z.number(),
  rows: z.array(serverRowSchema),
  /** How many more servers can fail without losing quorum. Servers with unchecked connections are not counted. */
  survives: z.number().int(),
  auto: z.object({
    isOn: z.boolean(),
    wanted: wantedServers.unwrap(),
    replaceAfterMs: z.number(),
  }),
  quorum: quorumViewSchema,
  standby: z.array(standbySchema),
});
export type Servers = z.infer<typeof serversSchema>;

/** Omitted fields are unchanged. */
export const autoServersSchema = z.strictObject({
  isOn: autoServers.unwrap().optional(),
  wanted: wantedServers.unwrap().optional(),
  replaceAfterMs: serverReplaceAfterMs.unwrap().optional(),
});

/** The size of a server's store before and after. */
export const defragmentedSchema = z.object({
  server: z.string(),
  beforeBytes: z.number(),
  afterBytes: z.number(),
});
export type Defragmented = z.infer<typeof defragmentedSchema>;
