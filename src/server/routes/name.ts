/** Reads the name of a route as people type or paste it. */
import { domainToASCII } from 'node:url';
import type { RoutePlace } from '../../api/routes/route-change.ts';
import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import { anyHost, coversPath, pathKey, type Route, routeHostSchema, routeShape } from '../../model/route.ts';
import type { ClusterState } from '../../store/core/state.ts';

const forms =
  'write shop.example.com, *.example.com or shop.example.com/api. For TCP: :5432 or db.example.com:443';
const parts = /^(?:(https?):\/\/)?([^:/?#\\%]*)(?::(\d{1,5}))?(\/[^?#]*)?(?:[?#].*)?$/i;

const wrong = (text: string, why: string, hint = forms): SkepError =>
  new SkepError('InvalidRequest', `${JSON.stringify(text.replace(/[^/]*@/, '…@').slice(0, 100))} ${why}`, {
    field: 'name',
    hint,
  });

/** What a client asks for. Its path may be any. */
export function parseVisit(text: string): RoutePlace {
  const [, scheme, typed, port, path = ''] = parts.exec(text.trim()) ?? [];
  if (typed === undefined) throw wrong(text, 'is not the name of a route');
  const host = domainToASCII(typed).replace(/\.$/, '');
  const isTcp = port !== undefined && scheme === undefined && path === '';
  // A bare number would become an IP address.
  if (/^\d+$/.test(typed) || (!routeHostSchema.safeParse(host).success && typed !== (isTcp ? '' : anyHost)))
    throw wrong(text, 'does not begin with a host name');
  if (isTcp) {
    if (!routeShape.listen.safeParse(Number(port)).success) throw wrong(text, 'needs a port from 1 to 65535');
    return { protocol: 'tcp', ...(host !== '' && { host }), path, listen: Number(port) };
  }
  if (port !== undefined && port !== '80' && port !== '443')
    throw wrong(
      text,
      'has a port, but HTTP routes answer on 80 and 443',
      'leave it out. --port names the port of the container',
    );
  return { protocol: 'http', host, path: path.replace(/\/+/g, '/').replace(/\/\*?$/, '') };
}

export function parseRouteName(text: string): RoutePlace {
  const place = parseVisit(text);
  if (routeShape.path.safeParse(place.path).success && !/\/\.\.?(\/|\$?$)/.test(place.path)) return place;
  throw wrong(
    text,
    'has a path that no route can have',
    'use letters, digits and . _ ~ @ + - between the slashes, and 256 characters at most',
  );
}

/** As the edge hosts choose: the exact host before a wildcard, then the longest path. */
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
  const hint = didYouMean(name, edge.routes.keys()) ?? '`skep routes` lists the routes';
  return new SkepError('ResourceNotFound', `there is no route ${name}`, { field: 'name', hint });
}
