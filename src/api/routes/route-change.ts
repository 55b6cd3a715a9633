/** Applies a change to a route and validates the result. */
import { SkepError } from '../../base/core/errors.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { hashKindOf, isTooSlow } from '../../model/password-hash.ts';
import { anyHost, headerBytes, type RouteSpec, routeName, routeSpecSchema } from '../../model/route.ts';
import type { RouteChange } from './edge-routes.ts';

export type RoutePlace = Pick<RouteSpec, 'protocol' | 'host' | 'path' | 'listen'>;
/** The TCP ports behind the service address of an LRP. `declared` leaves out those that only its image names. */
export type PortsOf = (guid: ProcessGuid) => { readonly declared: number[]; readonly all: number[] };

const refusal = (field: string, message: string, hint: string): SkepError =>
  new SkepError('InvalidRequest', message, { field, hint });

export function changedRoute(
  place: RoutePlace,
  before: RouteSpec | undefined,
  change: RouteChange,
  portsOf: PortsOf,
): RouteSpec {
  const inSmall = (name: string): string => name.toLowerCase();
  const fields = {
    ...((place.protocol === 'tcp' || place.host === anyHost) && { https: 'off' }),
    ...before,
    ...change,
    ...place,
    targets: targetsOf(before?.targets ?? [], change, portsOf),
    users: usersOf(before?.users, change),
    forwardAuth: loginOf(before?.forwardAuth, change.forwardAuth, portsOf),
    requestHeaders: merged(before?.requestHeaders, change.requestHeaders, inSmall),
    responseHeaders: merged(before?.responseHeaders, change.responseHeaders, inSmall),
  };
  const set = Object.entries(fields).filter(([, value]) => (value ?? false) !== false);
  const { data: route } = routeSpecSchema.safeParse(Object.fromEntries(set));
  if (route === undefined)
    throw refusal(
      'name',
      'a route can have at most 256 users, 32 request headers and 32 response headers',
      'remove some first',
    );
  refuseUseless(route);
  // Earlier releases allowed larger headers, and those routes must remain editable.
  if (before === undefined || headerBytes(route) > headerBytes(before)) refuseLargeHeaders(route);
  return route;
}

export const headersMaxBytes = 8_192;

export function refuseLargeHeaders(route: RouteSpec): void {
  if (headerBytes(route) <= headersMaxBytes) return;
  throw refusal(
    'name',
    `the request or response headers of ${routeName(route)} exceed ${headersMaxBytes / 1_024} KiB, which would increase memory use for all connections`,
    'set large headers in the application instead',
  );
}

function merged<T extends { readonly name: string }>(
  before: T[] | undefined,
  given: T[] | null | undefined,
  keyOf: (name: string) => string = String,
): T[] | undefined {
  if (given === null) return undefined;
  if (given === undefined) return before;
  return [...new Map([...(before ?? []), ...given].map((one) => [keyOf(one.name), one])).values()];
}

function targetsOf(
  before: RouteSpec['targets'],
  change: RouteChange,
  portsOf: PortsOf,
): RouteSpec['targets'] {
  const named = change.targets ?? before.map(({ guid, weight }) => ({ guid, weight, port: undefined }));
  const targets = named.map(({ guid, port = change.port, weight = 100 }, at) => {
    if (named.findIndex((one) => one.guid === guid) !== at)
      throw refusal('targets', `${guid} is specified more than once`, 'remove the duplicate');
    const had = before.find((one) => one.guid === guid)?.port;
    const stays = had !== undefined && (port ?? had) === had;
    return { guid, port: stays ? had : portFor(guid, port, portsOf(guid)), weight };
  });
  if (targets.some(({ weight }) => weight > 0)) return targets;
  throw refusal(
    'targets',
    'all weights are 0, so no service would receive requests',
    'set at least one weight above 0',
  );
}

/** Keeps the auth headers when the service changes, because clients could otherwise spoof them. */
function loginOf(
  before: RouteSpec['forwardAuth'],
  given: RouteChange['forwardAuth'],
  portsOf: PortsOf,
): RouteSpec['forwardAuth'] {
  if (given === null) return undefined;
  if (given === undefined) return before;
  const { guid, port, path = '/', headers = before?.headers ?? [] } = given;
  const place =
    guid === undefined
      ? before
      : { guid, port: portFor(guid, port, portsOf(guid), `--forward-auth ${guid}:`), path };
  if (place === undefined)
    throw refusal(
      'forwardAuth',
      'the route has no forward auth service',
      'specify the service with --forward-auth SERVICE:PORT/PATH',
    );
  return { guid: place.guid, port: place.port, path: place.path, ...(headers.length > 0 && { headers }) };
}

function portFor(
  guid: string,
  port: number | undefined,
  { declared, all }: ReturnType<PortsOf>,
  flag = '--port ',
): number {
  const expose = `skep update ${guid} --expose ${port ?? 'PORT'}`;
  const [only, second] = declared.length > 0 ? declared : all;
  if (only === undefined)
    throw refusal('port', `${guid} does not expose a TCP port to route to`, `expose a port: ${expose}`);
  if (port === undefined && second === undefined) return only;
  if (port === undefined)
    throw refusal(
      'port',
      `${guid} exposes multiple ports: ${all.join(', ')}`,
      `specify a port, for example: ${flag}${only}`,
    );
  if (all.includes(port)) return port;
  throw refusal(
    'port',
    `${guid} does not expose port ${port} (exposed: ${all.join(', ')})`,
    `use another port, or expose this one: ${expose}`,
  );
}

export function refuseHash({ name, hash }: { readonly name: string; readonly hash: string }): void {
  if (hashKindOf(hash) !== undefined) return;
  const why = isTooSlow(hash)
    ? 'takes too much CPU time to verify and would delay other requests'
    : 'is not in htpasswd format';
  throw refusal(
    'users',
    `the password hash for ${name} ${why}`,
    `generate the hash with 'htpasswd -5', or enter the password interactively with --user ${name}`,
  );
}

function usersOf(before: RouteSpec['users'], { users, removeUsers = [] }: RouteChange): RouteSpec['users'] {
  for (const user of users ?? []) refuseHash(user);
  const names = (before ?? []).map(({ name }) => name);
  const unknown = removeUsers.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw refusal(
      'removeUsers',
      `user ${JSON.stringify(unknown)} not found on this route`,
      `existing users: ${names.join(', ') || 'none'}`,
    );
  const left = merged(before, users)?.filter(({ name }) => !removeUsers.includes(name));
  if (left?.length !== 0) return left;
  throw refusal(
    'removeUsers',
    'removing the last user would leave the route without a password',
    'to disable basic authentication, use --no-password',
  );
}

const onlyHttp = {
  stripPath: 'paths',
  sticky: 'cookies',
  maxBodyBytes: 'body size limits',
  users: 'passwords',
  redirect: 'redirects',
  requestHeaders: 'headers',
  responseHeaders: 'headers',
  http2: 'HTTP/2',
  trustedProxies: 'headers',
  rewrite: 'path rewriting',
  forwardAuth: 'forward auth',
} as const;

/** Rejects settings that would have no effect, because they could be mistaken for protection. */
export function refuseUseless(route: RouteSpec): void {
  const name = routeName(route);
  if (route.endsTls === true && (route.protocol === 'http' || route.host === undefined))
    throw refusal('endsTls', `${name} is not a TCP route with a hostname`, 'remove that option');
  if (route.host === anyHost && (route.protocol === 'tcp' || route.https !== 'off'))
    throw refusal(
      'https',
      'a catch-all route supports only plain HTTP, because no certificate can cover all hostnames',
      'specify a hostname',
    );
  if (route.protocol === 'http') {
    if (route.stripPath !== true || route.path !== '') return;
    throw refusal(
      'stripPath',
      `${name} has no path prefix to strip`,
      `remove that option, or specify a path: ${name}/api`,
    );
  }
  const hint = 'remove that option, or omit the port to create an HTTP route';
  if (route.https !== 'off')
    throw refusal('https', `${name} is a TCP route, so TLS is handled by the service itself`, hint);
  for (const [field, what] of Object.entries(onlyHttp))
    if (field in route) throw refusal(field, `${name} is a TCP route, which does not support ${what}`, hint);
}
