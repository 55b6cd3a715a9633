/** The LRPs whose containers were made for a network that this host no longer has. Only a restart mends them. */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import type { Container } from './container.ts';

interface Instance {
  readonly container: Container;
  readonly lrp: DesiredLrp;
}

/** A presence has room for 32 troubles of all kinds. */
const listedMax = 12;

/** @param address that of the host now */
export function staleNetworks(instances: readonly Instance[], address: string): HostProblem[] {
  const listed = (code: string, isStale: (instance: Instance) => boolean) =>
    [...new Set(instances.filter(isStale).map(({ lrp }) => lrp.guid))]
      .sort()
      .map((reason) => ({ code, reason }));
  const hasNoPlace = ({ container, lrp }: Instance) =>
    lrp.service?.name !== undefined &&
    lrp.networkMode !== 'none' &&
    container.identity.application === undefined;
  return [
    ...listed('network.old-address', ({ container }) => (container.boundTo ?? address) !== address),
    ...listed('network.restart', hasNoPlace),
  ].slice(0, listedMax);
}
