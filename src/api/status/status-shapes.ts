/** Response schemas for `skep status`. */

import { z } from 'zod';
import { serverSchema } from '../../model/cell.ts';
import { quorumViewSchema } from '../auth/server-shapes.ts';
import { strayViewSchema } from '../cells/cell-shapes.ts';
import { outageSchema } from '../failover/outage.ts';
import { survivesSchema } from './plan-shapes.ts';
import { waysSchema } from './way-shape.ts';

const levelSchema = z.enum(['ok', 'warn', 'bad']);

/** A problem, identified by its code and subject for as long as it lasts. */
const problemSchema = z.object({
  /** A code from problem-codes.ts. Later releases may add more. */
  code: z.string(),
  /** The affected resource, such as `web`, `host-b` or `host-b:/var/lib/skep`. Empty for the whole cluster. */
  subject: z.string(),
  severity: z.enum(['error', 'warning']),
  /** Start time in ms since 1970, if known. */
  since: z.number().optional(),
  /** A short summary for the headline, such as `web is down`. */
  short: z.string(),
  text: z.string(),
  /** A suggested fix. */
  hint: z.string(),
  /** The suggested fixes as structured data, safest first. Omitted if there is only the hint. */
  ways: waysSchema.optional(),
  /** The root causes of this problem. */
  causedBy: z.array(z.object({ code: z.string(), subject: z.string() })).optional(),
  /** For a host that is down: the progress of its applications' failovers. */
  outage: outageSchema.optional(),
  /** Set on a summary entry to the number of problems omitted from the list. */
  count: z.number().int().optional(),
});
export type Problem = Readonly<z.infer<typeof problemSchema>>;

/** The headline of the terminal UI and `skep status`. */
export const headlineSchema = z.object({
  level: levelSchema,
  /** Most severe first. Always has at least one item, such as `all 15 services running`. */
  items: z
    .array(
      z.object({
        level: levelSchema,
        /** `3 services down`, `host-e lost`. */
        text: z.string(),
        /** Start time in ms since 1970. Clients append the duration: `host-e lost 2m`. */
        since: z.number().optional(),
        /** The list with more details. */
        list: z.string().optional(),
      }),
    )
    .readonly(),
  /** The worst state in each list, for the tab indicators. */
  lists: z.object({ lrps: levelSchema, cells: levelSchema, tasks: levelSchema }),
});
export type Headline = z.infer<typeof headlineSchema>;

/** An operation that runs on the server, so it continues if the client disconnects. */
export const runningChangeSchema = z.object({
  /** `restart`, `update`, `rollback`, `drain`, `rebalance`. There may be more in later releases. */
  kind: z.string(),
  /** The service or host being changed. Empty for the whole cluster. */
  name: z.string(),
  done: z.number().int(),
  of: z.number().int(),
  by: z.string(),
  /** Start time in ms since 1970. */
  at: z.number(),
  /** Why the operation is stalled, if it is. */
  problem: z.string().optional(),
  /** The service's `rollout.phase` for a restart or update. Omitted for other operations. */
  phase: z.string().optional(),
});
export type RunningChange = z.infer<typeof runningChangeSchema>;

export const statusSchema = z.object({
  clusterId: z.string(),
  /** The responding server. */
  server: z.string(),
  version: z.string(),
  /** This server's current time, in Unix milliseconds. */
  now: z.number(),
  revision: z.number(),
  /** Why this response may be stale. Empty if it is current. */
  stale: z.string(),
  leader: z.object({ server: z.string(), since: z.number(), raftTerm: z.number() }).optional(),
  servers: z.array(
    serverSchema.extend({
      /** In a mesh, the server's external API address. Omitted if it is behind NAT. */
      outerAddress: z.string().optional(),
      health: z.enum(['leader', 'follower', 'learner', 'unknown']),
      /**
       * True if its etcd responds but is cut off from the others, so it does not count towards quorum. `health` is then
       * `unknown`.
       */
      isBehind: z.boolean().optional(),
      /** Healthy servers whose etcd peer port it cannot connect to. Absent if there are none. */
      unreachablePeers: z.array(z.string()).optional(),
      /** `true` if its connections to the other servers could not be checked, because its agent is too old or did not respond. */
      arePeersUnchecked: z.boolean().optional(),
      /** Why its agent is not responding. Omitted if it responds or was not checked. */
      agentProblem: z.string().optional(),
    }),
  ),
  cells: z.object({
    present: z.number().int(),
    engineDown: z.number().int(),
    /** Offline hosts, excluding drained and forgotten ones. */
    lost: z.number().int().optional(),
  }),
  lrps: z.object({
    desired: z.number().int(),
    instancesDesired: z.number().int(),
    /** Instances that exited successfully, which `instancesDesired` excludes. Omitted if there are none. */
    completed: z.number().int().optional(),
    instancesRunning: z.number().int(),
    unplaced: z.number().int(),
    crashed: z.number().int(),
    suspect: z.number().int(),
  }),
  tasks: z.object({ pending: z.number().int(), running: z.number().int(), completed: z.number().int() }),
  /** Number of applications. Omitted if there are none. */
  applications: z.number().int().optional(),
  /** Records that cannot be read, and why. */
  corrupt: z.array(z.object({ key: z.string(), reason: z.string() })),
  /** The rebalance in progress, if there is one. */
  rebalance: z
    .object({ by: z.string(), at: z.number(), asked: z.number().int(), left: z.number().int() })
    .optional(),
  /** Server membership changes managed by the leader. Omitted for an external etcd. */
  quorum: quorumViewSchema.optional(),
  /** The failures that the cluster would survive. Omitted for a few seconds after the server starts. */
  survives: survivesSchema.optional(),
  /** The verdicts of the first few applications that use failover, the unprotected ones first. */
  failover: z.array(z.string()).readonly().optional(),
  /** A description of what would be lost if all hosts failed now. Omitted if the cluster runs nothing. */
  totalLoss: z.string().optional(),
  /** The status headline. */
  verdict: headlineSchema,
  /** Operations in progress, oldest first. */
  changes: z.array(runningChangeSchema).optional(),
  /** Current problems as text, most urgent first. */
  problems: z.array(z.string()),
  /** The structured list behind `verdict` and `problems`. */
  problemList: z.array(problemSchema),
  /** The lines of `problems` that are neither a cause nor an effect of another problem. */
  singleProblems: z.array(z.string()).optional(),
  /** Informational notes that need no action. */
  notes: z.array(z.string()).optional(),
  /** Running containers that are missing from the restored state, if any. */
  strays: z.array(strayViewSchema).optional(),
});
export type Status = z.infer<typeof statusSchema>;
