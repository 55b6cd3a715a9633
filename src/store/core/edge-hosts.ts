/**
 * Selects the edge hosts, which accept incoming traffic. Only operators choose them, so a cell cannot appoint itself.
 */
import { hostHas } from '../../model/host-features.ts';
import type { CellId } from '../../model/ids.ts';
import type { ClusterState } from './state.ts';

/** The hosts that operators chose. Defaults to the servers. */
export const chosenEdgeHosts = ({ edge, servers }: ClusterState): CellId[] =>
  (edge.settings?.value.hosts ?? ([...servers.keys()] as CellId[])).toSorted();

/** Requires service addresses, through which HAProxy reaches instances. False for an offline host. */
export const canBeEdge = (state: ClusterState, cellId: CellId): boolean =>
  hostHas(state.cells.get(cellId)?.value, 'serviceNetworking');

/**
 * Returns the edge hosts, sorted. A host whose agent is offline is included, because its HAProxy may still be running.
 */
export const edgeHosts = (state: ClusterState): CellId[] =>
  chosenEdgeHosts(state).filter((cellId) =>
    state.cells.has(cellId)
      ? canBeEdge(state, cellId)
      : Object.hasOwn(state.roster?.value.cells ?? {}, cellId),
  );
