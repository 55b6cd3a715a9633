/**
 * The connection for messages between cells, servers and clients. The real one is base/node/ws-socket.ts; tests use a
 * pair in memory.
 */
import type { Duplex } from 'node:stream';
import type { TlsSource } from './certificates.ts';

export interface SocketEnd {
  readonly code: number;
  readonly reason: string;
}

export interface Socket {
  /**
   * Queues a message, and resolves when the connection has taken it. If you await it, a slow reader slows you down.
   * You may then reuse its memory. Rejects with `Unavailable` when the socket has ended.
   */
  send(data: string | Uint8Array): Promise<void>;
  /** Bytes that wait to be sent. */
  readonly pendingBytes: number;
  /** The messages in their order, for one reader. While nobody reads, the sender must wait. */
  readonly messages: AsyncIterable<string | Uint8Array>;
  /** Asks the peer for an answer. True when anything comes from it, false when the socket has ended. */
  ping(): Promise<boolean>;
  /** Ends the socket. You may call it again. */
  close(code?: number, reason?: string): void;
  /** Resolves when it has ended, for whatever reason. */
  readonly closed: Promise<SocketEnd>;
}

/**
 * Opens a socket to `wss://host:port/path?query` (with `tls`), `ws://host:port/path?query` or
 * `ws+unix:///path/to.sock:/path?query`. Throws SkepError:
 * the server's own when it refused the upgrade with an error body, else `Unavailable`.
 */
export type Dial = (
  url: string,
  options: {
    readonly signal: AbortSignal;
    /** Headers of the request that opens the socket. */
    readonly headers?: Readonly<Record<string, string>> | undefined;
    readonly tls?: TlsSource | undefined;
    /** With `tls`: a connection to use in place of a new one. */
    readonly through?: Duplex | undefined;
  },
) => Promise<Socket>;

/** Where a cell waits for the one socket of a copy, and the key of that socket. */
export interface DirectTarget {
  readonly address: string;
  readonly port: number;
  readonly key: string;
}

export interface DirectListener extends Omit<DirectTarget, 'address'> {
  /** Stops listening, and returns the socket if it has come. It has when `dial` has returned. */
  take(): Socket | undefined;
  /** Also ends the socket. */
  close(): void;
}

/** Sockets between two cells. base/node/direct-sockets.ts implements it. */
export interface DirectSockets {
  /** Makes a new key, and takes the first peer that knows it. */
  listen(address: string): Promise<DirectListener>;
  dial(target: DirectTarget, signal: AbortSignal): Promise<Socket>;
}
