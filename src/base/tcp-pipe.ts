/** One side of a forwarded connection. Each direction closes independently, as in TCP. */
import type { Socket } from 'node:net';
import { freeing, gathered } from './buffers.ts';
import { SkepError } from './core/errors.ts';

/** A reset by the peer is thrown as `Cancelled`. */
export interface Pipe {
  /** Each chunk is valid only until the next one is read. */
  readonly output: AsyncIterable<Uint8Array>;
  /** Resolves when the kernel has taken the data. */
  write(data: Uint8Array): Promise<void>;
  /** Half-closes the connection. The peer reads EOF and may still send. */
  end(): void;
  /** Resets the connection, so that the peer does not mistake partial data for the whole stream. */
  reset(): void;
}

export const wasReset = (cause?: unknown): SkepError =>
  new SkepError('Cancelled', 'the connection was reset', { cause });

/** @param socket made with `allowHalfOpen` */
export function tcpPipe(socket: Socket): Pipe {
  // The next read or write reports the error.
  socket.on('error', () => undefined);
  async function* output(): AsyncGenerator<Uint8Array> {
    try {
      yield* freeing(gathered(socket));
    } catch (error) {
      throw wasReset(error);
    }
  }
  return {
    output: output(),
    write: (data) =>
      new Promise((resolve, reject) => {
        socket.write(data, (error) => (error ? reject(wasReset(error)) : resolve()));
      }),
    end: () => void socket.end(),
    // Node cannot reset a socket after `end()`, so destroy it instead.
    reset: () =>
      void (socket.writableEnded || socket.destroyed ? socket.destroy() : socket.resetAndDestroy()),
  };
}
