/** Finds LRPs whose containers were created for an outdated host network configuration. Only a restart fixes them. */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import type { Container } from './container.ts';

interface Instance {
  readonly container: Container;
  readonly lrp: DesiredLrp;
}

/** A presence record holds at most 32 problems in total. */
const listedMax = 12;

/** @param address the host's current address */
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
