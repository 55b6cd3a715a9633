/** What a cell knows about its way to one server. */
import { SkepError } from '../../base/core/errors.ts';
import type { Connection } from './connection.ts';

export const dialDeadlineMs = 5_000;
/** After so many timeouts in a row the connection is opened again, because it may be broken. */
const maxTimeoutsInRow = 3;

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
  timeouts: number;
  takesFigures: boolean;
  /** Figures are on their way. */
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
    reason: 'not dialled yet',
    penalty: 0,
    timeouts: 0,
    takesFigures: false,
    isTelling: false,
    named: undefined,
    tell: undefined,
  };
}

export function failed(link: Link, error: unknown): void {
  link.penalty += 1;
  link.timeouts = error instanceof SkepError && error.code === 'Timeout' ? link.timeouts + 1 : 0;
  if (link.timeouts >= maxTimeoutsInRow) link.connection?.close('it does not answer');
}

export function noServer(links: readonly Link[]): SkepError {
  const why = links.map((link) => `${link.address}: ${link.reason ?? 'live'}`).join('; ');
  return new SkepError('Unavailable', `no server can be reached (${why === '' ? 'none is known' : why})`);
}

export function dialTooLate(address: string): SkepError {
  return new SkepError('Unavailable', `server ${address} does not answer within ${dialDeadlineMs / 1000}s`);
}
