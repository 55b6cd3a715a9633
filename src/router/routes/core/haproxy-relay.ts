/**
 * Keeps clients from sending a write twice.
 *
 * When an instance closes without an answer, HAProxy says 502 only to the first request of a client's connection. For a
 * later one it closes too, or says REFUSED_STREAM over HTTP/2, where every request counts as a later one. Clients take
 * both to mean that nothing has arrived, and send the request again. No option changes that.
 *
 * So such a write takes a second way through HAProxy, on a connection of its own. There it is the first request, and gets
 * a new connection to the instance. Reads keep the short way, where haproxy-unanswered.ts answers for them. That is not
 * enough for a write: it misses an end after `100 Continue`, and a shared connection may close just as the write arrives.
 */
import { grpcIntoRelay, grpcOutOfRelay } from './haproxy-grpc.ts';
import { type Line, quoted, section } from './haproxy-text.ts';

export type Scheme = 'http' | 'https';

const relayName = (scheme: Scheme): string => `relayed-${scheme}`;

const isLaterWrite = '!{ method GET HEAD OPTIONS } !{ http_first_req }';

/** These come before all other rules of a frontend, which apply on the second way. */
export const toRelay = (scheme: Scheme): Line[] => [
  `http-request allow if ${isLaterWrite}`,
  `use_backend to-${relayName(scheme)} if ${isLaterWrite}`,
];

/** @param rules those of the frontend that the request came to */
export function relaySections(scheme: Scheme, folder: string, rules: readonly Line[]): string[] {
  const name = relayName(scheme);
  const socket = quoted(`unix@${folder}/to-${scheme}.sock`);
  return [
    section(`backend to-${name}`, [
      'option http-server-close',
      'option abortonclose',
      // The route has the limit that counts.
      'timeout server 24d',
      grpcOutOfRelay,
      `server relay ${socket} send-proxy-v2`,
    ]),
    section(`frontend ${name}`, [
      `bind ${socket} user haproxy mode 600 accept-proxy`,
      grpcIntoRelay,
      ...rules,
    ]),
  ];
}
