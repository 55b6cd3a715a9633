/** Adds, lists, changes and removes routes, and chooses the edge hosts. */

import { routeWithoutValues } from '../../api/lrps/hidden-values.ts';
import type { RouteChange } from '../../api/routes/edge-routes.ts';
import { changedRoute, type PortsOf, type RoutePlace } from '../../api/routes/route-change.ts';
import { settingsOf, targetsText } from '../../api/routes/route-text.ts';
import { SkepError } from '../../base/core/errors.ts';
import { capabilities } from '../../model/capabilities.ts';
import type { CellId } from '../../model/ids.ts';
import { whyReserved } from '../../model/reserved-ports.ts';
import {
  type EdgeSettings,
  hasLaterFields,
  needsCertificate,
  type Route,
  type RouteSpec,
  routeName,
} from '../../model/route.ts';
import { sourceFor } from '../../model/route-certificate.ts';
import { canBeEdge, chosenEdgeHosts, edgeHosts } from '../../store/core/edge-hosts.ts';
import { edgeSettingsKey, routeKey } from '../../store/core/keys.ts';
import { refuseOlderHosts } from '../../store/core/older-hosts.ts';
import { httpsSettingsOf } from '../../store/core/route-certificates.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { refuseRemoved } from '../lrps/lrps.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { sortedRoutes } from './list.ts';
import { noSuchRoute, parseRouteName } from './name.ts';
import { containerPortsOf, hostPortsOf, refuseLrpPorts, refuseTaken, routedPorts } from './ports.ts';
import { edgeNeeds, edgeView, routeViewer } from './view.ts';

/** An edge host gets all routes in one message. */
export const routesMaxChars = 2_000_000;

const listRoutes: Handler<'listRoutes'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const name = query.name && routeName(parseRouteName(query.name));
  if (name !== undefined && !state.edge.routes.has(name)) throw noSuchRoute(state, name);
  const routes = sortedRoutes(state)
    .filter((route) => name === undefined || routeName(route) === name)
    .filter(({ targets }) => query.guid === undefined || targets.some(({ guid }) => guid === query.guid));
  const reports = context.dispatcher.edge?.reports();
  return {
    rows: routes.map(routeViewer(state, context.clock.now(), reports)),
    edge: edgeView(state, reports),
  };
};

const checkRoute: Handler<'checkRoute'> = async (context, { query }, call) => {
  const place = parseRouteName(query.name);
  const name = routeName(place);
  await admitRoute(context, place, call.signal);
  const before = context.replica.state.edge.routes.get(name)?.value;
  if (before === undefined) refuseSameServerName(context.replica.state, { ...place, https: 'redirect' });
  else refuseOwned(before, [query]);
  return { name };
};

const addRoute: Handler<'addRoute'> = async (context, { body }, call) => {
  const place = parseRouteName(body.name);
  const notes = await admitRoute(context, place, call.signal);
  const saved = await save(context, call, place, (before) => {
    if (before === undefined) return body;
    refuseOwned(before, body.targets);
    const targets = before.targets.map((had) => {
      const named = body.targets.find(({ guid }) => guid === had.guid);
      return named === undefined ? had : { weight: had.weight, ...named };
    });
    return { ...body, targets };
  });
  return { ...saved, notes: [...notes, ...saved.notes] };
};

const changeRoute: Handler<'changeRoute'> = async (context, { body }, call) => {
  const place = parseRouteName(body.name);
  return await save(context, call, place, (before) => {
    if (before === undefined) throw noSuchRoute(context.replica.state, routeName(place));
    return body;
  });
};

function newPorts(state: ClusterState, place: RoutePlace): number[] {
  const routed = routedPorts(state);
  return hostPortsOf(place).filter((port) => !routed.has(port));
}

export async function admitRoute(
  context: ApiContext,
  place: RoutePlace,
  signal: AbortSignal,
): Promise<string[]> {
  const state = await currentState(context, signal);
  refuseOlderHosts(state, capabilities.definitions, 'routes');
  const { listen = 0, host } = place;
  const isWeb = listen === 80 || (listen === 443 && host === undefined);
  const why = isWeb ? 'HTTP routes use it' : whyReserved(listen);
  if (why === undefined) {
    const notes = await refuseTaken(context, newPorts(state, place), edgeHosts(state), signal);
    return isEphemeral(listen) ? [...notes, ephemeralNote(listen)] : notes;
  }
  const hint = isWeb
    ? 'for HTTP, name a host without a port. To pass TLS on: HOST:443'
    : 'choose another port';
  throw new SkepError('InvalidRequest', `a TCP route cannot have port ${listen}: ${why}`, {
    field: 'name',
    hint,
  });
}

/** The default of the sysctl net.ipv4.ip_local_port_range. */
const isEphemeral = (port: number): boolean => port >= 32_768 && port <= 60_999;

const ephemeralNote = (port: number): string =>
  `Linux may give port ${port} to an outgoing connection, also after a reboot. The route is closed while that lasts. To prevent it, add the port to the sysctl net.ipv4.ip_local_reserved_ports on the edge hosts.`;

function refuseOwned(route: Route, named: readonly { readonly guid: string }[]): void {
  const owners: string[] = route.targets.map(({ guid }) => guid);
  const other = named.find(({ guid }) => !owners.includes(guid))?.guid;
  if (other === undefined) return;
  const set = `skep route set ${routeName(route)}`;
  throw new SkepError('ResourceExists', `${routeName(route)} is taken: it routes to ${targetsText(route)}`, {
    field: 'name',
    hint: `to move it: \`${set} ${other}\`. To share it: \`${set} ${owners[0]}=90 ${other}=10\``,
  });
}

/** On port 443, the edge hosts either answer TLS for a name or pass it on. */
export function refuseSameServerName(
  state: ClusterState,
  route: RoutePlace & Pick<RouteSpec, 'https'>,
): void {
  const hasTls = ({ listen, https }: typeof route): boolean =>
    listen === undefined ? https !== 'off' : listen === 443;
  for (const [name, { value: other }] of hasTls(route) ? state.edge.routes : []) {
    if (other.host !== route.host || other.protocol === route.protocol || !hasTls(other)) continue;
    throw new SkepError('ResourceExists', `port 443 of ${route.host} is taken by the route ${name}`, {
      field: 'name',
      hint: 'remove that route, or give the HTTP route --https off',
    });
  }
}

function refuseTooMany(state: ClusterState, route: Route): void {
  const others = sortedRoutes(state).filter((one) => routeName(one) !== routeName(route));
  if (JSON.stringify([...others, route]).length <= routesMaxChars) return;
  throw new SkepError('InvalidRequest', `all routes together would be over ${routesMaxChars / 1e6} MB`, {
    hint: 'remove routes that nobody needs, or use a wildcard such as *.example.com',
  });
}

const save = (
  context: ApiContext,
  call: Call,
  place: RoutePlace,
  changeOf: (before: Route | undefined) => RouteChange,
) =>
  saveRoute(context, call, place, (before, portsOf) =>
    changedRoute(place, before, changeOf(before), portsOf),
  );

export async function saveRoute(
  context: ApiContext,
  call: Call,
  place: RoutePlace,
  specOf: (before: Route | undefined, portsOf: PortsOf) => RouteSpec,
) {
  const name = routeName(place);
  const { state } = context.replica;
  // Only a first route takes ports, so the others need not wait for each other.
  const uniques = [place.host ?? name, ...newPorts(state, place).map((port) => `${port}/tcp`)].map(
    (unique) => ({ unique }),
  );
  const { revision, result } = await write(context, call, [routeKey(name), ...uniques], ([record]) => {
    const before = decodeRecord('route', record);
    const spec = specOf(before, (guid) =>
      containerPortsOf(state, refuseRemoved(state, guid, state.desired.get(guid)?.value)),
    );
    if (hasLaterFields(spec)) refuseOlderHosts(state, capabilities.routeOptions);
    const route: Route = { v: 1, ...spec, at: context.clock.now(), by: call.actor };
    refuseLrpPorts(state, newPorts(state, place), edgeHosts(state));
    refuseSameServerName(state, route);
    refuseTooMany(state, route);
    const settings = settingsOf({ ...routeWithoutValues(spec), users: spec.users?.map((user) => user.name) });
    const was =
      before === undefined || targetsText(before) === targetsText(spec)
        ? ''
        : ` (before: ${targetsText(before)})`;
    const message = [`routes to ${targetsText(spec)}${was}`, ...settings].join('; ');
    const line = putEvent(context, call, { type: 'route.set', subject: name, message });
    return { puts: [put(routeKey(name), route), line], result: route };
  });
  const route = routeViewer(state, context.clock.now(), context.dispatcher.edge?.reports())(result);
  return { revision, route, notes: notesOf(state, result) };
}

function notesOf(state: ClusterState, route: Route): string[] {
  const { users, https, host = '', trustedProxies } = route;
  const settings = httpsSettingsOf(state);
  const isOrdered = needsCertificate(route) && state.edge.certificates.get(host)?.value.held === undefined;
  const needsDns = isOrdered && host.startsWith('*.') && sourceFor(host, settings) !== 'internal';
  return [
    users !== undefined &&
      https !== 'redirect' &&
      'Over plain HTTP, everybody on the way can read the passwords.',
    trustedProxies?.some((range) => range.endsWith('/0')) &&
      'Every client counts as a trusted proxy, and may claim any address. So address lists and rate limits keep nobody out. Name only your proxies.',
    needsDns &&
      settings.dnsProvider === undefined &&
      'The certificate of a wildcard needs a proof over DNS. Unless the servers have acme.dnsCommand, an admin names the DNS provider: skep https dns PROVIDER < FILE',
  ].filter((note) => typeof note === 'string');
}

export const removeRoute: Handler<'removeRoute'> = async (context, { query }, call) => {
  const name = routeName(parseRouteName(query.name));
  const { revision } = await write(context, call, [routeKey(name)], ([record]) => {
    const route = decodeRecord('route', record);
    if (route === undefined) throw noSuchRoute(context.replica.state, name);
    const message = `it routed to ${targetsText(route)}`;
    const line = putEvent(context, call, { type: 'route.removed', subject: name, message });
    return { puts: [line], deletes: [routeKey(name)], result: undefined };
  });
  return { revision };
};

const setEdge: Handler<'setEdge'> = async (context, { body }, call) => {
  const state = await currentState(context, call.signal);
  refuseOlderHosts(state, capabilities.definitions, 'edge hosts');
  const next =
    body.hosts === null ? ([...state.servers.keys()] as CellId[]) : [...new Set(body.hosts)].sort();
  const fresh = next.filter((cellId) => !chosenEdgeHosts(state).includes(cellId));
  for (const cellId of body.hosts === null ? [] : next.filter((one) => !edgeHosts(state).includes(one))) {
    if (!state.cells.has(cellId)) throw noSuchCell(state, cellId);
    if (!canBeEdge(state, cellId))
      throw new SkepError('InvalidRequest', `${cellId} cannot be an edge host: it has no service addresses`, {
        field: 'hosts',
        hint: edgeNeeds,
      });
  }
  const frontAfter = (before: EdgeSettings | undefined) =>
    body.front === undefined ? before?.front : (body.front ?? undefined);
  const isInFront = frontAfter(state.edge.settings?.value) !== undefined;
  if (isInFront) refuseLrpPorts(state, [80, 443], next.length > 0 ? next : edgeHosts(state));
  const notes = await refuseTaken(context, [...routedPorts(state).keys()], fresh, call.signal, isInFront);
  const { revision } = await write(context, call, [edgeSettingsKey], ([record]) => {
    const before = decodeRecord('edgeSettings', record);
    const hosts = body.hosts === undefined ? before?.hosts : body.hosts === null ? undefined : next;
    const proxyFrom = body.proxyFrom ?? before?.proxyFrom ?? [];
    const behind = proxyFrom.length === 0 ? '' : `, behind ${proxyFrom.join(', ')}`;
    const front = frontAfter(before);
    const message = `the edge hosts are ${hosts?.join(', ') ?? 'the servers'}${behind}${front ? ', in front of an old proxy' : ''}`;
    const line = putEvent(context, call, { type: 'route.edge', subject: 'edge', message });
    return { puts: [put(edgeSettingsKey, { v: 1, hosts, proxyFrom, front }), line], result: undefined };
  });
  return { revision, notes };
};

export const routeHandlers = { listRoutes, checkRoute, addRoute, changeRoute, removeRoute, setEdge };
