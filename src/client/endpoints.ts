/** The address that a client uses: the local socket, or the first server that answers. */

import { paths } from '../api/paths.ts';
import { type Clock, pause, withDeadline } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { ClientOptions } from './options.ts';
import { type Endpoint, requestJson } from './request.ts';
import { requestLine } from './urls.ts';

/** Throws `InvalidRequest` for an invalid address. */
export function endpointsOf({
  socketPath,
  baseUrl,
  servers,
  tls,
  tunnel,
}: ClientOptions): readonly Endpoint[] {
  if (socketPath !== undefined) {
    return [{ address: socketPath, connection: { socketPath }, socketBase: `ws+unix://${socketPath}:` }];
  }
  const scheme = tls === undefined ? 'http' : 'https';
  const urls = servers === undefined ? [baseUrl ?? ''] : servers.map((server) => `${scheme}://${server}`);
  return urls.map((url) => endpointOf(url, tls, tunnel));
}

function endpointOf(text: string, tls: ClientOptions['tls'], tunnel: ClientOptions['tunnel']): Endpoint {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || (url.protocol !== 'http:' && (url.protocol !== 'https:' || tls === undefined))) {
    throw new SkepError('InvalidRequest', `invalid server address "${text}"`, {
      hint: 'use http://host:port, such as http://127.0.0.1:7400; https://host:port requires a context',
    });
  }
  const isSecure = url.protocol === 'https:';
  const port = url.port === '' ? (isSecure ? 443 : 80) : Number(url.port);
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const socketBase = `${isSecure ? 'wss' : 'ws'}://${url.host}`;
  return { address: url.host, connection: { host, port }, socketBase, ...(isSecure ? { tls, tunnel } : {}) };
}

/** If a server has not responded within this time, the next one is asked too. */
const tryDeadlineMs = 2_000;
/** How long to wait if all servers are slow. It is shorter than a request's deadline, so that the error can name them. */
const patienceMs = 8_000;
/** How long after a response a server is used without another probe. */
const believedMs = 5_000;
/** After this many unresponsive servers, the tunnel host is the more likely cause. */
const silentBeforeTurn = 2;
/** The client probes the server if a read takes longer than this. */
const doubtAfterMs = 300;

const isSilence = (error: unknown): error is SkepError =>
  error instanceof SkepError && error.code === 'Unavailable';

export class Endpoints {
  readonly #all: readonly Endpoint[];
  readonly #clock: Clock;
  #at = 0;
  #believedUntil = 0;

  constructor(all: readonly Endpoint[], clock: Clock) {
    if (all.length === 0) throw new SkepError('InvalidRequest', 'no server specified');
    this.#all = all;
    this.#clock = clock;
  }

  get current(): Endpoint {
    return this.#all[this.#at] as Endpoint;
  }

  get #isBelieved(): boolean {
    return this.#all.length === 1 || this.#clock.monotonic() < this.#believedUntil;
  }

  /**
   * Reads are safe to retry, so they are sent immediately. The server is probed only if the response is late or
   * missing.
   */
  async read<T>(
    ask: (endpoint: Endpoint, signal: AbortSignal) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const first = this.current;
    if (this.#isBelieved) return await ask(first, signal);
    const over = new AbortController();
    const until = AbortSignal.any([signal, over.signal]);
    try {
      const answer = ask(first, until);
      const answered = answer.then(
        () => true,
        (error: unknown) => !isSilence(error),
      );
      const isPrompt = await Promise.race([
        answered,
        pause(this.#clock, doubtAfterMs, until).then(() => false),
      ]);
      const tested = isPrompt ? first : this.reachable(until);
      // On a slow connection, the response can arrive before the probe finishes.
      const chosen = await Promise.race([tested, answered.then((yes) => (yes ? first : tested))]);
      if (chosen !== first || !(await answered)) return await ask(chosen, signal);
      this.#believedUntil = this.#clock.monotonic() + believedMs;
      return await answer;
    } finally {
      over.abort(new SkepError('Cancelled', 'the request has finished'));
    }
  }

  /**
   * The address to use now. A server may accept connections but hang, so each one is first asked for its version,
   * unless it is the only one. Throws `Unavailable` with all reasons if no server responds.
   */
  async reachable(signal: AbortSignal): Promise<Endpoint> {
    await this.current.tunnel?.ready(signal);
    if (this.#isBelieved) return this.current;

    const over = new AbortController();
    try {
      this.#at = await this.#firstToRespond(AbortSignal.any([signal, over.signal]));
      this.#believedUntil = this.#clock.monotonic() + believedMs;
      return this.current;
    } finally {
      over.abort(new SkepError('Cancelled', 'a server has been chosen'));
    }
  }

  /** Asks the next server after 2 s, but keeps listening to the earlier ones, which may only be busy. */
  async #firstToRespond(signal: AbortSignal): Promise<number> {
    const [first, { tunnel }] = [this.#at, this.current];
    const giveUpAt = this.#clock.monotonic() + patienceMs;
    const winner = Promise.withResolvers<number>();
    const probes: Promise<string | undefined>[] = [];

    for (let due = this.#all.length; probes.length < due; ) {
      const at = (first + probes.length) % this.#all.length;
      const deadlineMs = Math.max(tryDeadlineMs, giveUpAt - this.#clock.monotonic());
      const probe = this.#silence(this.#all[at] as Endpoint, deadlineMs, signal).then((reason) => {
        if (reason === undefined) winner.resolve(at);
        return reason;
      });
      probes.push(probe);

      const outcome = await Promise.race([winner.promise, probe, this.#clock.sleep(tryDeadlineMs, signal)]);
      if (typeof outcome === 'number') return outcome;
      // If this call runs out of time, the next one continues from here.
      if (this.#at === at && !this.#isBelieved) this.#at = (at + 1) % this.#all.length;
      if (probes.length === silentBeforeTurn && (await tunnel?.turn(signal))) due += silentBeforeTurn;
    }

    const reasons = await Promise.race([winner.promise, Promise.all(probes)]);
    if (typeof reasons === 'number') return reasons;
    throw new SkepError('Unavailable', `cannot reach any server: ${[...new Set(reasons)].join('; ')}`, {
      hint: 'check the network and that the agents are running. If the addresses have changed: skep ctx set --address HOST. If the servers are only reachable over SSH: skep ctx set --ssh USER@HOST',
    });
  }

  /** Rethrows the error. After a retryable error, the server is probed before its next use. */
  readonly noticed = (error: unknown): never => {
    if (!(error instanceof SkepError) || error.retryable) this.#believedUntil = 0;
    throw error;
  };

  /** Returns why the server is not responding, or undefined if it responded, even with an error. */
  async #silence(endpoint: Endpoint, deadlineMs: number, signal: AbortSignal): Promise<string | undefined> {
    const late = (): SkepError =>
      new SkepError(
        'Unavailable',
        `${endpoint.address} did not respond within ${Math.round(deadlineMs / 1_000)} s`,
      );
    try {
      await withDeadline(this.#clock, deadlineMs, signal, late, (inner) =>
        requestJson(endpoint, requestLine(paths.version, {}), {}, inner),
      );
      return undefined;
    } catch (error) {
      signal.throwIfAborted();
      return isSilence(error) ? error.message : undefined;
    }
  }
}
