/** Header size limits and inactivity timeouts for requests and responses. */
import type { RouteSpec } from '../../../model/route.ts';
import { type Line, page } from './haproxy-text.ts';

/** Fits a 64 KiB cookie plus typical other headers. */
const headersMaxBytes = 65 * 1_024;
const headersMax = 1_000;
export const headerLimit = `64 KB or ${headersMax} lines`;

/**
 * The buffer exceeds the header limit, because HAProxy must read oversized headers to report them. A connection holds a
 * buffer only while it has pending data.
 * @param added the bytes that routes may add to the headers
 */
export function bufferSizes(added: number): Line[] {
  return [
    `tune.bufsize ${80 * 1_024 + 2 * added}`,
    `tune.maxrewrite ${1_024 + added}`,
    // Leaves headroom for the request line and the headers that Skep adds.
    `tune.http.maxhdr ${headersMax + 100}`,
  ];
}

/** Must run in the frontend before any headers are added. */
export const headerRule = `http-request deny status 431 ${page(`Request headers must not exceed ${headerLimit}.`)} if { req.hdrs,length gt ${headersMaxBytes} }`;

const silenceMs = 60_000;
export const streamSilenceMs = 3_600_000;
/** The timeout for open-ended streams. Updates recognize such streams by this value and do not wait for them. */
const endlessSilence = '24h';

/** HAProxy 2.6 has one client timeout per port, so use the longest of any route. */
export function silenceDefaults(routes: readonly RouteSpec[]): Line[] {
  const own = routes.map(({ protocol, timeoutMs = 0 }) => (protocol === 'http' ? timeoutMs : 0));
  return [
    `timeout client ${Math.max(silenceMs, ...own)}`,
    `timeout server ${silenceMs}`,
    `timeout tunnel ${endlessSilence}`,
  ];
}

/** Returns the timeout rules for a route's backend. */
export function silenceRules({ timeoutMs }: RouteSpec): Line[] {
  if (timeoutMs !== undefined) return [`timeout server ${timeoutMs}`];
  return [
    'acl wants-events req.fhdr(accept) -m sub text/event-stream',
    `http-request set-timeout server ${streamSilenceMs} if wants-events`,
    // Matches a browser's EventSource, which reconnects automatically.
    `http-request set-timeout server ${endlessSilence} if wants-events { method GET }`,
    '.if version_atleast(2.9)',
    `http-response set-timeout server ${streamSilenceMs} if { res.hdr(content-type) -m beg text/event-stream } { cur_server_timeout lt ${streamSilenceMs} }`,
    '.endif',
  ];
}
