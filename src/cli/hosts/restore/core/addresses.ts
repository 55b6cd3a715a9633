/** Finds the new hosts' external addresses for the next steps printed after a restore. */
import { isPublicIpv4 } from '../../../../model/ip.ts';
import { type Heirs, heirOf } from '../../../../model/recovery.ts';
import type { HostPlan } from '../../core/plan.ts';
import type { Outcome } from './prose.ts';

/** Behind 1:1 NAT, the external address is not on any of the host's interfaces. */
const addressesOf = (hosts: readonly HostPlan[]): string[] =>
  hosts.flatMap(
    ({ outer, address = '', facts }) =>
      outer ?? [address, ...facts.addresses].find(isPublicIpv4) ?? facts.addresses[0] ?? [],
  );

/** @param oldEdge the old edge hosts. If none has a replacement, the servers take client traffic. */
export function addressesFor(
  hosts: readonly HostPlan[],
  oldEdge: readonly string[],
  heirs: Heirs,
): Pick<Outcome, 'servers' | 'edge'> {
  const servers = addressesOf(hosts.filter(({ role }) => role === 'both'));
  const edge = addressesOf(hosts.filter(({ name }) => oldEdge.some((old) => heirOf(heirs, old) === name)));
  return { servers, edge: edge.length > 0 ? edge : servers };
}
