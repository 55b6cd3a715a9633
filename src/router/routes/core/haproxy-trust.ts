/** Handles routes behind a proxy or CDN. Forwarded client details are accepted only from trusted proxies. */
import { networkRange } from '../../../model/ip.ts';
import type { RouteSpec } from '../../../model/route.ts';
import { type Line, page } from './haproxy-text.ts';

/** HAProxy lets `2002:a00:1::` and `::10.0.0.1` match the range 10.0.0.0/8. Written as IPv6, it matches only itself. */
function exactRange(range: string): string {
  const [address, bits = 32] = networkRange(range)?.split('/') ?? [];
  return address === undefined ? range : `::ffff:${address}/${96 + Number(bits)}`;
}

/** One range per line, because HAProxy allows at most 64 words on a line. */
export const addressAcl = (name: string, ranges: readonly string[]): string[] =>
  ranges.length === 0
    ? [`acl ${name} always_false`]
    : ranges.map((range) => `acl ${name} src ${exactRange(range)}`);

/**
 * X-Forwarded-For entries, counted from the end. Each proxy appends one, so earlier ones may be forged by the client.
 */
const hops = [1, 2, 3, 4, 5];

/** Saves the forwarding headers before the frontend removes them, when the route is not yet known. */
export const noteForwarded = (routes: readonly RouteSpec[]): Line[] =>
  routes.some(({ trustedProxies }) => trustedProxies !== undefined)
    ? [
        // HAProxy does not split at a comma after a quote, so a client could hide the entries of the proxies.
        `http-request replace-header x-forwarded-for '^.*"(.*)' 'x\\1'`,
        'http-request set-var(req.hops) req.hdr_cnt(x-forwarded-for)',
        ...hops.map((hop) => `http-request set-var(req.hop${hop}) req.hdr_ip(x-forwarded-for,-${hop})`),
        'http-request set-var(req.scheme) req.hdr(x-forwarded-proto,-1),lower',
      ]
    : [];

/** Denies requests whose chain stops at a trusted proxy with entries left unresolved. */
const unknownVisitorRules = (): Line[] =>
  [...hops, hops.length + 1].map(
    (hop) =>
      `http-request deny status 403 ${page('The proxy did not forward your IP address.')} if trusted { var(req.hops) -m int ge ${hop} } !{ var(req.hop${hop}) -m found }`,
  );

/** Sets `src`, for this request only, to the client: the last address that is not a trusted proxy. */
export function trustRules({ trustedProxies, allowFrom }: RouteSpec): Line[] {
  if (trustedProxies === undefined) return [];
  // An entry that is not an IP address ends the chain.
  const unbroken = (last: number): string =>
    hops
      .slice(0, last)
      .map((hop) => `{ var(req.hop${hop}) -m found }`)
      .join(' ');
  return [
    ...addressAcl('trusted', trustedProxies),
    'http-request set-header X-Forwarded-Proto https if trusted { var(req.scheme) -m str https wss }',
    'http-request set-header X-Forwarded-Proto http if trusted { var(req.scheme) -m str http ws }',
    ...hops.map((hop) => `http-request set-src var(req.hop${hop}) if trusted ${unbroken(hop)}`),
    // The address of a proxy must not let in a client whose own address is unknown.
    ...(allowFrom === undefined ? [] : unknownVisitorRules()),
    'http-request set-header X-Forwarded-For %[src]',
    'http-request set-header X-Real-IP %[src]',
  ];
}
