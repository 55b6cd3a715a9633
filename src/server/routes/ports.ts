/** The ports that routes need on edge hosts and in containers, and checks against conflicts with LRPs. */

import type { RoutePlace } from '../../api/routes/route-change.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { isWebPort, routeName } from '../../model/route.ts';
import { tcpPortsOf } from '../../model/service.ts';
import { canBeEdge, edgeHosts } from '../../store/core/edge-hosts.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { refuseListeners } from '../networking/listeners.ts';

/** HAProxy binds port 80 as soon as any route exists, to signal that its host is alive. */
export const hostPortsOf = ({ listen = 443 }: RoutePlace): number[] => [80, listen];

const isTcp = ({ protocol }: DesiredLrp['fixedPorts'][number]): boolean => protocol === undefined;

/** Maps each port to a route that needs it. HTTP routes sort last, so that port 80 maps to one of them. */
export const routedPorts = ({ edge }: ClusterState): Map<number, string> =>
  new Map(
    [...edge.routes]
      .toSorted(([, a], [, b]) => (b.value.listen ?? 0) - (a.value.listen ?? 0))
      .flatMap(([name, { value }]) => hostPortsOf(value).map((port) => [port, name] as const)),
  );

/** @param routed the result of `routedPorts` */
export const newPorts = (routed: ReadonlyMap<number, string>, place: RoutePlace): number[] =>
  hostPortsOf(place).filter((port) => !routed.has(port));

export const instancesOf = (state: ClusterState, guid: ProcessGuid) =>
  [...(state.actual.get(guid)?.values() ?? [])].flatMap((slots) => recordsOf(slots));

export function containerPortsOf(
  state: ClusterState,
  lrp: DesiredLrp,
  instances = instancesOf(state, lrp.guid),
): { declared: number[]; all: number[] } {
  const declared = tcpPortsOf(lrp);
  const running = instances
    .flatMap(({ netInfo }) => netInfo?.exposed ?? [])
    .flatMap(({ containerPort, protocol }) => (protocol === 'tcp' ? containerPort : []));
  return { declared, all: [...new Set([...declared, ...running])] };
}

/** Throws when an LRP has one of the ports on these hosts. */
export function refuseLrpPorts(
  state: ClusterState,
  ports: readonly number[],
  hosts: readonly CellId[],
): void {
  if (ports.length === 0) return;
  for (const { value } of state.desired.values()) {
    const { guid, service, fixedPorts, removedAt } = value;
    if (removedAt !== undefined) continue;
    const published = service?.publish?.find(
      ({ hostPort, protocol }) => protocol === 'tcp' && ports.includes(hostPort),
    );
    const port = published ?? fixedPorts.filter(isTcp).find(({ hostPort }) => ports.includes(hostPort));
    if (port === undefined) continue;
    const host = instancesOf(state, guid).find(
      ({ cellId }) => cellId !== undefined && hosts.includes(cellId),
    )?.cellId;
    if (published === undefined && host === undefined) continue;
    const [how, flag] = published ? ['publishes it', '--no-port'] : [`uses it on ${host}`, '--no-host-port'];
    throw new SkepError('ResourceExists', `the edge hosts need port ${port.hostPort}, but ${guid} ${how}`, {
      hint: `free the port, then add a route for ${guid} instead: skep update ${guid} ${flag} --expose ${port.containerPort}`,
    });
  }
}

const lingerMs = 30_000;

/**
 * Skep's HAProxy holds its ports briefly after the last route is removed. If the listener is another HAProxy, the host
 * reports it later.
 */
const mayLinger = ({ replica, clock }: ApiContext): boolean =>
  [...replica.state.events.values()].some(
    ({ type, at }) => (type === 'route.removed' || type === 'route.edge') && clock.now() - at < lingerMs,
  );

/** Throws if an LRP or another process uses one of the ports. Returns notes about hosts that did not respond. */
export function refuseTaken(
  context: ApiContext,
  ports: readonly number[],
  hosts: readonly CellId[],
  signal: AbortSignal,
  isInFront = context.replica.state.edge.settings?.value.front !== undefined,
): Promise<string[]> {
  const { state } = context.replica;
  refuseLrpPorts(state, ports, hosts);
  const wanted = ports
    .filter((port) => !isInFront || !isWebPort(port))
    .map((hostPort) => ({ hostPort, protocol: 'tcp' as const }));
  const hintFor = (port: number): string =>
    `stop that process, or choose other edge hosts: skep route edge HOST…${isWebPort(port) ? ' If that process is a reverse proxy that other sites still need, put Skep in front of it: skep route front' : ''}`;
  return refuseListeners(
    context,
    hosts.filter((host) => canBeEdge(state, host)),
    wanted,
    signal,
    {
      except: mayLinger(context) ? 'haproxy' : undefined,
      refusal: (port, who) =>
        new SkepError('ResourceExists', `the edge hosts need port ${port}, but it is in use by ${who}`, {
          hint: hintFor(port),
        }),
    },
  );
}

/** Throws if an LRP requests a port that routes use. Only warns if the LRP can get it on a non-edge host. */
export function refuseRoutedPorts(
  state: ClusterState,
  { guid, service, fixedPorts }: Pick<DesiredLrp, 'guid' | 'service' | 'fixedPorts'>,
): string[] {
  const published = (service?.publish ?? []).filter(({ protocol }) => protocol === 'tcp');
  if (published.length + fixedPorts.length === 0) return [];
  const routed = routedPorts(state);
  const isRouted = ({ hostPort }: { readonly hostPort: number }): boolean => routed.has(hostPort);
  const port = published.find(isRouted) ?? fixedPorts.filter(isTcp).find(isRouted);
  if (port === undefined) return [];
  const hosts = edgeHosts(state);
  if (!published.some(isRouted) && [...state.cells.keys()].some((cellId) => !hosts.includes(cellId)))
    return [
      `port ${port.hostPort} is used by routes on the edge hosts, so ${guid} cannot start there. Use --tag to schedule it elsewhere`,
    ];
  throw new SkepError(
    'ResourceExists',
    `port ${port.hostPort} is already in use by route ${routed.get(port.hostPort)}`,
    {
      field: 'service.publish',
      hint: `choose another port, or add a route for ${guid} instead: --expose ${port.containerPort} --route NAME`,
    },
  );
}

/** Throws if a change removes a port that a route targets. */
export function refuseLostPort(
  { edge }: ClusterState,
  before: DesiredLrp,
  next: DesiredLrp,
  except: readonly string[] = [],
): void {
  const isLost = (port: number): boolean =>
    tcpPortsOf(before).includes(port) && !tcpPortsOf(next).includes(port);
  for (const [name, { value }] of edge.routes) {
    const login = value.forwardAuth;
    if (login?.guid !== next.guid || except.includes(name) || !isLost(login.port)) continue;
    throw new SkepError(
      'InvalidRequest',
      `${next.guid} would no longer expose port ${login.port}, which route ${name} uses for forward auth`,
      {
        hint: `keep the port exposed with '--expose ${login.port}' until you change the route's forward auth port: skep route set ${name} --forward-auth ${next.guid}:PORT/PATH`,
      },
    );
  }
  for (const name of edge.routesTo.get(next.guid) ?? []) {
    if (except.includes(name)) continue;
    const route = edge.routes.get(name)?.value;
    const port = route?.targets.find(({ guid }) => guid === next.guid)?.port ?? 0;
    if (route === undefined || !isLost(port)) continue;
    throw new SkepError(
      'InvalidRequest',
      `${next.guid} would no longer expose port ${port}, which route ${routeName(route)} uses`,
      {
        hint: `keep the port exposed with '--expose ${port}' until you change the route's port: skep route set ${name} --port PORT`,
      },
    );
  }
}
