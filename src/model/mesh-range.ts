/**
 * Mesh address allocation. Hosts use the lower half of the range. Each also has a twin address in the upper half that
 * is never relayed, so it can probe the direct path while using a relay.
 */
import { splitPort, withPort } from './address.ts';
import { ipAddress, isLinkLocal, networkRange } from './ip.ts';
import { ipv4Halves, ipv4Number, ipv4Overlaps, ipv4Range, ipv4Size, ipv4Text } from './ipv4-range.ts';

const hostsOf = (range: string) => ipv4Halves(ipv4Range(range))[0];

export const twinAddress = (range: string, address: string): string =>
  ipv4Text(ipv4Number(address) + ipv4Size(hostsOf(range)));

export function isHostAddress(range: string, address: string): boolean {
  const hosts = hostsOf(range);
  const place = ipv4Number(address) - hosts.first;
  return place > 0 && place < ipv4Size(hosts) - 1;
}

/**
 * Allocates after the highest address to delay reuse, because an offline host may still trust a removed host's address.
 * Returns undefined if the range is full.
 */
export function nextAddress(range: string, taken: readonly string[]): string | undefined {
  const hosts = hostsOf(range);
  const count = ipv4Size(hosts) - 2;
  const places = new Set(taken.map((address) => ipv4Number(address) - hosts.first));
  const highest = Math.max(0, ...places);
  for (let step = 0; step < count; step++) {
    const place = ((highest + step) % count) + 1;
    if (!places.has(place)) return ipv4Text(hosts.first + place);
  }
  return undefined;
}

/** Ignores broad routes, such as the two /1 routes that VPNs use as a default route. Mesh routes are more specific. */
const leastBits = 8;

/** Returns the first route that overlaps the range. */
export const routeInto = (range: string, routes: readonly string[]): string | undefined =>
  routes.find(
    (route) =>
      networkRange(route) !== undefined &&
      ipv4Range(route).bits >= leastBits &&
      ipv4Overlaps(ipv4Range(route), ipv4Range(range)),
  );

/** Normalizes `mesh.endpoint` to `ADDRESS:PORT`. Returns undefined if other hosts could not reach it. */
export function endpointOf(text: string, defaultPort: number): string | undefined {
  const { host, port } = splitPort(text) ?? { host: text, port: defaultPort };
  const address = ipAddress(host);
  if (address === undefined || port < 1 || port > 65_535) return undefined;
  const isUseless = isLinkLocal(address) || /^(0\.|127\.|::1?$)/.test(address);
  return isUseless ? undefined : withPort(address, port);
}
