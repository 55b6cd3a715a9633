/** The interface through which an edge host's cell manages floating IPs. */

import { type EdgeList, reopened } from '../api/routes/edge-shapes.ts';
import type { AddressDuty, AddressReport, WantedAddress } from '../model/public-address.ts';
import type { Edge } from './edge.ts';
import { type ProxyUse, proxyUseOf } from './routes/core/public-address.ts';

export interface Addresses {
  /** @param proxy undefined leaves it unchanged */
  take(duties: readonly AddressDuty[], proxy: ProxyUse | undefined): void;
  /** The address reports to include in the cell's presence. */
  readonly reports: readonly AddressReport[];
  onReports(changed: () => void): void;
  /** Returns why this host cannot take a new address, or undefined if it can. */
  obstacle(wanted: WantedAddress, options: { readonly signal: AbortSignal }): Promise<string | undefined>;
}

/**
 * Passes the list's routes to the edge proxy and its addresses to `addresses`. A former edge host keeps its proxy
 * running while clients still reach it.
 */
export function shareList(
  { addresses: duties = [], ...list }: EdgeList,
  edge: Pick<Edge, 'take'>,
  addresses: Pick<Addresses, 'take'> | undefined,
  onTried: () => void,
): void {
  const keepsRoutes = duties.some((duty) => duty.keepsRoutes);
  if (keepsRoutes) onTried();
  else edge.take({ ...list, routes: list.routes.map(reopened) }, onTried);
  addresses?.take(duties, keepsRoutes ? undefined : proxyUseOf(list));
}
