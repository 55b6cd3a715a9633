/** Whether somebody else uses the addresses of services already: a VPN, another program, the network itself. */
import { isIpv4 } from '../../model/ip.ts';
import { ipv4Overlaps, ipv4Range } from '../../model/ipv4-range.ts';

/** As `ip -json route` tells it. */
export interface Route {
  /** `default`, a range or an address. */
  readonly dst: string;
  readonly dev?: string | undefined;
  readonly gateway?: string | undefined;
}

/** A VPN may replace the default route by two halves of all addresses. Ours is more exact than these. */
const leastBits = 8;

/** Routes to addresses of the range that the router has not made. Nobody takes away a range that it uses already. */
export function foreignRoutes(range: string, routes: readonly Route[]): string[] {
  if (routes.some(({ dst, dev }) => dst === range && dev === 'lo')) return [];
  return routes
    .filter(({ dst, dev }) => {
      const [address = ''] = dst.split('/');
      if (!isIpv4(address) || dev === 'lo' || dev?.startsWith('skep-') === true) return false;
      const route = ipv4Range(dst);
      return route.bits >= leastBits && ipv4Overlaps(route, ipv4Range(range));
    })
    .map(({ dst, dev, gateway }) =>
      [
        dst,
        ...(gateway === undefined ? [] : ['via', gateway]),
        ...(dev === undefined ? [] : ['dev', dev]),
      ].join(' '),
    );
}
