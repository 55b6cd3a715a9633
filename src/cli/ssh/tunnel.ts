/**
 * The tunnel for contexts whose servers are reachable only over SSH. One host carries the connections to all servers,
 * with failover to the next.
 */

import { abortable } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Tunnel } from '../../client/options.ts';
import type { Context } from '../core/context.ts';
import { checkDestination, SshError } from './core/ssh-words.ts';
import { mayNeedAnswer, noLogin } from './core/tunnel-words.ts';
import { Gateway, type GatewayIo } from './gateway.ts';
import { SshStream } from './stream.ts';

export interface TunnelOptions {
  /** Whether ssh may prompt on the terminal. Applies only to the first login, since the screen may be in use later. */
  readonly mayAsk?: () => boolean;
  /** Only reuse connections that are already open. */
  readonly neverLogsIn?: boolean;
}

/** Backoff after a failed login. ufw allows five connections in 30 s, and fail2ban five failures in 10 min. */
const restMs = 8_000;
const restAfterRefusalMs = 3 * 60_000;
/** Connect timeouts: when other hosts remain to be tried, for the last host, and for interactive logins. */
const connectSeconds = { early: 5, last: 30, typing: 120 };

/** Returns undefined if the context connects to its servers directly. */
export const tunnelOf = (
  io: GatewayIo,
  context: Context,
  options: TunnelOptions = {},
): SshTunnel | undefined =>
  context.ssh === undefined ? undefined : new SshTunnel(io, context.clusterId, context.ssh, options);

export class SshTunnel implements Tunnel {
  readonly #io: GatewayIo;
  readonly #options: TunnelOptions;
  readonly #closed = new AbortController();
  readonly #failures = new Map<string, { readonly error: SkepError; readonly until: number }>();
  readonly #gateways: readonly Gateway[];
  #current: Gateway | undefined;
  #choosing: Promise<Gateway> | undefined;
  #isFirst = true;

  constructor(io: GatewayIo, clusterId: string, logins: readonly string[], options: TunnelOptions) {
    this.#io = io;
    this.#options = options;
    this.#gateways = logins.map((login) => new Gateway(io, clusterId, checkDestination(login)));
  }

  async ready(signal: AbortSignal): Promise<void> {
    await abortable(this.#open(), signal);
  }

  connect(address: string): SshStream {
    const stream = new SshStream();
    this.#open()
      .then((gateway) => gateway.carry(stream, address))
      .catch((error: Error) => stream.destroy(error));
    return stream;
  }

  async turn(signal: AbortSignal): Promise<boolean> {
    const others = this.#gateways.filter((one) => one !== this.#current);
    const isTurned = this.#choose(others).then(
      () => true,
      () => false,
    );
    return await abortable(isTurned, signal);
  }

  /** Aborts any login in progress. The connection stays open for the next command. */
  close(): void {
    this.#closed.abort(new SkepError('Cancelled', 'the command has exited'));
    this.#current?.release();
  }

  #open(): Promise<Gateway> {
    return this.#current?.isOpen === true ? Promise.resolve(this.#current) : this.#choose(this.#gateways);
  }

  /** Concurrent callers share one search. */
  #choose(among: readonly Gateway[]): Promise<Gateway> {
    this.#choosing ??= this.#search(among)
      .then((found) => {
        if (found !== this.#current) this.#current?.release();
        this.#current = found;
        return found;
      })
      .finally(() => {
        this.#choosing = undefined;
        this.#isFirst = false;
      });
    return this.#choosing;
  }

  async #search(among: readonly Gateway[]): Promise<Gateway> {
    for (const gateway of among.toSorted((a, b) => b.usedAt - a.usedAt))
      if (await gateway.attach()) return gateway;
    const errors = new Map<string, SkepError>();
    for (const gateway of among) {
      const error = await this.#failureOf(gateway, gateway === among.at(-1));
      if (error === undefined) return gateway;
      errors.set(gateway.login, error);
    }
    throw noLogin(errors);
  }

  /** Opens the gateway. Returns the error, or undefined on success. */
  async #failureOf(gateway: Gateway, isLast: boolean): Promise<SkepError | undefined> {
    const { clock } = this.#io;
    const before = this.#failures.get(gateway.login);
    if (before !== undefined && clock.monotonic() < before.until) return before.error;
    try {
      if (!(await gateway.attachOwn(this.#closed.signal))) await this.#logIn(gateway, isLast);
      return undefined;
    } catch (error) {
      if (!(error instanceof SkepError) || error.code === 'Cancelled') throw error;
      const waitMs = error.code === 'Unauthenticated' ? restAfterRefusalMs : restMs;
      this.#failures.set(gateway.login, { error, until: clock.monotonic() + waitMs });
      return error;
    }
  }

  /** Tries without a terminal first, since Ctrl-C would kill a jump host's ssh that is attached to one. */
  async #logIn(gateway: Gateway, isLast: boolean): Promise<void> {
    const { signal } = this.#closed;
    if (this.#options.neverLogsIn === true) throw new SkepError('Unavailable', 'no connection is open');
    try {
      await gateway.logIn(
        { mayAsk: false, connectSeconds: connectSeconds[isLast ? 'last' : 'early'] },
        signal,
      );
    } catch (error) {
      const mayHelp = error instanceof SshError && mayNeedAnswer(error);
      if (!mayHelp || !this.#isFirst || this.#options.mayAsk?.() !== true) throw error;
      await gateway.logIn({ mayAsk: true, connectSeconds: connectSeconds.typing }, signal);
    }
  }
}
