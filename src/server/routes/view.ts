/** Builds the API views of routes and edge hosts from their records and the hosts' reports. */

import type { EdgeView, RouteView, Traffic } from '../../api/routes/edge-routes.ts';
import type { EdgeGap } from '../../api/routes/edge-shapes.ts';
import { closes } from '../../api/status/in-force.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { outerOf } from '../../model/address.ts';
import { defaultBrainSettings } from '../../model/cell-spec.ts';
import { wantedInstances } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { anyHost, needsCertificate, type Route, routeName } from '../../model/route.ts';
import { addressAt } from '../../model/service.ts';
import { canBeEdge, chosenEdgeHosts, edgeHosts } from '../../store/core/edge-hosts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isAsleep } from '../../wording/workloads/autoscale-text.ts';
import type { ApiContext } from '../context.ts';
import { portAliasesOf } from '../networking/core/client-ports.ts';
import { listedInstance } from '../networking/core/listed-service.ts';
import type { EdgeReport } from './feed.ts';
import { hostState } from './host-state.ts';
import { certificateViews } from './https/views.ts';
import { isLiving, served } from './list.ts';
import { instancesOf } from './ports.ts';

type Reports = ReadonlyMap<CellId, EdgeReport>;

export const edgeNeeds =
  'An edge host requires Docker and an IPv4 address other than 127.0.0.1. For details, log in to the host and run: skep doctor';

export function edgeView(state: ClusterState, reports: Reports = new Map()): EdgeView {
  const { hosts: named, proxyFrom = [], front } = state.edge.settings?.value ?? {};
  const edges = (named ?? edgeHosts(state)).map((cellId) => ({
    cellId,
    cell: state.cells.get(cellId)?.value,
  }));
  const hosts = edges.map(({ cellId, cell }) => ({
    cellId,
    address: cell && outerOf(cell),
    ...hostState(state, cellId, reports.get(cellId)),
  }));
  const { serviceRange } = state.settings?.value ?? defaultBrainSettings;
  const sources = edges.flatMap(({ cell }) => (cell ? [cell.address, outerOf(cell)] : []));
  // On its own host, a request may come from the gateway of the container's network.
  const trust = [...new Set(sources), `${addressAt(serviceRange, 32_768)}/17`];
  const inFront = front && { front: { ...front, source: addressAt(serviceRange, 1) } };
  return { hosts, areServers: named === undefined, proxyFrom, ...inFront, trust, problem: whyNoEdge(state) };
}

function whyNoEdge(state: ClusterState): string | undefined {
  if (edgeHosts(state).length > 0) return undefined;
  const able = [...state.cells.keys()].find((cellId) => canBeEdge(state, cellId));
  if (able === undefined) return `all routes are down because no host can act as an edge host. ${edgeNeeds}`;
  return `all routes are down because ${chosenEdgeHosts(state).join(', ')} cannot accept traffic. Choose other edge hosts: skep route edge ${able}`;
}

/** @param gaps each edge host's gaps */
function whyClosed(
  state: ClusterState,
  route: Route,
  gaps: readonly (readonly [CellId, readonly EdgeGap[]])[],
): string | undefined {
  if (route.host === anyHost && state.edge.settings?.value.front !== undefined)
    return 'requests for hostnames without a route are forwarded to the existing proxy until you run: skep route front --off';
  for (const [cellId, own] of gaps) {
    const gap = own.find((one) => closes(one, route));
    if (gap === undefined) continue;
    return gap.port === undefined
      ? `HAProxy on ${cellId} rejected the route's configuration`
      : `port ${gap.port} is already in use on ${cellId}`;
  }
  return undefined;
}

function total(parts: readonly Traffic[]): Traffic {
  const sum = (of: (part: Traffic) => number): number => parts.reduce((all, part) => all + of(part), 0);
  const rate = sum((part) => part.rate);
  const latencyMs = rate === 0 ? 0 : sum((part) => part.latencyMs * part.rate) / rate;
  return { rate, errorRate: sum((part) => part.errorRate), latencyMs, open: sum((part) => part.open) };
}

/** Indexes the reports once, for reuse across many routes. */
export function routeViewer(
  state: ClusterState,
  now: number,
  reports: Reports = new Map(),
  monitor?: ApiContext['monitor'],
): (route: Route) => RouteView {
  const working = [...reports.values()].filter(({ problem }) => problem === undefined);
  const rowsOf = Map.groupBy(
    working.flatMap(({ rows }) => rows),
    (row) => row.route,
  );
  const known = (rows: readonly Traffic[]) => (working.length === 0 ? undefined : total(rows));
  const noEdge =
    edgeHosts(state).length === 0
      ? 'no edge host is available'
      : 'no edge host has reported the route as working';
  const gaps = edgeHosts(state).map((cellId) => {
    const { gaps: all = [] } = hostState(state, cellId, reports.get(cellId));
    return [cellId, all.filter(({ certificate }) => certificate === undefined)] as const;
  });
  const certificates = new Map(
    certificateViews(state, now, reports).flatMap((view) => view.hosts.map((host) => [host, view] as const)),
  );
  return (route) => {
    const { v: _v, users, ...fields } = route;
    const name = routeName(route);
    const rows = rowsOf.get(name) ?? [];
    const targets = route.targets.map((target) => {
      const own = rows.filter(({ guid }) => guid === target.guid);
      const instances = [
        ...Map.groupBy(
          own.flatMap((row) => row.instances ?? []),
          ({ index }) => index,
        ),
      ]
        .map(([index, parts]) => ({ index, ...total(parts) }))
        .sort((a, b) => a.index - b.index);
      return {
        ...target,
        ...countsOf(state, target, isConnected),
        traffic: known(own),
        ...(instances.length > 0 && { instances }),
      };
    });
    const outage = whyDown(state, route) ?? monitor?.whyUnreachable(state, name);
    const problem =
      working.length === 0
        ? noEdge
        : (whyClosed(state, route, gaps) ??
          loginProblem(state, route) ??
          targetProblems(state, route)[0] ??
          outage);
    const certificate = needsCertificate(route) ? certificates.get(route.host ?? '') : undefined;
    return {
      name,
      ...fields,
      users: users?.map((user) => user.name),
      targets,
      traffic: known(rows),
      certificate,
      problem,
      ...(outage !== undefined && { isDown: true }),
    };
  };
}

/** Edge hosts still try an instance on a lost host, since only its agent may be down. It does not count as ready. */
const isConnected = ({ presence }: ActualLrp): boolean => presence !== 'SUSPECT';

function whyDown(state: ClusterState, route: Route): string | undefined {
  const targets = served(state, route).targets.filter(({ weight }) => weight > 0);
  if (route.redirect !== undefined || state.counts.suspect === 0) return undefined;
  if (targets.some((target) => countsOf(state, target, isConnected).ready > 0)) return undefined;

  const lost = targets.flatMap(({ guid }) => instancesOf(state, guid)).find((one) => !isConnected(one));
  return lost && `${lost.guid} was on ${lost.cellId}, which is down`;
}

function countsOf(
  state: ClusterState,
  { guid, port }: Pick<Route['targets'][number], 'guid' | 'port'>,
  isCounted: (instance: ActualLrp) => boolean = () => true,
): { ready: number; wanted?: number } {
  const [lrp, service] = [state.desired.get(guid)?.value, state.services.get(guid)?.value];
  if (lrp === undefined || !isLiving(state, guid)) return { ready: 0 };
  const ready = instancesOf(state, guid)
    .filter(isCounted)
    .filter((actual) => {
      const listed = service && listedInstance(actual, service, portAliasesOf(state, guid));
      return (
        listed?.ready && listed.ports.some((one) => one.containerPort === port && one.protocol === 'tcp')
      );
    });
  return { ready: ready.length, wanted: wantedInstances(lrp) };
}

export function loginProblem(state: ClusterState, { forwardAuth: login }: Route): string | undefined {
  if (login === undefined) return undefined;
  const { ready, wanted } = countsOf(state, login);
  if (ready > 0) return undefined;
  const why = wanted === undefined ? 'does not exist' : `has no ready instance on port ${login.port}`;
  return `all requests are denied: forward auth service ${login.guid} ${why}`;
}

/** Describes the targets that receive traffic but cannot serve it. */
const targetProblems = (state: ClusterState, route: Route): string[] =>
  served(state, route).targets.flatMap((target) => {
    const { ready, wanted } = countsOf(state, target);
    const lrp = state.desired.get(target.guid)?.value;
    if (target.weight === 0 || ready > 0) return [];
    if (wanted === undefined) return `${target.guid} was removed`;
    if (lrp !== undefined && isAsleep(lrp)) return [];
    return wanted === 0
      ? `${target.guid} is stopped`
      : `no instance of ${target.guid} is ready on port ${target.port}`;
  });
