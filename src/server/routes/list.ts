/** Builds the route list that servers send to a host. */

import { type EdgeList } from '../../api/routes/edge-shapes.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { Route, RouteSpec } from '../../model/route.ts';
import { chosenEdgeHosts } from '../../store/core/edge-hosts.ts';
import { edgeCertificates } from '../../store/core/route-certificates.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { addressDuties } from './addresses.ts';

/** Every list is sorted, so servers with the same state produce identical output. */
export function edgeListOf(state: ClusterState, cellId: CellId): EdgeList {
  const addresses = addressDuties(state, cellId);
  if (!chosenEdgeHosts(state).includes(cellId))
    return { routes: [], certificates: [], proxyFrom: [], ...addresses };
  const { proxyFrom = [], front } = state.edge.settings?.value ?? {};
  return {
    routes: sortedRoutes(state).map((route) => served(state, route)),
    ...edgeCertificates(state),
    proxyFrom,
    ...(front && { front }),
    ...addresses,
  };
}

export const sortedRoutes = ({ edge }: ClusterState): Route[] =>
  [...edge.routes].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, { value }]) => value);

export function isLiving(state: ClusterState, guid: ProcessGuid): boolean {
  const lrp = state.desired.get(guid)?.value;
  return lrp !== undefined && lrp.removedAt === undefined;
}

/**
 * Drops removed LRPs so the other targets take their share. If none remain, keeps them so the error page can name them.
 */
export function served(state: ClusterState, { v: _v, at: _at, by: _by, ...route }: Route): RouteSpec {
  const targets = route.targets.filter(({ guid }) => isLiving(state, guid));
  return targets.some(({ weight }) => weight > 0) ? { ...route, targets } : route;
}
