/**
 * The leader's view of server membership: unresponsive members, and the current, next and last changes. Stored in one
 * record, `brain/quorum`, so a new leader can resume from it.
 */
import { z } from 'zod';
import type { Millis } from './ids.ts';

export const quorumChangeSchema = z.object({
  kind: z.enum(['add', 'remove']),
  server: z.string().min(1),
  at: z.number(),
  /** Who requested the change, or `automatic`. */
  by: z.string(),
  reason: z.string(),
});
/** A server that is being added or removed. At most one at a time. */
export type QuorumChange = Readonly<z.infer<typeof quorumChangeSchema>>;

export const automatic = 'automatic';

export const quorumSchema = z.object({
  v: z.literal(1),
  /** When each unresponsive member stopped responding to the leader. */
  silentSince: z.record(z.string(), z.number()).default({}),
  change: quorumChangeSchema.optional(),
  /**
   * The leader's next automatic action. Without `at`, it is waiting for the condition in `text`, even during a change.
   */
  next: z.object({ text: z.string(), at: z.number().optional() }).optional(),
  last: quorumChangeSchema
    .extend({ endedAt: z.number(), isDone: z.boolean(), outcome: z.string() })
    .optional(),
  /** Hosts excluded from automatic promotion, and why. Without `until`, they must be added manually. */
  passedOver: z.record(z.string(), z.object({ until: z.number().optional(), why: z.string() })).default({}),
  /** When a quorum removed each server that has yet to delete its cluster state. */
  formerServers: z.record(z.string(), z.number()).optional(),
  /** Servers expected to rejoin after a restore. They are not replaced before `until`. */
  awaited: z.object({ servers: z.array(z.string()), until: z.number() }).optional(),
});
export type Quorum = Readonly<z.infer<typeof quorumSchema>>;
export const emptyQuorum: Quorum = quorumSchema.parse({ v: 1 });

/** Time allowed for a removed server to delete its cluster state. It usually takes a few seconds. */
export const oldStateDeletionMs = 60_000;

/** Time allowed for the other servers to rejoin after a restore. */
export const serversRejoinMs = 60 * 60_000;

/** Builds the initial record for a store restored onto one of its servers at `now`. */
export function quorumAwaiting(servers: readonly string[], now: Millis): Quorum {
  if (servers.length === 0) return emptyQuorum;
  return { ...emptyQuorum, awaited: { servers: [...servers], until: now + serversRejoinMs } };
}

/** The quorum size for `voters` servers. */
export const majorityOf = (voters: number): number => Math.floor(voters / 2) + 1;

/** How many of `voters` servers can fail without losing quorum. */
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
  /** The number of remaining voters. */
  readonly left: number;
  readonly reachable: number;
  readonly needed: number;
  /** Whether a quorum of the remaining voters is reachable. */
  readonly isSafe: boolean;
}

/** Computes the effect of removing a voter on the quorum. */
export function withoutVoter(voters: readonly Voter[], server: string): RemovalCount {
  const rest = voters.filter((voter) => voter.server !== server);
  const reachable = rest.filter(({ isReachable }) => isReachable).length;
  const needed = majorityOf(rest.length);
  return { left: rest.length, reachable, needed, isSafe: rest.length > 0 && reachable >= needed };
}

/** Mesh connectivity, as needed to choose servers. */
export interface MeshLinks {
  hasEndpoint(host: string): boolean;
  /** Round-trip time. Undefined if the path is relayed, broken or unknown, or its MTU is too small. */
  directMs(a: string, b: string): number | undefined;
}
