/** Detects whether a VPN, another program or the local network already uses the service address range. */
import { isIpv4 } from '../../model/ip.ts';
import { ipv4Overlaps, ipv4Range } from '../../model/ipv4-range.ts';

/** A route as reported by `ip -json route`. */
export interface Route {
  /** The route's destination: `default`, a range or an address. */
  readonly dst: string;
  readonly dev?: string | undefined;
  readonly gateway?: string | undefined;
}

/** Ignores very broad routes, such as a VPN's two halves of the default route. Skep's route is more specific. */
const leastBits = 8;

/**
 * Returns the routes that overlap the range and were not created by Skep. Empty once Skep uses the range, so later
 * routes cannot take it away.
 */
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
