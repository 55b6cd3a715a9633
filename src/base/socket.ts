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
   * Queues a message and resolves once the connection has accepted it, after which its memory may be reused. Await it
   * for backpressure. Rejects with `Unavailable` if the socket is closed.
   */
  send(data: string | Uint8Array): Promise<void>;
  /** Incoming messages in order, for a single reader. The sender blocks while they go unread. */
  readonly messages: AsyncIterable<string | Uint8Array>;
  /** Pings the peer. Resolves to true on any response, or to false if the socket closes. */
  ping(): Promise<boolean>;
  /** Closes the socket. Safe to call more than once. */
  close(code?: number, reason?: string): void;
  /** Resolves when the socket closes, for any reason. */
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

/** The address where a cell listens for a copy's connection, and its pre-shared key. */
export interface DirectTarget {
  readonly address: string;
  readonly port: number;
  readonly key: string;
}

export interface DirectListener extends Omit<DirectTarget, 'address'> {
  /** Stops listening and returns the accepted socket, if any. One is available once the peer's `dial` has returned. */
  take(): Socket | undefined;
  /** Stops listening and closes the accepted socket. */
  close(): void;
}

/** Sockets between two cells. base/node/direct-sockets.ts implements it. */
export interface DirectSockets {
  /** Generates a key and accepts the first peer that has it. */
  listen(address: string): Promise<DirectListener>;
  dial(target: DirectTarget, signal: AbortSignal): Promise<Socket>;
}
