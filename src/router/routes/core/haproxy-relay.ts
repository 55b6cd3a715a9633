/**
 * Prevents clients from sending a write twice.
 * If an instance closes without responding, HAProxy returns 502 only for the first request on a client connection. For
 * later ones it closes the connection, or sends REFUSED_STREAM over HTTP/2, where no request counts as the first.
 * Clients then assume that nothing arrived and retry. No option changes this.
 * Such writes therefore make a second pass through HAProxy as the first request on a new connection, and get a new
 * connection to the instance. Reads skip the relay and rely on haproxy-unanswered.ts. That is not enough for writes: it
 * misses a close after `100 Continue`, and a pooled connection may close just as the write arrives.
 */
import { grpcIntoRelay, grpcOutOfRelay } from './haproxy-grpc.ts';
import { type Line, quoted, section } from './haproxy-text.ts';

export type Scheme = 'http' | 'https';

const relayName = (scheme: Scheme): string => `relayed-${scheme}`;

const isLaterWrite = '!{ method GET HEAD OPTIONS } !{ http_first_req }';

/** Must precede a frontend's other rules, which are applied on the second pass. */
export const toRelay = (scheme: Scheme): Line[] => [
  `http-request allow if ${isLaterWrite}`,
  `use_backend to-${relayName(scheme)} if ${isLaterWrite}`,
];

/** @param rules the rules of the frontend that received the request */
export function relaySections(scheme: Scheme, folder: string, rules: readonly Line[]): string[] {
  const name = relayName(scheme);
  const socket = quoted(`unix@${folder}/to-${scheme}.sock`);
  return [
    section(`backend to-${name}`, [
      'option http-server-close',
      'option abortonclose',
      // The route's own timeout applies instead.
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
