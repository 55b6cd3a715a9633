/** A route sends clients from a host name or a port of the edge hosts to the instances of LRPs. */

import { z } from 'zod';
import { cellIdSchema, processGuidSchema } from './ids.ts';
import { ipRangeSchema, networkRangeSchema } from './ip.ts';
import { rewriteSchema } from './route-rewrite.ts';

const port = z.number().int().min(1).max(65_535);

/** In small letters and ASCII, without a dot at the end. `*.example.com` stands for one more label. */
export const routeHostSchema = z
  .string()
  .max(253)
  .regex(/^(\*\.)?([a-z0-9_-]{1,63}\.)*[a-z0-9_-]{1,63}$/, 'must be a hostname, such as shop.example.com');

/** The host of an HTTP route for all names that have no route of their own. It has no certificate. */
export const anyHost = '*';

export const routeTargetSchema = z.object({
  guid: processGuidSchema,
  /** Container port. */
  port,
  /** Its share of the requests among the targets. 0: none. */
  weight: z.number().int().min(0).max(256).default(100),
});

const headerName = z.string().regex(/^[A-Za-z0-9_-]{1,64}$/, 'is not a valid header name');

const headersSchema = z
  .array(
    z.object({
      name: headerName,
      /** Empty: the header is removed. */
      value: z
        .string()
        .max(4_096)
        .regex(/^[ -~]*$/, 'may only contain printable ASCII'),
    }),
  )
  .max(32);

const framing = /^(host|connection|upgrade|te|content.length|transfer.encoding)$/i;

export const forwardAuthSchema = z.strictObject({
  guid: processGuidSchema,
  /** Container port. */
  port,
  /** What the edge asks for, with a query if the service needs one. */
  path: z
    .string()
    .max(1_024)
    .regex(/^\/[!"$-~]*$/, 'must be a path, such as /api/authz/forward-auth')
    .default('/'),
  /** The instance gets these headers from the answer of the login service, and never from the client. */
  headers: z
    .array(headerName.refine((name) => !framing.test(name), 'is a header that forward auth cannot set'))
    .max(32)
    .optional(),
});
export type ForwardAuth = Readonly<z.infer<typeof forwardAuthSchema>>;

export const routeShape = {
  /** `tcp` passes the bytes on as they are: by `listen`, and with a `host` by the server name of TLS. */
  protocol: z.enum(['http', 'tcp']).default('http'),
  /** Only a TCP route may have none. */
  host: z.literal(anyHost).or(routeHostSchema).optional(),
  /**
   * Whole segments at the start of the path, such as `/api`. `/api*` also takes `/apis`, and `/api$` only `/api` itself.
   * The longest one wins. Empty: all paths.
   */
  path: z
    .string()
    .max(256)
    .regex(/^((\/[\w.~@+-]+)+(\*|\/?\$)?|\/\$|)$/, 'must be a path, such as /api')
    .default(''),
  /** Port of the edge hosts for a TCP route. HTTP routes use 80 and 443. */
  listen: port.optional(),
  targets: z.array(routeTargetSchema).min(1).max(16),
  /** `redirect` redirects HTTP to HTTPS once a certificate is available. `off` disables HTTPS. */
  https: z.enum(['redirect', 'both', 'off']).default('redirect'),
  /** `true`: the edge hosts answer TLS for the host of a TCP route, and the instances get plain bytes. */
  endsTls: z.boolean().optional(),
  /** Clients are sent to this address, and no instance gets the request. `keepPath` adds their path and query to it. */
  redirect: z
    .strictObject({
      to: z
        .string()
        .max(1_024)
        .regex(/^https?:\/\/[!-~]+$/, 'must be a URL, such as https://shop.example.com'),
      keepPath: z.boolean().optional(),
      permanent: z.boolean().optional(),
    })
    .optional(),
  /** Strips the route's path prefix from requests. */
  stripPath: z.boolean().optional(),
  /** Enables cookie-based sticky sessions. */
  sticky: z.boolean().optional(),
  /** Also collects request metrics per instance. */
  perInstance: z.boolean().optional(),
  /** Idle timeout while waiting for or reading a response. */
  timeoutMs: z.number().int().min(100).max(86_400_000).optional(),
  /** Maximum request body size. Unlimited by default. */
  maxBodyBytes: z.number().int().min(0).optional(),
  /** Maximum requests per second per client address, on each edge host. */
  rateLimit: z.number().int().min(1).max(1_000_000).optional(),
  /** Users for basic authentication, each with a `hash` in htpasswd format. */
  users: z
    .array(
      z.object({
        name: z.string().regex(/^[\w.@-]{1,64}$/),
        hash: z.string().regex(/^[\w$./=+{}]{13,256}$/),
      }),
    )
    .max(256)
    .optional(),
  /** Allowed client addresses. */
  allowFrom: z.array(networkRangeSchema).max(256).optional(),
  /** Headers to set in requests. An empty value removes one. */
  requestHeaders: headersSchema.optional(),
  /** Headers to set in responses. An empty value removes one. */
  responseHeaders: headersSchema.optional(),
  /** PROXY protocol version for passing client addresses to instances. */
  proxyProtocol: z.enum(['v1', 'v2']).optional(),
  /** Connects to instances with cleartext HTTP/2 (h2c), as required for gRPC. */
  http2: z.boolean().optional(),
  /** Proxies whose `X-Forwarded-For` and `X-Forwarded-Proto` headers are trusted, such as a CDN. */
  trustedProxies: z.array(ipRangeSchema).min(1).max(256).optional(),
  /** Path rewrite rules, applied in order after `stripPath`. */
  rewrite: z.array(rewriteSchema).min(1).max(8).optional(),
  /** The edge asks this login service about each request. Only an answer 2xx lets the request in. */
  forwardAuth: forwardAuthSchema.optional(),
};
export const routeSpecSchema = z.object(routeShape);
export type RouteSpec = Readonly<z.infer<typeof routeSpecSchema>>;

/** Release 0.1.0 does not know these, and would serve the route without them. */
export const laterRouteFields = ['http2', 'trustedProxies', 'rewrite', 'forwardAuth'] as const;

export const hasLaterFields = (route: RouteSpec): boolean =>
  laterRouteFields.some((field) => route[field] !== undefined);

/** Whether the route keeps some clients out. */
export const isGuarded = ({
  users,
  allowFrom,
  forwardAuth,
}: { readonly [Name in 'users' | 'allowFrom' | 'forwardAuth']?: unknown }): boolean =>
  (users ?? allowFrom ?? forwardAuth) !== undefined;

/** In the route of an application, this port stands for the only one that the image names. */
export const imagePort = 0;

export const applicationRouteSchema = routeSpecSchema.extend({
  targets: z
    .array(
      routeTargetSchema.extend({
        /** Port of the container. 0: the only one that its image names. */
        port: z.number().int().min(imagePort).max(65_535),
      }),
    )
    .min(1)
    .max(16),
});

/** `shop.example.com/api`, `:5432` or `db.example.com:443`. No two routes have the same name. */
export const routeName = ({
  host = '',
  path,
  listen,
}: Pick<RouteSpec, 'host' | 'path' | 'listen'>): string =>
  listen === undefined ? `${host}${path}` : `${host}:${listen}`;

/** The path without the sign that says how it matches. */
export const barePath = (path: string): string => path.replace(/[*$]$/, '');

/** A route takes a request if the request's `pathKey(PATH$)` begins with the route's. No path holds a `?`. */
export function pathKey(path: string): string {
  return barePath(path) + (path.endsWith('$') ? '/?' : path.endsWith('*') ? '' : '/');
}

/** Whether every request for the second path also fits the first. */
export const coversPath = (outer: string, inner: string): boolean =>
  pathKey(inner).startsWith(pathKey(outer));

type Place = Pick<RouteSpec, 'host' | 'path' | 'listen'>;

/** The route among `all` that gets the requests for a place today. */
export function servingRoute<T extends Place>(
  all: readonly T[],
  { host = '', path, listen }: Place,
): T | undefined {
  const hosts = [host, host.replace(/^[^.]+/, '*'), anyHost, ''];
  return hosts.flatMap((host) =>
    all
      .filter(
        (route) => (route.host ?? '') === host && route.listen === listen && coversPath(route.path, path),
      )
      .sort((a, b) => pathKey(b.path).length - pathKey(a.path).length),
  )[0];
}

/** Whether the edge hosts need a certificate for the route's host. */
export const needsCertificate = ({ protocol, https, host, endsTls }: RouteSpec): boolean =>
  protocol === 'tcp' ? endsTls === true : https !== 'off' && host !== anyHost;

/** The ports of the edge hosts that the route needs. */
export function edgePortsOf({
  protocol,
  listen,
  https,
  endsTls,
}: Pick<RouteSpec, 'protocol' | 'listen' | 'https' | 'endsTls'>): number[] {
  // The CA asks on port 80 before it gives a certificate.
  if (protocol === 'tcp') return listen === undefined ? [] : endsTls ? [80, listen] : [listen];
  return https === 'off' ? [80] : [80, 443];
}

/** HAProxy keeps this much room in the buffer of every connection, whichever route it is for. */
export const headerBytes = ({ requestHeaders = [], responseHeaders = [] }: RouteSpec): number =>
  Math.max(
    ...[requestHeaders, responseHeaders].map((headers) =>
      headers.reduce((all, { name, value }) => all + name.length + value.length + 8, 0),
    ),
  );

/** The record: `at` and `by` say when it was last changed, and by whom. */
export const routeSchema = z.object({ v: z.literal(1), ...routeShape, at: z.number(), by: z.string() });
export type Route = Readonly<z.infer<typeof routeSchema>>;

/** HAProxy stands in front of an old proxy, which keeps the ports 80 and 443. */
export const frontSchema = z.strictObject({
  /** `true`: the old proxy learns the address of the client by the PROXY protocol. */
  proxyProtocol: z.boolean().optional(),
});

/** Where HAProxy listens then, in place of each port. */
export const frontPorts = { 80: 7455, 443: 7456 } as const;
export const isWebPort = (port: number): port is keyof typeof frontPorts => port in frontPorts;

export const edgeSettingsSchema = z.object({
  v: z.literal(1),
  /** Hosts that accept incoming traffic. Defaults to the servers. */
  hosts: z.array(cellIdSchema).min(1).max(64).optional(),
  /** Load balancers that send the PROXY protocol. */
  proxyFrom: z.array(networkRangeSchema).max(64).default([]),
  front: frontSchema.optional(),
});
export type EdgeSettings = Readonly<z.infer<typeof edgeSettingsSchema>>;
