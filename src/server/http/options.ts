/** The API server's dependencies. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import type { ApiContext } from '../context.ts';
import type { Identify } from './identify.ts';

export interface ApiOptions extends ApiContext {
  /** Identifies the caller of a request. */
  readonly identify: Identify;
  /** Returns the reason the server is not ready, or undefined once it is. */
  ready(): string | undefined;
  /** Completes the WebSocket handshake. */
  accept(request: IncomingMessage, socket: Duplex, head: Buffer, maxMessageBytes?: number): Promise<Socket>;
}

/** The error returned while the server is not ready. */
export function starting(server: string, reason: string): SkepError {
  return new SkepError('Unavailable', `server ${server} is not ready: ${reason}`, {
    hint: 'try again in a few seconds. For details, check the agent log: journalctl -u skep',
  });
}
