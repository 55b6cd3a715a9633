/**
 * Chooses the path to a peer. WireGuard drops a packet that comes from another peer than its source belongs to, so both
 * ends must choose alike. They do so by the same rules from the same facts, and need no leader for it.
 */
import type { PeerView } from '../../../api/mesh/mesh-list.ts';
import type { CellId } from '../../../model/ids.ts';

export type Health = 'works' | 'broken' | 'unknown';

/** The answers to the probes of one address. */
export interface Probed {
  readonly health: Health;
  /** In a row. */
  readonly failures: number;
  readonly roundTripMs?: number | undefined;
}

export const unprobed: Probed = { health: 'unknown', failures: 0 };

const failuresMax = 3;

/** @param roundTripMs undefined: no answer */
export function afterProbe(before: Probed, roundTripMs: number | undefined): Probed {
  if (roundTripMs !== undefined) return { health: 'works', failures: 0, roundTripMs };
  const failures = before.failures + 1;
  return failures < failuresMax ? { ...before, failures } : { health: 'broken', failures };
}

export interface PathFacts {
  /** The relay that is in use. */
  readonly via: CellId | undefined;
  /** Of the path that is in use. */
  readonly used: Health;
  readonly direct: Health;
  /** The other hosts with an endpoint, in the order of the list, each with the direct path from here. */
  readonly relays: ReadonlyMap<CellId, Health>;
  /** Undefined: no server answers. */
  readonly sight: PeerView | undefined;
}

/** The relay to use. Undefined: the direct path. */
export function chooseRelay({ via, used, direct, relays, sight }: PathFacts): CellId | undefined {
  const isRelayGone = via !== undefined && (relays.get(via) ?? 'broken') === 'broken';
  // A path that works is left only when the other end leaves it too.
  if (via !== undefined && direct === 'works' && sight?.isFresh && sight.reachesYou) return undefined;
  if (used !== 'broken' && !isRelayGone) return via;
  // Without its agent, the other end stays where it is.
  if (sight?.isFresh === false && sight.via !== undefined && relays.get(sight.via) === 'works')
    return sight.via;
  if (direct !== 'broken') return undefined;
  return [...relays].find(([name, health]) => health === 'works' && !sight?.misses.includes(name))?.[0];
}

export interface EndpointFacts {
  readonly direct: Health;
  /** Where WireGuard sends now. It follows the peer's packets by itself. */
  readonly current: string | undefined;
  /** From the peer's record. */
  readonly given: string | undefined;
  readonly sight: PeerView | undefined;
  /** Grows with time. */
  readonly turn: number;
}

/** Where to send for a peer. Two hosts behind NAT meet when each sends to where others see the other one. */
export function chooseEndpoint({ direct, current, given, sight, turn }: EndpointFacts): string | undefined {
  if (direct !== 'broken' && current !== undefined) return current;
  const all = [...new Set([given ?? [], sight?.local ?? [], sight?.seenAt ?? []].flat())];
  return all[direct === 'broken' ? turn % all.length : 0] ?? current;
}
