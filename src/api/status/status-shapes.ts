/** The answer behind `skep status`. */

import { z } from 'zod';
import { serverSchema } from '../../model/cell.ts';
import { quorumViewSchema } from '../auth/server-shapes.ts';
import { strayViewSchema } from '../cells/cell-shapes.ts';
import { outageSchema } from '../failover/outage.ts';
import { survivesSchema } from './plan-shapes.ts';
import { waysSchema } from './way-shape.ts';

const levelSchema = z.enum(['ok', 'warn', 'bad']);

/** One thing that is wrong. The code and the subject together name it for as long as it lasts. */
const problemSchema = z.object({
  /** One of problem-codes.ts. There may be more in later releases. */
  code: z.string(),
  /** `web`, `host-b`, `host-b:/var/lib/skep`. '' for the whole cluster. */
  subject: z.string(),
  severity: z.enum(['error', 'warning']),
  /** When it began, in ms since 1970. Absent: the records do not know. */
  since: z.number().optional(),
  /** For the first line: `web is down`. */
  short: z.string(),
  text: z.string(),
  /** A suggested fix. */
  hint: z.string(),
  /** The same as data, the safest way first. Absent: there is only the hint. */
  ways: waysSchema.optional(),
  /** The problems that explain this one, and have no cause themselves. */
  causedBy: z.array(z.object({ code: z.string(), subject: z.string() })).optional(),
  /** For a host that is down: the progress of its applications' failovers. */
  outage: outageSchema.optional(),
  /** Present when this entry stands for so many problems that the list has no room for. */
  count: z.number().int().optional(),
});
export type Problem = Readonly<z.infer<typeof problemSchema>>;

/** What an operator must know first: the first line of the terminal UI and of `skep status`. */
export const headlineSchema = z.object({
  level: levelSchema,
  /** The worst first. At least one: `all 15 services running`. */
  items: z
    .array(
      z.object({
        level: levelSchema,
        /** `3 services down`, `host-e lost`. */
        text: z.string(),
        /** Since when, in ms since 1970. Whoever shows it adds the time: `host-e lost 2m`. */
        since: z.number().optional(),
        /** The list that shows more. */
        list: z.string().optional(),
      }),
    )
    .readonly(),
  /** The worst state in each list, for the signs of the tabs. */
  lists: z.object({ lrps: levelSchema, cells: levelSchema, tasks: levelSchema }),
});
export type Headline = z.infer<typeof headlineSchema>;

/** A change that the server carries out: it continues when the terminal that asked for it is closed. */
export const runningChangeSchema = z.object({
  /** `restart`, `update`, `rollback`, `drain`, `rebalance`. There may be more in later releases. */
  kind: z.string(),
  /** What it changes: an LRP or a cell. '' for the whole cluster. */
  name: z.string(),
  done: z.number().int(),
  of: z.number().int(),
  by: z.string(),
  /** Since when, in ms since 1970. */
  at: z.number(),
  /** Why it makes no progress. Absent while it does. */
  problem: z.string().optional(),
  /** How far a restart or an update is, in the words of the LRP's `rollout.phase`. Absent for other changes. */
  phase: z.string().optional(),
});
export type RunningChange = z.infer<typeof runningChangeSchema>;

export const statusSchema = z.object({
  clusterId: z.string(),
  /** The server that answered. */
  server: z.string(),
  version: z.string(),
  /** By the clock of this server, in ms since 1970. */
  now: z.number(),
  revision: z.number(),
  /** Why this answer may be old. '' when it is current. */
  stale: z.string(),
  leader: z.object({ server: z.string(), since: z.number(), raftTerm: z.number() }).optional(),
  servers: z.array(
    serverSchema.extend({
      /** Only in a mesh: where its API answers from outside. Absent there: it is behind NAT. */
      outerAddress: z.string().optional(),
      health: z.enum(['leader', 'follower', 'learner', 'unknown']),
      /**
       * `true`: its etcd answers, but is cut off from the others, so its vote does not count. `health` is then
       * `unknown`.
       */
      isBehind: z.boolean().optional(),
      /** Healthy servers whose etcd peer port it cannot connect to. Absent if there are none. */
      unreachablePeers: z.array(z.string()).optional(),
      /** `true` if its connections to the other servers could not be checked, because its agent is too old or did not respond. */
      arePeersUnchecked: z.boolean().optional(),
      /** Why its agent does not answer. Absent when it answers, or nobody asked. */
      agentProblem: z.string().optional(),
    }),
  ),
  cells: z.object({
    present: z.number().int(),
    engineDown: z.number().int(),
    /** Cells that are away, without those that were drained or forgotten. Absent: the server is older. */
    lost: z.number().int().optional(),
  }),
  lrps: z.object({
    desired: z.number().int(),
    instancesDesired: z.number().int(),
    /** Instances that have ended well. They are not in `instancesDesired`. Absent: none. */
    completed: z.number().int().optional(),
    instancesRunning: z.number().int(),
    unplaced: z.number().int(),
    crashed: z.number().int(),
    suspect: z.number().int(),
  }),
  tasks: z.object({ pending: z.number().int(), running: z.number().int(), completed: z.number().int() }),
  /** How many applications there are. Absent: none, or the server is older. */
  applications: z.number().int().optional(),
  /** Records that cannot be read, and why. */
  corrupt: z.array(z.object({ key: z.string(), reason: z.string() })),
  /** The rebalance in progress, if there is one. */
  rebalance: z
    .object({ by: z.string(), at: z.number(), asked: z.number().int(), left: z.number().int() })
    .optional(),
  /** What the leader does about the servers. Absent with an etcd of your own. */
  quorum: quorumViewSchema.optional(),
  /** Which losses the cluster would survive. Absent for some seconds after the server started. */
  survives: survivesSchema.optional(),
  /** The verdicts of the first few applications that use failover, the unprotected ones first. */
  failover: z.array(z.string()).readonly().optional(),
  /** What a loss of all hosts would cost now, for people. Absent: the cluster runs nothing. */
  totalLoss: z.string().optional(),
  /** Absent: the server is older. */
  verdict: headlineSchema.optional(),
  /** Changes in progress now, the oldest first. Absent: the server is older. */
  changes: z.array(runningChangeSchema).optional(),
  /** What an operator should know now, the most urgent first. */
  problems: z.array(z.string()),
  /** The list from which `verdict` and `problems` are printed. Absent: the server is older. */
  problemList: z.array(problemSchema).optional(),
  /** The lines of `problems` that tell of neither a cause nor its effects. Absent: the server is older. */
  singleProblems: z.array(z.string()).optional(),
  /** What is good to know, but needs nobody. Absent: the server is older. */
  notes: z.array(z.string()).optional(),
  /** Running containers that the restored state does not know. Absent: there are none. */
  strays: z.array(strayViewSchema).optional(),
});
export type Status = z.infer<typeof statusSchema>;
