/** Client options: the address, the certificate and I/O dependencies. */
import type { Duplex } from 'node:stream';
import type { TlsSource } from '../base/certificates.ts';
import type { Clock } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Dial } from '../base/socket.ts';

// On the local socket, a ticket proves who the user is. The client gets one, sends it with each call, and gets another
// one when the server no longer accepts it.

/** Creates a file with this text. Its ownership proves the user's identity. */
export type Prove = (file: string, text: string) => void;

export class Ticket {
  readonly #prove: Prove;
  readonly #ask: (signal: AbortSignal) => Promise<{ readonly file: string; readonly ticket: string }>;
  #held: Promise<string> | undefined;

  constructor(
    prove: Prove,
    ask: (signal: AbortSignal) => Promise<{ readonly file: string; readonly ticket: string }>,
  ) {
    this.#prove = prove;
    this.#ask = ask;
  }

  /** Makes a call with the ticket. If the server refuses the ticket, it tries once more with a new one. */
  async use<T>(signal: AbortSignal, call: (ticket: string) => Promise<T>): Promise<T> {
    const held = await this.#current(signal);
    try {
      return await call(held);
    } catch (error) {
      if (!(error instanceof SkepError) || error.code !== 'Unauthenticated') throw error;
      this.#held = undefined;
      return await call(await this.#current(signal));
    }
  }

  #current(signal: AbortSignal): Promise<string> {
    const obtaining = (this.#held ??= this.#obtain(signal));
    // If the ticket could not be obtained, the next call tries again.
    obtaining.catch(() => {
      if (this.#held === obtaining) this.#held = undefined;
    });
    return obtaining;
  }

  async #obtain(signal: AbortSignal): Promise<string> {
    const { file, ticket } = await this.#ask(signal);
    this.#prove(file, ticket);
    return ticket;
  }
}

/** A route to the servers through another host. TLS runs end to end inside it. */
export interface Tunnel {
  /** Logs in if necessary. This may be slow and prompt the user, so request deadlines do not apply. */
  ready(signal: AbortSignal): Promise<void>;
  /** A connection to `host:port`. It emits its failure as an error. */
  connect(address: string): Duplex;
  /** Switches to another host. Returns false if there is none. */
  turn(signal: AbortSignal): Promise<boolean>;
}

export interface ClientOptions {
  /** Set one of these three. `servers` is a list of `host:port` addresses. */
  readonly socketPath?: string | undefined;
  readonly baseUrl?: string | undefined;
  readonly servers?: readonly string[] | undefined;
  /** The client's certificate and the CAs that it trusts. Without it only plain HTTP is possible. */
  readonly tls?: TlsSource | undefined;
  /** Requires `tls`. If omitted, the client connects directly. */
  readonly tunnel?: Tunnel | undefined;
  /** Opens WebSockets. */
  readonly dial: Dial;
  readonly clock: Clock;
  /** Creates the file that authenticates the user on the local socket. */
  readonly prove?: Prove | undefined;
  /**
   * Identifies all of this client's requests in logs and events. By default, the server generates an ID per request.
   */
  readonly requestId?: string | undefined;
  /** Called when a response may be stale because the server has lost its connection to the store. */
  onStale?: ((reason: string) => void) | undefined;
  /** Called for each response with the cluster's trust epoch, so that a client can renew an older certificate. */
  onTrust?: ((epoch: number) => void) | undefined;
  /** Called for each response that lists the cluster's servers, with the responding address. */
  onServers?: ((servers: readonly string[], answered: string) => void) | undefined;
}
