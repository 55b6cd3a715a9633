/** Generates a route's HAProxy sections: access control and request forwarding. */
import { anyHost, barePath, type RouteSpec, routeName } from '../../../model/route.ts';
import { type CertificateFiles, isSecured } from './haproxy-certificates.ts';
import { headerLimit, silenceRules } from './haproxy-limits.ts';
import { loginHeaderRemovals, loginRules } from './haproxy-login.ts';
import { passwordRules, passwordSections } from './haproxy-passwords.ts';
import { tidyPath } from './haproxy-paths.ts';
import { shortlyShared } from './haproxy-pool.ts';
import { refuseLeadingDots, rewriteRules } from './haproxy-rewrite.ts';
import { routeId, serviceServer, type Target } from './haproxy-targets.ts';
import { type Line, page, quoted, section } from './haproxy-text.ts';
import { addressAcl, trustRules } from './haproxy-trust.ts';
import { unansweredRules } from './haproxy-unanswered.ts';

/** Each target has its own cookie, so stickiness also pins a client to its target. */
export function cookieName({ backend }: Target): string {
  let hash = 0x811c9dc5;
  for (const sign of backend) hash = Math.imul(hash ^ sign.charCodeAt(0), 0x01000193);
  return `skep-${(hash >>> 0).toString(36)}`;
}

/** The configuration sections shared by all targets of a route. */
export function sharedSections(route: RouteSpec): Line[] {
  const { rateLimit, protocol } = route;
  const counter = protocol === 'http' ? 'http_req_rate' : 'conn_rate';
  return [
    ...passwordSections(route),
    rateLimit !== undefined &&
      section(`backend ${routeId(route)}:rate`, [
        `stick-table type ipv6 size 100k expire 10s store ${counter}(1s)`,
      ]),
  ];
}

/**
 * The backend for a route with no usable target, so its requests do not fall through to a route with a shorter path.
 */
export const closedSection = (route: RouteSpec, why: string): string =>
  section(
    `backend ${routeId(route)}:closed`,
    route.protocol === 'tcp'
      ? ['mode tcp']
      : [`http-request return status 503 ${page(`${routeName(route)} is down: ${why}.`)}`],
  );

/** @param logins all routes that have a login service */
export function targetSection(
  target: Target,
  slots: number,
  certificates: CertificateFiles,
  logins: readonly RouteSpec[],
): string {
  const { route } = target;
  const rules =
    route.protocol === 'tcp'
      ? tcpRules(route)
      : [
          ...trustRules(route),
          ...guards(route, certificates),
          ...loginHeaderRemovals(target, logins),
          ...loginRules(route),
          redirecting(route),
          ...bodyLimit(route),
          ...silenceRules(route),
          ...passing(route),
          ...rewriteRules(route),
          ...errorPages(target),
          ...cookie(target),
        ];
  return section(`backend ${target.backend}`, [
    ...(route.allowFrom === undefined ? [] : addressAcl('guest', route.allowFrom)),
    ...rules,
    ...servers(target, slots),
  ]);
}

function tcpRules(route: RouteSpec): Line[] {
  const { allowFrom, rateLimit, timeoutMs, sticky } = route;
  return [
    'mode tcp',
    timeoutMs !== undefined && `timeout tunnel ${timeoutMs}`,
    allowFrom !== undefined && 'tcp-request content reject unless guest',
    rateLimit !== undefined && `tcp-request content track-sc0 src table ${routeId(route)}:rate`,
    rateLimit !== undefined && `tcp-request content reject if { sc0_conn_rate gt ${rateLimit} }`,
    ...(sticky === true ? ['balance source', 'hash-type consistent'] : []),
  ];
}

/** The password check comes last, so clients are not prompted without TLS and guesses are rate-limited. */
function guards(route: RouteSpec, certificates: CertificateFiles): Line[] {
  const { allowFrom, rateLimit, https, host = anyHost } = route;
  const id = routeId(route);
  return [
    allowFrom !== undefined &&
      `http-request deny status 403 ${page('Access from your IP address is not allowed.')} unless guest`,
    host !== anyHost &&
      https === 'redirect' &&
      `http-request redirect prefix https://%[req.fhdr(host),host_only] code 308 if !{ req.hdr(x-forwarded-proto) -m str https } ${isSecured(`str(${host})`, certificates)}`,
    rateLimit !== undefined && `http-request track-sc0 src table ${id}:rate`,
    rateLimit !== undefined &&
      `http-request deny status 429 hdr retry-after 1 ${page('Too many requests.')} if { sc0_http_req_rate gt ${rateLimit} }`,
    ...passwordRules(route),
  ];
}

function redirecting({ redirect }: RouteSpec): Line {
  if (redirect === undefined) return false;
  const { to, keepPath, permanent } = redirect;
  const rule = `http-request redirect ${keepPath ? 'prefix' : 'location'} ${quoted(to.replaceAll('%', '%%'))}`;
  return `${rule} code ${permanent ? 308 : 307}`;
}

/** HAProxy cannot measure a streaming body, so Content-Length is required. */
function bodyLimit({ maxBodyBytes: most }: RouteSpec): Line[] {
  if (most === undefined) return [];
  return [
    'acl sized req.hdr(content-length) -m found',
    `http-request deny status 413 ${page(`The request body must not exceed ${most} bytes.`)} if { req.hdr_val(content-length) gt ${most} }`,
    // A WebSocket over HTTP/2 looks like a body that never begins.
    'http-request wait-for-body time 30s at-least 1 unless sized or { fc_http_major 2 } { req.hdr(upgrade) -m found }',
    `http-request deny status 411 ${page('A Content-Length header is required for requests with a body.')} if !sized { req.body_size gt 0 }`,
  ];
}

function passing({
  path: pattern,
  stripPath,
  rewrite,
  requestHeaders = [],
  responseHeaders = [],
}: RouteSpec): Line[] {
  const path = barePath(pattern);
  const strips = stripPath === true && path !== '';
  return [
    // A request whose client has given up is not delivered later.
    'option abortonclose',
    (strips || rewrite !== undefined) && tidyPath,
    strips && `http-request replace-path '^.{${path.length}}/?(.*)' '/\\1'`,
    strips && pattern.endsWith('*') && refuseLeadingDots,
    strips && `http-request add-header X-Forwarded-Prefix ${quoted(path)}`,
    ...requestHeaders.map((one) => `http-request ${headerAction(one)}`),
    ...responseHeaders.map((one) => `http-after-response ${headerAction(one)}`),
  ];
}

const headerAction = ({ name, value }: { readonly name: string; readonly value: string }): string =>
  value === '' ? `del-header ${name}` : `set-header ${name} ${quoted(value.replaceAll('%', '%%'))}`;

function errorPages({ route, guid }: Target): Line[] {
  const name = routeName(route);
  const texts = {
    502: `${name} failed: an instance of ${guid} returned an invalid response. Response headers are limited to ${headerLimit}.`,
    503: `${name} is down: no instance of ${guid} is responding. Try again later.`,
    504: `${name} timed out: an instance of ${guid} did not respond in time.`,
  };
  return [
    ...Object.entries(texts).map(([status, text]) => `http-error status ${status} ${page(text)}`),
    ...unansweredRules(texts),
  ];
}

const hasCookie = ({ sticky, protocol }: RouteSpec): boolean => sticky === true && protocol === 'http';

function cookie(target: Target): Line[] {
  if (!hasCookie(target.route)) return [];
  const name = cookieName(target);
  return [
    `cookie ${name} insert indirect nocache httponly dynamic attr SameSite=Lax`,
    `dynamic-cookie-key ${name}`,
    // Do not pin a client to the fallback service address, which can reach any instance.
    `http-after-response replace-header set-cookie '^${name}=${serviceServer}(.*)' '${name}=none\\1'`,
  ];
}

function servers({ route, at, instances }: Target, slots: number): Line[] {
  const own = `${slots > 0 ? ' backup' : ''}${hasCookie(route) ? ` cookie ${serviceServer}` : ''}`;
  return [
    route.proxyProtocol !== undefined &&
      `default-server send-proxy${route.proxyProtocol === 'v2' ? '-v2' : ''}`,
    route.http2 === true && 'default-server proto h2',
    `server ${serviceServer} ${at}${own} ${shortlyShared}`,
    ...Array.from(
      { length: slots },
      (_, slot) => `server slot${slot} ${instances[slot]?.at ?? `127.0.0.1:${slot + 1} disabled`}`,
    ),
  ];
}
