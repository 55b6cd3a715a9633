/** Which hosts take clients. Operators choose them: nothing that a cell says makes it one. */
import { serviceAddresses } from '../../model/cell.ts';
import type { CellId } from '../../model/ids.ts';
import type { ClusterState } from './state.ts';

/** What operators have named, or else the servers. */
export const chosenEdgeHosts = ({ edge, servers }: ClusterState): CellId[] =>
  (edge.settings?.value.hosts ?? ([...servers.keys()] as CellId[])).toSorted();

/** HAProxy reaches instances through service addresses. False for a host that is away. */
export const canBeEdge = (state: ClusterState, cellId: CellId): boolean =>
  state.cells.get(cellId)?.value.knows?.includes(serviceAddresses) === true;

/** Sorted. A host whose agent is away stays one, because its HAProxy may run on. */
export const edgeHosts = (state: ClusterState): CellId[] =>
  chosenEdgeHosts(state).filter((cellId) =>
    state.cells.has(cellId)
      ? canBeEdge(state, cellId)
      : Object.hasOwn(state.roster?.value.cells ?? {}, cellId),
  );
