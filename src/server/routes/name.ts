/** Parses a route name as users type or paste it. */
import { domainToASCII } from 'node:url';
import type { RoutePlace } from '../../api/routes/route-change.ts';
import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import { anyHost, coversPath, pathKey, type Route, routeHostSchema, routeShape } from '../../model/route.ts';
import type { ClusterState } from '../../store/core/state.ts';

const forms =
  'use shop.example.com, *.example.com or shop.example.com/api. For TCP: :5432 or db.example.com:443';
const parts = /^(?:(https?):\/\/)?([^:/?#\\%]*)(?::(\d{1,5}))?(\/[^?#]*)?(?:[?#].*)?$/i;

const wrong = (text: string, why: string, hint = forms): SkepError =>
  new SkepError('InvalidRequest', `${JSON.stringify(text.replace(/[^/]*@/, '…@').slice(0, 100))} ${why}`, {
    field: 'name',
    hint,
  });

/** Parses a URL that a client might request, allowing any path. */
export function parseVisit(text: string): RoutePlace {
  const [, scheme, typed, port, path = ''] = parts.exec(text.trim()) ?? [];
  if (typed === undefined) throw wrong(text, 'is not a valid route name');
  const host = domainToASCII(typed).replace(/\.$/, '');
  const isTcp = port !== undefined && scheme === undefined && path === '';
  // Rejects a bare number, which would be parsed as an IP address.
  if (/^\d+$/.test(typed) || (!routeHostSchema.safeParse(host).success && typed !== (isTcp ? '' : anyHost)))
    throw wrong(text, 'does not start with a valid hostname');
  if (isTcp) {
    if (!routeShape.listen.safeParse(Number(port)).success)
      throw wrong(text, 'requires a port between 1 and 65535');
    return { protocol: 'tcp', ...(host !== '' && { host }), path, listen: Number(port) };
  }
  if (port !== undefined && port !== '80' && port !== '443')
    throw wrong(
      text,
      'includes a port, but HTTP routes always use 80 and 443',
      'remove the port. To select the container port, use --port',
    );
  return { protocol: 'http', host, path: path.replace(/\/+/g, '/').replace(/\/\*?$/, '') };
}

export function parseRouteName(text: string): RoutePlace {
  const place = parseVisit(text);
  if (routeShape.path.safeParse(place.path).success && !/\/\.\.?(\/|\$?$)/.test(place.path)) return place;
  throw wrong(
    text,
    'has an invalid path',
    'a path can have up to 256 characters: letters, digits and . _ ~ @ + - separated by slashes',
  );
}

/** Matches as the edge hosts do: exact hostname before wildcard, then longest path. */
export function routeFor({ edge }: ClusterState, { host = '', path, listen }: RoutePlace): Route | undefined {
  const asked = /[*$]$/.test(path) ? path : `${path || '/'}$`;
  const fitting = [...edge.routes.values()]
    .map(({ value }) => value)
    .filter((route) => route.listen === listen && coversPath(route.path, asked))
    .sort((a, b) => pathKey(b.path).length - pathKey(a.path).length);
  for (const one of [host, host.replace(/^[^.]+\./, '*.'), anyHost, undefined]) {
    const found = fitting.find((route) => route.host === one);
    if (found !== undefined) return found;
  }
  return undefined;
}

export function noSuchRoute({ edge }: ClusterState, name: string): SkepError {
  const hint = didYouMean(name, edge.routes.keys()) ?? "list routes with 'skep routes'";
  return new SkepError('ResourceNotFound', `route ${name} not found`, { field: 'name', hint });
}
