/** Where people outside reach the new hosts, for the advice at the end of a restore. */
import { isPublicIpv4 } from '../../../../model/ip.ts';
import { type Heirs, heirOf } from '../../../../model/recovery.ts';
import type { HostPlan } from '../../core/plan.ts';
import type { Outcome } from './prose.ts';

/** A host behind 1:1 NAT does not have its outer address. */
const addressesOf = (hosts: readonly HostPlan[]): string[] =>
  hosts.flatMap(
    ({ outer, address = '', facts }) =>
      outer ?? [address, ...facts.addresses].find(isPublicIpv4) ?? facts.addresses[0] ?? [],
  );

/** @param oldEdge the old hosts that took clients. Without an heir of those, the servers do */
export function addressesFor(
  hosts: readonly HostPlan[],
  oldEdge: readonly string[],
  heirs: Heirs,
): Pick<Outcome, 'servers' | 'edge'> {
  const servers = addressesOf(hosts.filter(({ role }) => role === 'both'));
  const edge = addressesOf(hosts.filter(({ name }) => oldEdge.some((old) => heirOf(heirs, old) === name)));
  return { servers, edge: edge.length > 0 ? edge : servers };
}
