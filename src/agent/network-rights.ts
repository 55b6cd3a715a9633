/** Derives a container's network permissions and DNS settings. */

import type { NetworkChoice } from '../api/cells/preparation.ts';
import type { DesiredLrp } from '../model/desired-lrp.ts';
import { innerGroup, networkZone } from '../model/service.ts';
import type { Task } from '../model/task.ts';
import type { NetworkOwner, Newcomer } from '../router/ports.ts';
import type { Container } from './core/container.ts';

export const isLrp = (work: DesiredLrp | Task): work is DesiredLrp => 'ports' in work;

type Rights = Pick<Newcomer, 'egress' | 'mayReach' | 'resolver' | 'isSealed'>;

const sealed: Rights = { egress: [], isSealed: true };

export function rightsOf(work: DesiredLrp | Task): Rights {
  const { networks, dns, dnsSearch, dnsOptions } = work;
  if (isLrp(work) && work.rehearsal !== undefined) {
    if (work.rehearsal.of !== work.guid) return { ...sealed, resolver: { dnsOptions } };
    // In a cluster-wide drill, the other applications are copies too, so they may be reached.
    const mayReach = [...(work.service?.mayReach ?? []), ...zonesOf(work)];
    return { ...sealed, mayReach, resolver: { networks, dnsOptions } };
  }
  const own: Rights = {
    ...((isLrp(work) || work.service) && { egress: work.service?.egress, mayReach: work.service?.mayReach }),
    ...((networks ?? dns ?? dnsSearch ?? dnsOptions) && {
      resolver: { networks, dns, dnsSearch, dnsOptions },
    }),
  };
  if ((work.networks ?? work.innerNetworks) === undefined) return own;
  const inner = (work.innerNetworks ?? []).map((name) => innerGroup(work.domain, name));
  return { ...own, mayReach: [...(own.mayReach ?? []), ...zonesOf(work), ...inner] };
}

const zonesOf = ({ networks = [] }: NetworkChoice): string[] => networks.map(({ name }) => networkZone(name));

/** Traffic within a bridge is not filtered, so only containers with identical networks share one. */
const compartmentOf = (work: NetworkChoice): string =>
  [work.domain, (work.innerNetworks ?? []).toSorted().join('+'), zonesOf(work).sort().join('+')].join('/');

export const networkOwnerOf = (work: NetworkChoice): NetworkOwner => ({
  application: work.domain,
  ...(work.innerNetworks && { compartment: compartmentOf(work) }),
});

/**
 * An unassigned container keeps its last permissions. If a restarted agent does not know its restrictions, all egress
 * is blocked.
 */
export function rightsLeft({ identity }: Container, last: Rights | undefined): Rights {
  if (identity.isCopy === true) return sealed;
  if (last !== undefined) return { egress: last.egress, mayReach: last.mayReach, resolver: last.resolver };
  return identity.isLimited === true ? { egress: [] } : {};
}
