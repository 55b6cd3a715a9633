/** Validates an LRP's names and ports before anything is written. */

import { dnsLimits, isInDns } from '../../api/volumes/name-clashes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { hostHas } from '../../model/host-features.ts';
import { hasPorts, serviceNames } from '../../model/service.ts';
import { takenNames } from '../../store/core/networks.ts';
import { type ApiContext, currentState } from '../context.ts';
import { refuseRoutedPorts } from '../routes/ports.ts';
import { refuseListeners } from './listeners.ts';
import { type Reached, refuseReached } from './service-refusals.ts';

export const noAddresses =
  'service networking is not available on any host, so service names, exposed ports and published ports do not work. It requires Docker and an IPv4 address other than 127.0.0.1. For details, log in to a host and run: skep doctor';

/**
 * Throws if a name or port is not allowed. Only new ports are checked on the hosts.
 * @param before the current LRP
 */
export async function admitService(
  context: ApiContext,
  lrp: Reached,
  before: Reached | undefined,
  signal: AbortSignal,
): Promise<{ notes?: string[] }> {
  // Only a note: Diego clients use long names and reach those LRPs through host ports.
  const isNameless = hasPorts(lrp) && !serviceNames(lrp).some((name) => isInDns(name, lrp));
  const ofName = isNameless ? [`${lrp.guid} has no DNS name: ${dnsLimits}`] : [];
  if ((lrp.service ?? lrp.expose ?? lrp.networks) === undefined && lrp.fixedPorts.length === 0)
    return isNameless ? { notes: ofName } : {};
  const state = await currentState(context, signal);
  refuseReached(state, lrp);
  const known = (before?.service?.publish ?? []).map(({ hostPort, protocol }) => `${hostPort}/${protocol}`);
  const fresh = (lrp.service?.publish ?? []).filter(
    ({ hostPort, protocol }) => !known.includes(`${hostPort}/${protocol}`),
  );
  const cells = [...state.cells.values()].map(({ value }) => value);
  // Hosts without service addresses cannot report listeners or serve published ports.
  const routing = cells.filter((cell) => hostHas(cell, 'serviceNetworking'));
  const isReached = (lrp.service ?? lrp.expose ?? lrp.networks) !== undefined;
  if (isReached && cells.length > 0 && routing.length === 0) return { notes: [noAddresses] };
  const ids = routing.map(({ cellId }) => cellId);
  const notes = [
    ...ofName,
    ...takenNames(state, lrp),
    ...refuseRoutedPorts(state, lrp),
    ...(await refuseListeners(context, ids, fresh, signal, { isIpv4Only: true })),
    ...(await refuseSwarmPorts(context, lrp.fixedPorts, before, signal)),
  ];
  return notes.length === 0 ? {} : { notes };
}

/** An ordinary process occupies a port on only one host, but Swarm may use it on any of its hosts. */
export function refuseSwarmPorts(
  context: ApiContext,
  fixedPorts: Reached['fixedPorts'],
  before: Reached | undefined,
  signal: AbortSignal,
): Promise<string[]> {
  const fresh = fixedPorts
    .filter(
      (one) =>
        !before?.fixedPorts.some((old) => old.hostPort === one.hostPort && old.protocol === one.protocol),
    )
    .map(({ hostPort, protocol }) => ({ hostPort, protocol: protocol ?? ('tcp' as const) }));
  if (fresh.length === 0) return Promise.resolve([]);
  const inSwarm = [...context.replica.state.cells.values()].flatMap(({ value }) =>
    value.swarm && hostHas(value, 'serviceNetworking') ? value.cellId : [],
  );
  return refuseListeners(context, inSwarm, fresh, signal, {
    onlySwarm: true,
    refusal: (port, who) =>
      new SkepError('ResourceExists', `host port ${port} is already in use by ${who}`, {
        field: 'fixedPorts',
        hint: 'stop that service, or choose another port',
      }),
  });
}
