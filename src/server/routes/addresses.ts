/** Derives floating IP status and assignments from the cluster state. */

import type { AddressView } from '../../api/routes/address-routes.ts';
import type { EdgeList } from '../../api/routes/edge-shapes.ts';
import type { CellId } from '../../model/ids.ts';
import { chosenEdgeHosts, edgeHosts } from '../../store/core/edge-hosts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type AddressHost, addressView, dutyOf } from './core/public-addresses.ts';

function addressHosts(state: ClusterState): AddressHost[] {
  const chosen = chosenEdgeHosts(state);
  const away = edgeHosts(state).filter((host) => !state.cells.has(host));
  const reporting = [...state.cells].flatMap(([host, { value }]) => (value.addresses ? host : []));
  return [...new Set([...chosen, ...reporting.sort()])].map((host) => ({
    host,
    isEdge: chosen.includes(host),
    isDrained: state.cellSpecs.get(host)?.value.drain !== undefined,
    reports: away.includes(host) ? undefined : (state.cells.get(host)?.value.addresses ?? []),
  }));
}

export function addressDuties(state: ClusterState, cellId: CellId): Pick<EdgeList, 'addresses'> {
  const all = state.edge.addresses?.value.all;
  if (all === undefined) return {};
  if (!state.cells.get(cellId)?.value.addresses && !chosenEdgeHosts(state).includes(cellId)) return {};
  const hosts = addressHosts(state);
  return { addresses: all.flatMap((record) => dutyOf(record, hosts, cellId) ?? []) };
}

export const addressViews = (state: ClusterState): AddressView[] =>
  (state.edge.addresses?.value.all ?? []).map((record) => addressView(record, addressHosts(state)));

/** Returns the hosts that still hold a removed floating IP. */
export function removedAddresses({ cells, edge }: ClusterState): { address: string; host: string }[] {
  const wanted = new Set(edge.addresses?.value.all.map(({ address }) => address));
  return [...cells].flatMap(([host, { value }]) =>
    (value.addresses ?? []).flatMap(({ address, holds }) =>
      holds && !wanted.has(address) ? [{ address, host }] : [],
    ),
  );
}
