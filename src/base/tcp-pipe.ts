/** One end of a forwarded connection. Each direction ends by itself, as in TCP. */
import type { Socket } from 'node:net';
import { freeing, gathered } from './buffers.ts';
import { SkepError } from './core/errors.ts';

/** A reset by the peer is thrown as `Cancelled`. */
export interface Pipe {
  /** Each chunk lasts only until the next. */
  readonly output: AsyncIterable<Uint8Array>;
  /** Resolves when the kernel has taken the data. */
  write(data: Uint8Array): Promise<void>;
  /** The peer reads the end, and may still send. */
  end(): void;
  /** The peer gets an error, so that it does not take what it has read for everything. */
  reset(): void;
}

export const wasReset = (cause?: unknown): SkepError =>
  new SkepError('Cancelled', 'the connection was reset', { cause });

/** @param socket made with `allowHalfOpen` */
export function tcpPipe(socket: Socket): Pipe {
  // The next read or write reports it.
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
    // Node cannot reset a socket that it is ending.
    reset: () =>
      void (socket.writableEnded || socket.destroyed ? socket.destroy() : socket.resetAndDestroy()),
  };
}
