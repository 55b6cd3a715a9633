/**
 * Tracks streams that a cell has been asked to open. Each stays pending until the cell opens it, rejects it or times
 * out.
 */

import type { ServerMessage, StreamRequest } from '../../api/cells/cell-protocol.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Rng, randomName } from '../../base/core/rng.ts';
import type { Socket } from '../../base/socket.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';

/** Maximum number of pending streams per cell. */
const maxWaitingPerCell = 256;
/** The ID must be hard to guess, because anyone who knows it can respond in place of the cell. */
const streamIdLength = 26;
const noSuchStreamCode = 4404;

interface Waiting {
  readonly cellId: CellId;
  join(socket: Socket): void;
  refuse(error: SkepError): void;
}

export interface StreamRoom {
  /**
   * Asks the cell to open a stream and resolves with its socket. Throws `Unavailable` on timeout or disconnect, and
   * `Busy` if too many streams are pending.
   */
  open(
    cellId: CellId,
    request: StreamRequest,
    send: (message: ServerMessage) => Promise<void>,
    signal: AbortSignal,
  ): Promise<Socket>;
  /** @param dialler the connecting cell, if authenticated by certificate */
  accept(streamId: string, socket: Socket, dialler?: string): void;
  /** Fails the pending streams of a disconnected cell. */
  abandon(cellId: CellId): void;
}

export function streamRoom(clock: Clock, rng: Rng): StreamRoom {
  const waiting = new Map<string, Waiting>();

  function checkRoom(cellId: CellId): void {
    let count = 0;
    for (const stream of waiting.values()) if (stream.cellId === cellId) count += 1;
    if (count < maxWaitingPerCell) return;
    throw new SkepError('Busy', `host ${cellId} already has ${count} pending streams`, { hint: 'try again' });
  }

  return {
    async open(cellId, request, send, signal) {
      checkRoom(cellId);
      const streamId = randomName(rng, streamIdLength);
      const late = (): Error =>
        new SkepError(
          'Unavailable',
          `host ${cellId} did not open the stream within ${defaults.apiDeadlineMs} ms`,
          {
            hint: `check the host: skep host show ${cellId}`,
          },
        );
      try {
        return await withDeadline(clock, defaults.apiDeadlineMs, signal, late, async () => {
          const joined = new Promise<Socket>((join, refuse) =>
            waiting.set(streamId, { cellId, join, refuse }),
          );
          await Promise.race([send({ type: 'open', streamId, request }), joined]);
          return await joined;
        });
      } finally {
        waiting.delete(streamId);
      }
    },
    accept(streamId, socket, dialler) {
      const found = waiting.get(streamId);
      const stream = dialler === undefined || found?.cellId === dialler ? found : undefined;
      if (stream !== undefined) waiting.delete(streamId);
      if (stream === undefined) socket.close(noSuchStreamCode, 'no client is waiting for this stream');
      else stream.join(socket);
    },
    abandon(cellId) {
      for (const [id, stream] of waiting) {
        if (stream.cellId !== cellId) continue;
        waiting.delete(id);
        stream.refuse(
          new SkepError('Unavailable', `host ${cellId} disconnected before opening the stream`, {
            hint: 'try again once the host has reconnected. To check its status: skep hosts',
          }),
        );
      }
    },
  };
}
