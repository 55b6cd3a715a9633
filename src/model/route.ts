/** A route forwards traffic from a hostname or port on the edge hosts to LRP instances. */

import { z } from 'zod';
import { cellIdSchema, processGuidSchema } from './ids.ts';
import { ipRangeSchema, networkRangeSchema } from './ip.ts';
import { rewriteSchema } from './route-rewrite.ts';

const port = z.number().int().min(1).max(65_535);

/** Lowercase ASCII, without a trailing dot. The `*` in `*.example.com` matches one label. */
export const routeHostSchema = z
  .string()
  .max(253)
  .regex(/^(\*\.)?([a-z0-9_-]{1,63}\.)*[a-z0-9_-]{1,63}$/, 'must be a hostname, such as shop.example.com');

/** The catch-all host, which matches hostnames that have no HTTP route. It has no certificate. */
export const anyHost = '*';

export const routeTargetSchema = z.object({
  guid: processGuidSchema,
  /** Container port. */
  port,
  /** Relative share of requests. Use 0 to send none. */
  weight: z.number().int().min(0).max(256).default(100),
});

const headerName = z.string().regex(/^[A-Za-z0-9_-]{1,64}$/, 'is not a valid header name');

const headersSchema = z
  .array(
    z.object({
      name: headerName,
      /** An empty value removes the header. */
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
  /** Path of the auth request, with an optional query string. */
  path: z
    .string()
    .max(1_024)
    .regex(/^\/[!"$-~]*$/, 'must be a path, such as /api/authz/forward-auth')
    .default('/'),
  /** Headers to copy from the auth response to the request. Client-supplied values are never forwarded. */
  headers: z
    .array(headerName.refine((name) => !framing.test(name), 'is a header that forward auth cannot set'))
    .max(32)
    .optional(),
});
export type ForwardAuth = Readonly<z.infer<typeof forwardAuthSchema>>;

export const routeShape = {
  /** `tcp` forwards raw bytes, matching on `listen` and, if `host` is set, on TLS SNI. */
  protocol: z.enum(['http', 'tcp']).default('http'),
  /** Required except for TCP routes. */
  host: z.literal(anyHost).or(routeHostSchema).optional(),
  /**
   * Path prefix, matched by whole segments, such as `/api`. `/api*` also matches `/apis`, and `/api$` only matches
   * `/api`. The longest match wins. Empty matches all paths.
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
  /** Terminates TLS for a TCP route at the edge, so instances receive plaintext. */
  endsTls: z.boolean().optional(),
  /** Redirects clients to this URL instead of proxying. `keepPath` appends the request's path and query. */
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
  /** Checks each request with this authentication service, and only allows it after a 2xx response. */
  forwardAuth: forwardAuthSchema.optional(),
};
export const routeSpecSchema = z.object(routeShape);
export type RouteSpec = Readonly<z.infer<typeof routeSpecSchema>>;

/** Whether the route restricts access. */
export const isGuarded = ({
  users,
  allowFrom,
  forwardAuth,
}: { readonly [Name in 'users' | 'allowFrom' | 'forwardAuth']?: unknown }): boolean =>
  (users ?? allowFrom ?? forwardAuth) !== undefined;

/** In an application's route, a placeholder for the image's only exposed port. */
export const imagePort = 0;

export const applicationRouteSchema = routeSpecSchema.extend({
  targets: z
    .array(
      routeTargetSchema.extend({
        /** Container port, or 0 for the image's only exposed port. */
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

/** Strips the trailing `*` or `$` match modifier. */
export const barePath = (path: string): string => path.replace(/[*$]$/, '');

/** A route matches if the request's `pathKey(PATH$)` starts with the route's key. Paths never contain `?`. */
export function pathKey(path: string): string {
  return barePath(path) + (path.endsWith('$') ? '/?' : path.endsWith('*') ? '' : '/');
}

/** Whether every request that matches `inner` also matches `outer`. */
export const coversPath = (outer: string, inner: string): boolean =>
  pathKey(inner).startsWith(pathKey(outer));

type Place = Pick<RouteSpec, 'host' | 'path' | 'listen'>;

/** Returns the route that currently serves the given host, path and port. */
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
  // The CA validates on port 80 before issuing a certificate.
  if (protocol === 'tcp') return listen === undefined ? [] : endsTls ? [80, listen] : [listen];
  return https === 'off' ? [80] : [80, 443];
}

/** HAProxy reserves this much space in every connection's buffer, regardless of route. */
export const headerBytes = ({ requestHeaders = [], responseHeaders = [] }: RouteSpec): number =>
  Math.max(
    ...[requestHeaders, responseHeaders].map((headers) =>
      headers.reduce((all, { name, value }) => all + name.length + value.length + 8, 0),
    ),
  );

/** A stored route. `at` and `by` record its last change. */
export const routeSchema = z.object({ v: z.literal(1), ...routeShape, at: z.number(), by: z.string() });
export type Route = Readonly<z.infer<typeof routeSchema>>;

/** Runs HAProxy in front of an existing proxy, which keeps ports 80 and 443. */
export const frontSchema = z.strictObject({
  /** Passes client addresses to the existing proxy using the PROXY protocol. */
  proxyProtocol: z.boolean().optional(),
});

/** The ports that HAProxy listens on instead when it fronts an existing proxy. */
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
