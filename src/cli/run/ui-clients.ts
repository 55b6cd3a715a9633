/**
 * API clients for the terminal UI. Certificates renew automatically, because the UI may outlive them. Problems are
 * printed after the UI closes.
 */

import type { Timer } from '../../base/clock.ts';
import { type Client, createClient } from '../../client/client.ts';
import type { Tunnel } from '../../client/options.ts';
import type { NamedContext } from '../core/context.ts';
import type { Address } from '../session/cli.ts';
import { type ContextRenewal, contextRenewal } from '../session/context-renewal.ts';
import type { Io } from '../terminal/io.ts';

/** The first check runs shortly after startup. Most checks only compare the time. */
const firstMs = 5_000;
const everyMs = 10 * 60_000;

type UiIo = Pick<Io, 'clock' | 'contexts' | 'dial' | 'makeRequest' | 'prove' | 'stderr'>;

export class UiClients {
  readonly #io: UiIo;
  readonly #signal: AbortSignal;
  readonly #renewals = new Map<string, ContextRenewal>();
  /** The last renewal error for each context. */
  readonly #notes = new Map<string, string>();
  #timer: Timer;

  constructor(io: UiIo, signal: AbortSignal) {
    this.#io = io;
    this.#signal = signal;
    this.#timer = io.clock.after(firstMs, () => this.#look());
  }

  /** @param named the context that the address belongs to, if any */
  client(address: Address, named: NamedContext | undefined): Client {
    const { dial, clock, prove } = this.#io;
    if (named === undefined || !('tls' in address)) return createClient({ ...address, dial, clock, prove });
    const renewal = this.#renewalOf(named, address.tunnel);
    const onTrust = (epoch: number): void => renewal.noticed(epoch);
    return createClient({
      ...address,
      tls: renewal.tls,
      dial,
      clock,
      prove,
      onTrust,
      onServers: renewal.heard,
    });
  }

  /** Stops renewing, and prints to standard error what could not be renewed. */
  close(): void {
    this.#timer.cancel();
    for (const note of this.#notes.values()) this.#io.stderr.write(note);
    this.#notes.clear();
  }

  #renewalOf(named: NamedContext, tunnel: Tunnel | undefined): ContextRenewal {
    const known = this.#renewals.get(named.name);
    if (known !== undefined) return known;
    const stderr = { write: (text: string) => this.#notes.set(named.name, text).size > 0 } as UiIo['stderr'];
    const renewal = contextRenewal({ ...this.#io, stderr }, named, tunnel);
    this.#renewals.set(named.name, renewal);
    return renewal;
  }

  /** Retries each renewal in the background and schedules the next check. Renewals report their own errors. */
  #look(): void {
    this.#notes.clear();
    for (const renewal of this.#renewals.values()) {
      renewal.tryAgain();
      void renewal.settle(this.#signal);
    }
    this.#timer = this.#io.clock.after(everyMs, () => this.#look());
  }
}
