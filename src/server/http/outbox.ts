/**
 * A non-blocking send queue for one client. A client that falls behind is disconnected and must reconnect to resync.
 */
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { Socket } from '../../base/socket.ts';

/** WebSocket close code for a slow client. */
export const tooSlowCode = 4429;

export interface Outbox {
  /** Adds a message. Never waits and never throws. */
  push(message: unknown): void;
}

/** @param maxPending how many messages may wait before the client is disconnected */
export function createOutbox(socket: Socket, maxPending: number, log: Log): Outbox {
  const queue: unknown[] = [];
  let sending = false;
  let ended = false;
  void socket.closed.then(() => {
    ended = true;
    queue.length = 0;
  });

  async function drain(): Promise<void> {
    sending = true;
    try {
      while (queue.length > 0) await socket.send(JSON.stringify(queue.shift()));
    } catch (error) {
      // The client has disconnected. The caller learns this from `closed`.
      log.debug('api.client_gone', { reason: messageOf(error) });
    } finally {
      sending = false;
    }
  }

  return {
    push(message) {
      if (ended) return;
      if (queue.length >= maxPending) {
        ended = true;
        queue.length = 0;
        log.warn('api.client_too_slow', { maxPending });
        socket.close(tooSlowCode, `client too slow: more than ${maxPending} messages behind; reconnect`);
        return;
      }
      queue.push(message);
      if (!sending) void drain();
    },
  };
}
