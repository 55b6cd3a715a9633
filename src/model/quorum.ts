/**
 * What the leader notes about the servers: which are silent and since when, the change in progress, what comes next,
 * and how the last change ended. It is one record, `brain/quorum`, so a new leader continues where the last one
 * stopped.
 */
import { z } from 'zod';
import type { Millis } from './ids.ts';

export const quorumChangeSchema = z.object({
  kind: z.enum(['add', 'remove']),
  server: z.string().min(1),
  at: z.number(),
  /** `automatic`, or who asked for it. */
  by: z.string(),
  reason: z.string(),
});
/** A server that is being added or removed. At most one at a time. */
export type QuorumChange = Readonly<z.infer<typeof quorumChangeSchema>>;

export const automatic = 'automatic';

export const quorumSchema = z.object({
  v: z.literal(1),
  /** Members that do not answer the leader, and since when. */
  silentSince: z.record(z.string(), z.number()).default({}),
  change: quorumChangeSchema.optional(),
  /** What the leader does next by itself. Without `at` it waits for what `text` says, also during a change. */
  next: z.object({ text: z.string(), at: z.number().optional() }).optional(),
  last: quorumChangeSchema
    .extend({ endedAt: z.number(), isDone: z.boolean(), outcome: z.string() })
    .optional(),
  /** Hosts that the leader does not make servers by itself, and why. Without `until`, somebody must add them. */
  passedOver: z.record(z.string(), z.object({ until: z.number().optional(), why: z.string() })).default({}),
  /** Servers from before a restore, which should join again. Until then no other host takes their place. */
  awaited: z.object({ servers: z.array(z.string()), until: z.number() }).optional(),
});
export type Quorum = Readonly<z.infer<typeof quorumSchema>>;
export const emptyQuorum: Quorum = quorumSchema.parse({ v: 1 });

/** How long an operator has to let the other servers join again after a restore. */
export const serversRejoinMs = 60 * 60_000;

/** The record of a store that was restored at `now` on one of its servers. */
export function quorumAwaiting(servers: readonly string[], now: Millis): Quorum {
  if (servers.length === 0) return emptyQuorum;
  return { ...emptyQuorum, awaited: { servers: [...servers], until: now + serversRejoinMs } };
}

/** How many of `voters` servers make a majority. */
export const majorityOf = (voters: number): number => Math.floor(voters / 2) + 1;

/** How many of `voters` servers can fail while the rest is a majority. */
export const lossesSurvived = (voters: number): number => Math.max(0, voters - majorityOf(voters));

export interface LinkedServer {
  readonly server: string;
  readonly unreachablePeers?: readonly string[] | undefined;
  readonly arePeersUnchecked?: boolean | undefined;
}

/** The largest group of servers whose connections were all checked and work. Only these count towards fault tolerance. */
export const verifiedConnected = <T extends LinkedServer>(servers: readonly T[]): readonly T[] =>
  fullyConnected(servers.filter(({ arePeersUnchecked }) => arePeersUnchecked !== true));

/** Says why fault tolerance may be higher than reported. Undefined if every connection was checked. */
export function uncheckedText(servers: readonly LinkedServer[]): string | undefined {
  const names = servers.flatMap(({ server, arePeersUnchecked }) =>
    arePeersUnchecked === true ? server : [],
  );
  return names.length === 0 ? undefined : `could not check etcd connections from ${names.join(', ')}`;
}

/** The largest group of servers with no connection that is known to be broken. */
export function fullyConnected<T extends LinkedServer>(servers: readonly T[]): readonly T[] {
  for (const from of servers) {
    const to = servers.find(({ server }) => from.unreachablePeers?.includes(server));
    if (to === undefined) continue;

    const withoutTo = fullyConnected(servers.filter((server) => server !== to));
    const withoutFrom = fullyConnected(servers.filter((server) => server !== from));
    return withoutFrom.length > withoutTo.length ? withoutFrom : withoutTo;
  }
  return servers;
}

export interface Voter {
  readonly server: string;
  readonly isReachable: boolean;
}

export interface RemovalCount {
  /** How many voters are left. */
  readonly left: number;
  readonly reachable: number;
  readonly needed: number;
  /** A majority of those that are left answers. */
  readonly isSafe: boolean;
}

/** What happens to the majority when one voter is removed. */
export function withoutVoter(voters: readonly Voter[], server: string): RemovalCount {
  const rest = voters.filter((voter) => voter.server !== server);
  const reachable = rest.filter(({ isReachable }) => isReachable).length;
  const needed = majorityOf(rest.length);
  return { left: rest.length, reachable, needed, isSafe: rest.length > 0 && reachable >= needed };
}

/** What the choice of servers must know about a mesh. */
export interface MeshLinks {
  hasEndpoint(host: string): boolean;
  /** The round trip. Undefined: the path is relayed, broken, too narrow or not known. */
  directMs(a: string, b: string): number | undefined;
}
