/** What the API needs to run. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import type { ApiContext } from '../context.ts';
import type { Identify } from './identify.ts';

export interface ApiOptions extends ApiContext {
  /** Finds out who sends a request. */
  readonly identify: Identify;
  /** Why only `version` can be answered yet. Undefined when the server is ready. */
  ready(): string | undefined;
  /** Completes the opening of a WebSocket. */
  accept(request: IncomingMessage, socket: Duplex, head: Buffer, maxMessageBytes?: number): Promise<Socket>;
}

/** The refusal of all requests while the server is not ready. */
export function starting(server: string, reason: string): SkepError {
  return new SkepError('Unavailable', `server ${server} is not ready: ${reason}`, {
    hint: 'try again in a few seconds. For details, check the agent log: journalctl -u skep',
  });
}
