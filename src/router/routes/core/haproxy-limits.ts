/** How large the headers of a request or an answer may be, and how long its two sides may be silent. */
import type { RouteSpec } from '../../../model/route.ts';
import { type Line, page } from './haproxy-text.ts';

/** A cookie of 64 KiB leaves room for the usual other headers. */
const headersMaxBytes = 65 * 1_024;
const headersMax = 1_000;
export const headerLimit = `64 KB or ${headersMax} lines`;

/**
 * HAProxy must read headers that are too large before it can say so, so the buffer has more room than the limit. A
 * connection has a buffer only while data waits in it.
 *
 * @param added the bytes that routes may add to the headers
 */
export function bufferSizes(added: number): Line[] {
  return [
    `tune.bufsize ${80 * 1_024 + 2 * added}`,
    `tune.maxrewrite ${1_024 + added}`,
    // The first line and the headers that Skep adds count too.
    `tune.http.maxhdr ${headersMax + 100}`,
  ];
}

/** For a frontend, before it adds headers. */
export const headerRule = `http-request deny status 431 ${page(`Request headers must not exceed ${headerLimit}.`)} if { req.hdrs,length gt ${headersMaxBytes} }`;

const silenceMs = 60_000;
export const streamSilenceMs = 3_600_000;
/** For what never ends by itself. Updates know it by this limit, and do not wait for it. */
const endlessSilence = '24h';

/** HAProxy 2.6 has one limit for all clients of a port, so the most patient route counts. */
export function silenceDefaults(routes: readonly RouteSpec[]): Line[] {
  const own = routes.map(({ protocol, timeoutMs = 0 }) => (protocol === 'http' ? timeoutMs : 0));
  return [
    `timeout client ${Math.max(silenceMs, ...own)}`,
    `timeout server ${silenceMs}`,
    `timeout tunnel ${endlessSilence}`,
  ];
}

/** For the backend of a route. */
export function silenceRules({ timeoutMs }: RouteSpec): Line[] {
  if (timeoutMs !== undefined) return [`timeout server ${timeoutMs}`];
  return [
    'acl wants-events req.fhdr(accept) -m sub text/event-stream',
    `http-request set-timeout server ${streamSilenceMs} if wants-events`,
    // The EventSource of a browser, which connects again by itself.
    `http-request set-timeout server ${endlessSilence} if wants-events { method GET }`,
    '.if version_atleast(2.9)',
    `http-response set-timeout server ${streamSilenceMs} if { res.hdr(content-type) -m beg text/event-stream } { cur_server_timeout lt ${streamSilenceMs} }`,
    '.endif',
  ];
}
