/** What a client needs: the address, the certificate, and access to the outside. */
import type { Duplex } from 'node:stream';
import type { TlsSource } from '../base/certificates.ts';
import type { Clock } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Dial } from '../base/socket.ts';

// On the local socket, a ticket proves who the user is. The client gets one, sends it with each call, and gets another
// one when the server no longer accepts it.

/** Creates a file with this text. Nobody else can create it in the user's name. */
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

/** A way to the servers through another host. TLS runs inside it, from end to end. */
export interface Tunnel {
  /** Logs in, unless it has. That may take long and ask the user, so no deadline of a request covers it. */
  ready(signal: AbortSignal): Promise<void>;
  /** A connection to `host:port`. It emits its failure as an error. */
  connect(address: string): Duplex;
  /** Changes to another host. False: there is none. */
  turn(signal: AbortSignal): Promise<boolean>;
}

export interface ClientOptions {
  /** Give one of these three. `servers`: `host:port` of each. */
  readonly socketPath?: string | undefined;
  readonly baseUrl?: string | undefined;
  readonly servers?: readonly string[] | undefined;
  /** The client's certificate and the CAs that it trusts. Without it only plain HTTP is possible. */
  readonly tls?: TlsSource | undefined;
  /** With `tls`. Absent: it connects directly. */
  readonly tunnel?: Tunnel | undefined;
  /** Opens WebSockets. */
  readonly dial: Dial;
  readonly clock: Clock;
  /** Creates the file that proves the user on the local socket. */
  readonly prove?: Prove | undefined;
  /** Logs and events name every request of this client by it. Absent: the server makes one for each. */
  readonly requestId?: string | undefined;
  /** Called when an answer may be old, because the server has lost touch with the store. */
  onStale?: ((reason: string) => void) | undefined;
  /** Called for each answer with the trust epoch of the cluster. A client with an older certificate renews it. */
  onTrust?: ((epoch: number) => void) | undefined;
  /** Called for each answer that names the servers of the cluster, with the address that has answered. */
  onServers?: ((servers: readonly string[], answered: string) => void) | undefined;
}
