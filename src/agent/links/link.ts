/** The state of a cell's link to one server. */
import { SkepError } from '../../base/core/errors.ts';
import type { Connection } from './connection.ts';

export const dialDeadlineMs = 5_000;
/** A ping that goes unanswered for this long suggests a broken connection. */
const pingDeadlineMs = 2_000;

export interface Link {
  readonly address: string;
  readonly stop: AbortController;
  connection: Connection | undefined;
  /** The name that the server reported. */
  server: string | undefined;
  /** True once the server has sent its welcome and accepts requests. */
  live: boolean;
  reason: string | undefined;
  /** Consecutive failures. The server with the fewest is tried first. */
  penalty: number;
  /** When the cell last sent a ping after a timeout. */
  pingedAt: number;
  takesFigures: boolean;
  /** True while a metrics message is being sent. */
  isTelling: boolean;
  /** The containers whose names have been sent on this connection. */
  named: string | undefined;
  /** Sends a one-way message. Undefined until the link is live. */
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
    isTelling: false,
    named: undefined,
    tell: undefined,
  };
}

/**
 * Records a failed request. After a timeout, the cell reconnects only if pings go unanswered too: reconnecting makes
 * the server resend all assignments, which adds load to a busy server.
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
