/** Merges claims for the same requests into one route, and reports where Traefik would choose a different router. */
import { anyHost, coversPath, isGuarded, pathKey, type RouteSpec, routeName } from '../../model/route.ts';
import type { Claim } from './claims.ts';
import { coversHost } from './rule.ts';

const lineOf = ({ location: { place } }: Claim): string => `${place.file}:${place.line}`;
const onlyRedirects = ({ scheme, toHttps, route }: Claim): boolean =>
  route.protocol === 'http' && scheme === 'http' && toHttps;

export function settle(all: readonly Claim[]): RouteSpec[] {
  const secured = new Set(all.filter(({ scheme }) => scheme === 'https').map(({ route }) => route.host));
  // If a host also has a TLS router, assume its other routers are for plain HTTP.
  const claims = all.map(
    (one): Claim =>
      one.scheme === 'unknown' && secured.has(one.route.host) ? { ...one, scheme: 'http' } : one,
  );
  const serving = claims.filter((one) => !onlyRedirects(one));
  for (const { route, location } of claims.filter(onlyRedirects)) {
    if (serving.some((one) => coversHost(route.host ?? '', one.route.host ?? ''))) continue;
    location.warn(
      'This router only redirects to HTTPS, but there is no matching HTTPS router, so no route is created.',
    );
  }
  const settled = [...Map.groupBy(serving, ({ route }) => routeName(route)).values()].flatMap(oneOf);
  for (const [at, one] of settled.entries())
    for (const other of settled.slice(0, at)) compareOrder(one, other);
  return settled.map(({ route }) => route);
}

/** Excludes entry point settings, because one route serves all entry points. */
const textOf = ({ route }: Claim): string =>
  JSON.stringify({ ...route, trustedProxies: undefined, timeoutMs: undefined });
const sameAs = (a: Claim, b: Claim): boolean => textOf(a) === textOf(b);

function ofEntryPoints(claims: readonly Claim[]): Pick<RouteSpec, 'trustedProxies' | 'timeoutMs'> {
  const trustedProxies = [...new Set(claims.flatMap(({ route }) => route.trustedProxies ?? []))];
  const timeoutMs = Math.max(...claims.map(({ route }) => route.timeoutMs ?? 0));
  return { ...(trustedProxies.length > 0 && { trustedProxies }), ...(timeoutMs > 0 && { timeoutMs }) };
}

function oneOf(claims: readonly Claim[]): Claim[] {
  const [first] = claims.toSorted(
    (a, b) => Number(a.scheme === 'http') - Number(b.scheme === 'http') || b.priority - a.priority,
  );
  if (first === undefined) return [];
  const { route, location } = first;
  for (const other of claims.filter((one) => !sameAs(one, first))) {
    const both = `This router and the one at ${lineOf(first)} both match ${routeName(route)}`;
    if (other.scheme === 'http' && first.scheme === 'https')
      other.location.warn(`${both}. Plain HTTP is redirected to the HTTPS router.`);
    else if (other.priority < first.priority)
      other.location.warn(`${both}. The other router takes precedence, as in Traefik.`);
    else
      other.location.refuse(
        `${both}, with different services or settings. Remove one, or give one a higher priority.`,
      );
  }
  if (route.protocol === 'tcp') return [first];
  const same = claims.filter((one) => sameAs(one, first));
  const schemes = new Set(same.map(({ scheme }) => scheme));
  let https: RouteSpec['https'] = schemes.has('http') ? (schemes.has('https') ? 'both' : 'off') : 'redirect';
  if (first.scheme === 'unknown' && !first.toHttps) {
    https = route.users === undefined ? 'both' : 'redirect';
    const how =
      https === 'both' ? 'serves both HTTP and HTTPS' : 'redirects to HTTPS because it is password-protected';
    if (route.host !== anyHost) location.note(`Traefik's entry points are not defined, so the route ${how}.`);
  }
  if (route.host === anyHost && https === 'redirect')
    location.warn(
      'This route matches any hostname, so it cannot have a TLS certificate and serves plain HTTP. Specify a hostname to use HTTPS.',
    );
  return [
    { ...first, route: { ...route, ...ofEntryPoints(same), https: route.host === anyHost ? 'off' : https } },
  ];
}

const overlap = (covers: typeof coversPath, a: string, b: string): boolean => covers(a, b) || covers(b, a);

/** Skep takes the narrowest host, and then the longest path. Traefik takes the longest rule. */
function compareOrder(a: Claim, b: Claim): void {
  const [hostA = anyHost, hostB = anyHost] = [a.route.host, b.route.host];
  if (
    a.route.listen !== b.route.listen ||
    !overlap(coversHost, hostA, hostB) ||
    !overlap(coversPath, a.route.path, b.route.path)
  )
    return;
  const isANarrower =
    hostA === hostB ? pathKey(a.route.path).length > pathKey(b.route.path).length : coversHost(hostB, hostA);
  const [winner, loser] = isANarrower ? [a, b] : [b, a];
  const schemes = [winner.route.https, loser.route.https];
  const text = `In Traefik, the router at ${lineOf(loser)} handles requests that Skep would send to ${routeName(winner.route)}`;
  // Routes are not isolated by scheme: each serves plain HTTP, and one with HTTPS off still serves it once its host has
  // a certificate.
  const isApart = schemes.includes('off') && schemes.includes('redirect');
  if (
    !(
      loser.priority > winner.priority ||
      (isApart && winner.route.https === 'off' && winner.route.protocol === 'http')
    )
  )
    return;
  const guardsOf = ({ route }: Claim): string =>
    JSON.stringify([route.users, route.allowFrom, route.forwardAuth]);
  if (isGuarded(loser.route) && guardsOf(loser) !== guardsOf(winner)) {
    winner.location.refuse(
      `${text}, and that router restricts access. Give this router the same middlewares, or the same entry points and a higher priority.`,
    );
  } else winner.location.warn(`${text}. Skep prefers the most specific hostname, then the longest path.`);
}
