/** Exposes server-to-client WebSockets as async iterables. */

import { closeOnAbort } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Socket } from '../base/socket.ts';
import type { ClusterEvent } from '../model/event.ts';

export interface EventQuery {
  /** The ID of the last event received. Use '' for all events, or omit for new events only. */
  readonly since?: string | undefined;
  readonly subject?: string | undefined;
}

export type EventRow = ClusterEvent & { readonly id: string };

/** Ends when the signal aborts or the caller stops. Throws `Unavailable` when the server ends the connection. */
export async function* feed<T>(open: () => Promise<Socket>, signal: AbortSignal): AsyncGenerator<T> {
  if (signal.aborted) return;
  let socket: Socket;
  try {
    socket = await open();
  } catch (error) {
    if (signal.aborted) return;
    throw error;
  }
  const close = closeOnAbort(signal, () => socket.close());
  try {
    for await (const message of socket.messages) {
      if (signal.aborted) return;
      yield parsed(String(message)) as T;
    }
  } finally {
    close();
  }
  if (signal.aborted) return;
  const { code, reason } = await socket.closed;
  throw new SkepError('Unavailable', `the server closed the connection: ${reason || `code ${code}`}`, {
    hint: "try again, or check the cluster with 'skep status'",
  });
}

/** Throws `Internal` instead of `Unavailable`, because reconnecting would not help. */
function parsed(message: string): unknown {
  try {
    return JSON.parse(message);
  } catch (cause) {
    throw new SkepError('Internal', 'the server sent a message that is not JSON', {
      hint: 'check the server address: a process other than Skep may be listening on that port',
      cause,
    });
  }
}
