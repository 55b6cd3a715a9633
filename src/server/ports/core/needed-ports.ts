/** Lists the ports that hosts must reach on each other, and which host tests each one. */
import type { PortTry } from '../../../api/status/port-tries.ts';
import { isLoopback, outerOf, splitPort } from '../../../model/address.ts';
import type { CellPresence } from '../../../model/cell.ts';
import { hostHas } from '../../../model/host-features.ts';
import type { CellId } from '../../../model/ids.ts';
import { isIpv4 } from '../../../model/ip.ts';
import { alivePort, chosenPorts, triedPorts } from '../../../model/reserved-ports.ts';
import { edgePortsOf, type RouteSpec } from '../../../model/route.ts';
import { edgeHosts } from '../../../store/core/edge-hosts.ts';
import type { ClusterState } from '../../../store/core/state.ts';

export interface NeededPort extends PortTry {
  readonly from: CellPresence;
  readonly to: string;
  readonly purpose: 'api' | 'alive' | 'services' | 'routes';
  /** What a firewall must let through, such as `TCP port 7400`. */
  readonly label: string;
}

/** Nothing listens on these ports, so the target host's firewall rules record arriving packets. */
export const isNoted = ({ purpose }: NeededPort): boolean => purpose === 'alive' || purpose === 'services';

/** Every host tests every other. These limits keep a host's tests within one request. */
export const hostsMax = 64;
const routePortsMax = 64;

/** Returns the cells that can test ports. Edge hosts come first, so they are included even in a large cluster. */
export function tryingCells(state: ClusterState): CellPresence[] {
  const edges = new Set(edgeHosts(state));
  const rank = ({ cellId }: CellPresence): string => `${edges.has(cellId) ? 0 : 1} ${cellId}`;
  return [...state.cells.values()]
    .map(({ value }) => value)
    .filter((cell) => !isLoopback(cell.address))
    .sort((a, b) => (rank(a) < rank(b) ? -1 : 1))
    .slice(0, hostsMax);
}

const tcp = (address: string, port: number) =>
  ({ address, port, protocol: 'tcp', label: `TCP port ${port}` }) as const;

/** Each cell connects to each server. In a mesh it uses the outer address while its tunnel is down. */
export function serverPorts(state: ClusterState, cells: readonly CellPresence[]): NeededPort[] {
  return [...state.servers.values()].flatMap(({ value: { server: to, apiAddress } }) => {
    const api = splitPort(apiAddress);
    const address = state.meshHosts.size === 0 ? api?.host : endpointAddress(state, to);
    if (api === undefined || address === undefined || isLoopback(address)) return [];
    const others = cells.filter(({ cellId }) => cellId !== to);
    return others.map((from): NeededPort => ({ from, to, purpose: 'api', ...tcp(address, api.port) }));
  });
}

const endpointAddress = ({ meshHosts }: ClusterState, host: string): string | undefined =>
  splitPort(meshHosts.get(host as CellId)?.value.endpoint ?? '')?.host;

/** A mesh carries these in its tunnel, and measures its paths itself. */
export function servicePorts(state: ClusterState, cells: readonly CellPresence[]): NeededPort[] {
  if (state.meshHosts.size > 0) return [];
  const withRules = cells.filter((cell) => hostHas(cell, 'serviceNetworking') && isIpv4(cell.address));
  const ranges = triedPorts.map(({ port, protocol }) => ({
    port,
    protocol,
    label: `${protocol.toUpperCase()} ports ${chosenPorts.from} to ${chosenPorts.to}`,
  }));
  return withRules.flatMap(({ cellId: to, address }) =>
    withRules
      .filter((from) => from.address !== address)
      .flatMap((from): NeededPort[] => [
        { from, to, purpose: 'alive', ...tcp(address, alivePort) },
        ...ranges.map((range): NeededPort => ({ from, to, purpose: 'services', address, ...range })),
      ]),
  );
}

/** Only one host tests each edge host, because a TCP route forwards every probe to an instance. */
export function routePorts(
  state: ClusterState,
  cells: readonly CellPresence[],
  routes: readonly RouteSpec[],
): NeededPort[] {
  // A firewall may legitimately allow only a load balancer, a CDN or certain clients.
  if (state.edge.settings?.value.proxyFrom?.length) return [];
  const open = routes.filter((route) => route.trustedProxies === undefined && route.allowFrom === undefined);
  const ports = [...new Set(open.flatMap(edgePortsOf))].sort((a, b) => a - b).slice(0, routePortsMax);
  const edges = new Set(edgeHosts(state));
  return cells.flatMap((edge, place) => {
    const [from = edge, to] = [cells[(place + 1) % cells.length], edge.cellId];
    const isBehindNat = state.meshHosts.size > 0 && endpointAddress(state, to) === undefined;
    if (!edges.has(to) || from === edge || isBehindNat) return [];
    return ports.map((port): NeededPort => ({ from, to, purpose: 'routes', ...tcp(outerOf(edge), port) }));
  });
}
