/**
 * Chooses the path to a peer. WireGuard drops packets whose source address belongs to a different peer, so both ends
 * must choose the same path. They apply the same rules to the same inputs, without a leader.
 */
import type { PeerView } from '../../../api/mesh/mesh-list.ts';
import type { CellId } from '../../../model/ids.ts';

export type Health = 'works' | 'broken' | 'unknown';

/** Probe results for one address. */
export interface Probed {
  readonly health: Health;
  /** Consecutive failures. */
  readonly failures: number;
  readonly roundTripMs?: number | undefined;
}

export const unprobed: Probed = { health: 'unknown', failures: 0 };

const failuresMax = 3;

/** @param roundTripMs undefined if the probe got no response */
export function afterProbe(before: Probed, roundTripMs: number | undefined): Probed {
  if (roundTripMs !== undefined) return { health: 'works', failures: 0, roundTripMs };
  const failures = before.failures + 1;
  return failures < failuresMax ? { ...before, failures } : { health: 'broken', failures };
}

export interface PathFacts {
  /** The relay that is in use. */
  readonly via: CellId | undefined;
  /** The health of the current path. */
  readonly used: Health;
  readonly direct: Health;
  /** The other hosts that have an endpoint, in list order, with the health of the direct path to each. */
  readonly relays: ReadonlyMap<CellId, Health>;
  /** The peer's view, as reported by the servers. Undefined if no server responds. */
  readonly sight: PeerView | undefined;
}

/** Returns the relay to use, or undefined for the direct path. */
export function chooseRelay({ via, used, direct, relays, sight }: PathFacts): CellId | undefined {
  const isRelayGone = via !== undefined && (relays.get(via) ?? 'broken') === 'broken';
  // Leave a working relay only if the peer will also switch to the direct path.
  if (via !== undefined && direct === 'works' && sight?.isFresh && sight.reachesYou) return undefined;
  if (used !== 'broken' && !isRelayGone) return via;
  // A peer whose agent is down keeps its current relay, so use that one.
  if (sight?.isFresh === false && sight.via !== undefined && relays.get(sight.via) === 'works')
    return sight.via;
  if (direct !== 'broken') return undefined;
  return [...relays].find(([name, health]) => health === 'works' && !sight?.misses.includes(name))?.[0];
}

export interface EndpointFacts {
  readonly direct: Health;
  /** WireGuard's current endpoint, which it updates automatically from incoming packets. */
  readonly current: string | undefined;
  /** From the peer's record. */
  readonly given: string | undefined;
  readonly sight: PeerView | undefined;
  /** A time-based counter for rotating through the candidates. */
  readonly turn: number;
}

/**
 * Chooses a peer's endpoint. Two hosts behind NAT can connect if each sends to the other's publicly observed address.
 */
export function chooseEndpoint({ direct, current, given, sight, turn }: EndpointFacts): string | undefined {
  if (direct !== 'broken' && current !== undefined) return current;
  const all = [...new Set([given ?? [], sight?.local ?? [], sight?.seenAt ?? []].flat())];
  return all[direct === 'broken' ? turn % all.length : 0] ?? current;
}
