/** Request and response schemas for the server routes, and upgrade messages. */
import { z } from 'zod';
import { brainSettingsSchema } from '../../model/cell-spec.ts';
import { quorumSchema } from '../../model/quorum.ts';

// An upgrade uses a stream between `skep upgrade` and a host's agent. The client sends one JSON command, followed by
// the release file for `install` and `check`. The agent responds with one report. The host's install.sh verifies the
// release with its own key.

export const upgradeActionSchema = z.enum(['install', 'check', 'rollback', 'last']);
export type UpgradeAction = z.infer<typeof upgradeActionSchema>;

/** The size limit for a release file, well above any real release. Larger files are rejected before upload. */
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
  /** Rolls back to the previous release. */
  z.strictObject({ action: z.literal('rollback') }),
  /** Returns the result of the last upgrade. The client requests it after the agent restarts. */
  z.strictObject({ action: z.literal('last') }),
]);
export type UpgradeOrder = z.infer<typeof upgradeOrderSchema>;

/**
 * The result of install.sh: its exit status (0: done, 4 and 5: refused, 10 and above: rolled back) and last output
 * lines.
 */
export const upgradeReportSchema = z.object({ code: z.number().int(), lines: z.array(z.string()) });
export type UpgradeReport = z.infer<typeof upgradeReportSchema>;

const names = z.array(z.string());
export const newerRecordsSchema = z.object({
  lrps: names,
  volumes: names,
  /** The keys of records of any other kind. */
  others: names,
});
export type NewerRecords = z.infer<typeof newerRecordsSchema>;

const { change, next, last, formerServers } = quorumSchema.shape;
const { autoServers, wantedServers, serverReplaceAfterMs } = brainSettingsSchema.shape;

const serverRowSchema = z.object({
  server: z.string(),
  role: z.enum(['voter', 'learner']),
  /** True if its etcd is reachable from the responding server. */
  isReachable: z.boolean(),
  /** True if it responds but is cut off from the other servers, so it does not count towards quorum. */
  isBehind: z.boolean().optional(),
  /** Healthy servers whose etcd peer port it cannot connect to. Absent if there are none. */
  unreachablePeers: z.array(z.string()).optional(),
  /** `true` if its connections to the other servers could not be checked, because its agent is too old or did not respond. */
  arePeersUnchecked: z.boolean().optional(),
  isLeader: z.boolean(),
  /** True if its etcd still needs a restart to pick up a certificate revocation. */
  isRestartDue: z.boolean().optional(),
  /** When it stopped responding, as seen by the leader. */
  silentSince: z.number().optional(),
  raftTerm: z.number().optional(),
  dbSizeBytes: z.number().optional(),
  /** Number of Raft log entries behind the most up-to-date member. */
  lag: z.number().optional(),
  /** When it became a server. Omitted until it has announced itself. */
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
  /** Why it is not promoted automatically. */
  reason: z.string().optional(),
});

/** The current, next and last server membership changes. */
export const quorumViewSchema = z.object({
  /** When each server was removed that has not deleted its CA keys yet. */
  formerServers,
  change: change.optional(),
  next: next.optional(),
  last: last.optional(),
});
export type QuorumView = z.infer<typeof quorumViewSchema>;

export const serversSchema = z.object({
  /** The responding server. */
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

/** The size of a server's etcd database before and after defragmentation. */
export const defragmentedSchema = z.object({
  server: z.string(),
  beforeBytes: z.number(),
  afterBytes: z.number(),
});
export type Defragmented = z.infer<typeof defragmentedSchema>;
