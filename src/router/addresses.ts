/** The public addresses, as the cell of an edge host sees them. */

import { type EdgeList, reopened } from '../api/routes/edge-shapes.ts';
import type { AddressDuty, AddressReport, WantedAddress } from '../model/public-address.ts';
import type { Edge } from './edge.ts';
import { type ProxyUse, proxyUseOf } from './routes/core/public-address.ts';

export interface Addresses {
  /** @param proxy undefined: as before */
  take(duties: readonly AddressDuty[], proxy: ProxyUse | undefined): void;
  /** For the presence of the cell. */
  readonly reports: readonly AddressReport[];
  onReports(changed: () => void): void;
  /** Why this host should not take a new address. Undefined: it can. */
  obstacle(wanted: WantedAddress, options: { readonly signal: AbortSignal }): Promise<string | undefined>;
}

/** Gives each its part of the list. The proxy of a former edge host runs on while clients still come to it. */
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
