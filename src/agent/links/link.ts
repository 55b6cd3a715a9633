/** What a cell knows about its way to one server. */
import { SkepError } from '../../base/core/errors.ts';
import type { Connection } from './connection.ts';

export const dialDeadlineMs = 5_000;
/** The connection may be broken when a ping has had no answer for so long. */
const pingDeadlineMs = 2_000;

export interface Link {
  readonly address: string;
  readonly stop: AbortController;
  connection: Connection | undefined;
  /** The name of the server, as it told it. */
  server: string | undefined;
  /** The server has greeted the cell, so it can be asked. */
  live: boolean;
  reason: string | undefined;
  /** Failures in a row. The server with the fewest is asked first. */
  penalty: number;
  /** When the cell last sent a ping after a timeout. */
  pingedAt: number;
  takesFigures: boolean;
  knowsRequests: boolean;
  knowsSinks: boolean;
  /** Metrics are on their way. */
  isTelling: boolean;
  /** The containers whose names the server knows, on this connection. */
  named: string | undefined;
  /** Undefined: the server is older, and would disconnect. */
  tell: ((text: string, kind: string) => void) | undefined;
}

export function newLink(address: string): Link {
  return {
    address,
    stop: new AbortController(),
    connection: undefined,
    server: undefined,
    live: false,
    reason: 'not connected yet',
    penalty: 0,
    pingedAt: 0,
    takesFigures: false,
    knowsRequests: false,
    knowsSinks: false,
    isTelling: false,
    named: undefined,
    tell: undefined,
  };
}

/** An older server disconnects when it gets a request or a message that it does not know. */
export function knows(link: Link, word: string): boolean {
  if (word === 'sink' || word === 'sinks') return link.knowsSinks;
  return word !== 'openRequests' || link.knowsRequests;
}

/**
 * Notes a failed request. After a timeout, the cell connects again only if the server answers no ping either. On a new
 * connection the server sends all assignments again, which would make a busy server busier.
 */
export function failed(link: Link, error: unknown, now: number): void {
  link.penalty += 1;
  const { connection } = link;
  if (connection === undefined || !(error instanceof SkepError && error.code === 'Timeout')) return;
  if (connection.heardAt >= link.pingedAt) {
    link.pingedAt = now;
    connection.ping();
  } else if (now - link.pingedAt >= pingDeadlineMs) connection.close('it is not responding');
}

export function noServer(links: readonly Link[]): SkepError {
  const why = links.map((link) => `${link.address}: ${link.reason ?? 'live'}`).join('; ');
  return new SkepError(
    'Unavailable',
    `no server can be reached (${why === '' ? 'no server addresses are known' : why})`,
  );
}

export function dialTooLate(address: string): SkepError {
  return new SkepError('Unavailable', `server ${address} did not respond within ${dialDeadlineMs / 1000}s`);
}
