/** Adds, lists, changes and removes routes, and chooses the edge hosts. */

import type { RouteChange } from '../../api/routes/edge-routes.ts';
import { changedRoute, type RoutePlace } from '../../api/routes/route-change.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { whyReserved } from '../../model/reserved-ports.ts';
import { type EdgeSettings, needsCertificate, type Route, routeName } from '../../model/route.ts';
import { sourceFor } from '../../model/route-certificate.ts';
import { canBeEdge, chosenEdgeHosts, edgeHosts } from '../../store/core/edge-hosts.ts';
import { edgeSettingsKey } from '../../store/core/keys.ts';
import { httpsSettingsOf } from '../../store/core/route-certificates.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { targetsText } from '../../wording/routes/route-text.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { reportsSince } from './feed.ts';
import { sortedRoutes } from './list.ts';
import { noSuchRoute, parseRouteName } from './name.ts';
import { newPorts, refuseLrpPorts, refuseTaken, routedPorts } from './ports.ts';
import { type RouteRequest, refuseSameServerName, saveRoutes } from './save.ts';
import { edgeNeeds, edgeView, routeViewer } from './view.ts';

const listRoutes: Handler<'listRoutes'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const name = query.name && routeName(parseRouteName(query.name));
  if (name !== undefined && !state.edge.routes.has(name)) throw noSuchRoute(state, name);
  const routes = sortedRoutes(state)
    .filter((route) => name === undefined || routeName(route) === name)
    .filter(({ targets }) => query.guid === undefined || targets.some(({ guid }) => guid === query.guid));
  const reports = reportsSince(context.dispatcher.edge.reports(), query.since);
  return {
    revision: state.revision,
    rows: routes.map(routeViewer(state, context.clock.now(), reports, context.monitor)),
    edge: edgeView(state, reports),
  };
};

const checkRoute: Handler<'checkRoute'> = async (context, { query }, call) => {
  const place = parseRouteName(query.name);
  const name = routeName(place);
  await admitRoute(context, place, call.signal);
  const before = context.replica.state.edge.routes.get(name)?.value;
  if (before === undefined)
    refuseSameServerName(context.replica.state.edge.routes, { ...place, https: 'redirect' });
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

/** Routes with the same key get the same result from `admitRoute`, so one call covers them all. */
export const admissionOf = ({ listen, host }: RoutePlace): string => `${listen} ${host === undefined}`;

export async function admitRoute(
  context: ApiContext,
  place: RoutePlace,
  signal: AbortSignal,
): Promise<string[]> {
  const state = await currentState(context, signal);
  const { listen = 0, host } = place;
  const isWeb = listen === 80 || (listen === 443 && host === undefined);
  const why = isWeb ? 'it is reserved for HTTP routes' : whyReserved(listen);
  if (why === undefined) {
    const notes = await refuseTaken(context, newPorts(routedPorts(state), place), edgeHosts(state), signal);
    return isEphemeral(listen) ? [...notes, ephemeralNote(listen)] : notes;
  }
  const hint = isWeb
    ? 'for HTTP, specify a hostname without a port. For TLS passthrough, use HOST:443'
    : 'choose another port';
  throw new SkepError('InvalidRequest', `a TCP route cannot use port ${listen}: ${why}`, {
    field: 'name',
    hint,
  });
}

/** The default of the sysctl net.ipv4.ip_local_port_range. */
const isEphemeral = (port: number): boolean => port >= 32_768 && port <= 60_999;

const ephemeralNote = (port: number): string =>
  `Port ${port} is in the ephemeral range, so Linux may assign it to an outgoing connection, including after a reboot. The route is unavailable while that connection is open. To prevent this, add the port to the net.ipv4.ip_local_reserved_ports sysctl on the edge hosts.`;

function refuseOwned(route: Route, named: readonly { readonly guid: string }[]): void {
  const owners: string[] = route.targets.map(({ guid }) => guid);
  const other = named.find(({ guid }) => !owners.includes(guid))?.guid;
  if (other === undefined) return;
  const set = `skep route set ${routeName(route)}`;
  throw new SkepError('ResourceExists', `${routeName(route)} already routes to ${targetsText(route)}`, {
    field: 'name',
    hint: `to switch the route's target: \`${set} ${other}\`. To split traffic: \`${set} ${owners[0]}=90 ${other}=10\``,
  });
}

async function saveOne(context: ApiContext, call: Call, request: RouteRequest) {
  const { revision, result } = await saveRoutes(context, call, [request]);
  const [outcome] = result;
  if (outcome instanceof SkepError) throw outcome;
  return { revision, stored: outcome };
}

async function save(
  context: ApiContext,
  call: Call,
  place: RoutePlace,
  changeOf: (before: Route | undefined) => RouteChange,
) {
  const { state } = context.replica;
  const { revision, stored } = await saveOne(context, call, {
    place,
    specOf: (before, portsOf) => changedRoute(place, before, changeOf(before), portsOf),
  });
  if (stored === undefined) throw noSuchRoute(state, routeName(place));
  const route = routeViewer(state, context.clock.now(), context.dispatcher.edge.reports())(stored);
  return { revision, route, notes: notesOf(state, stored) };
}

function notesOf(state: ClusterState, route: Route): string[] {
  const { users, https, host = '', trustedProxies } = route;
  const settings = httpsSettingsOf(state);
  const isOrdered = needsCertificate(route) && state.edge.certificates.get(host)?.value.held === undefined;
  const needsDns = isOrdered && host.startsWith('*.') && sourceFor(host, settings) !== 'internal';
  return [
    users !== undefined && https !== 'redirect' && 'Passwords sent over plain HTTP can be intercepted.',
    trustedProxies?.some((range) => range.endsWith('/0')) &&
      'Every client is treated as a trusted proxy and can spoof its address, bypassing allowlists and rate limits. List only your own proxies.',
    needsDns &&
      settings.dnsProvider === undefined &&
      'Wildcard certificates require a DNS challenge. Unless acme.dnsCommand is set on the servers, an admin must configure a DNS provider: skep https dns PROVIDER < FILE',
  ].filter((note) => typeof note === 'string');
}

const removeRoute: Handler<'removeRoute'> = async (context, { query }, call) => {
  const place = parseRouteName(query.name);
  const { revision } = await saveOne(context, call, {
    place,
    specOf(before) {
      if (before === undefined) throw noSuchRoute(context.replica.state, routeName(place));
      return undefined;
    },
  });
  return { revision };
};

const setEdge: Handler<'setEdge'> = async (context, { body }, call) => {
  const state = await currentState(context, call.signal);
  const next =
    body.hosts === null ? ([...state.servers.keys()] as CellId[]) : [...new Set(body.hosts)].sort();
  const fresh = next.filter((cellId) => !chosenEdgeHosts(state).includes(cellId));
  for (const cellId of body.hosts === null ? [] : next.filter((one) => !edgeHosts(state).includes(one))) {
    if (!state.cells.has(cellId)) throw noSuchCell(state, cellId);
    if (!canBeEdge(state, cellId))
      throw new SkepError(
        'InvalidRequest',
        `${cellId} cannot be an edge host: service networking is unavailable`,
        {
          field: 'hosts',
          hint: edgeNeeds,
        },
      );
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
    const message = `edge hosts set to ${hosts?.join(', ') ?? 'the servers'}${behind}${front ? ', in front of an existing proxy' : ''}`;
    const line = putEvent(context, call, { type: 'route.edge', subject: 'edge', message });
    return { puts: [put(edgeSettingsKey, { v: 1, hosts, proxyFrom, front }), line], result: undefined };
  });
  return { revision, notes };
};

export const routeHandlers = { listRoutes, checkRoute, addRoute, changeRoute, removeRoute, setEdge };
