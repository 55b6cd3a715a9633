/**
 * Reserves published ports on every host. The nftables rules would silently take over another listener's traffic, so
 * Skep first binds the port, which fails if it is in use and keeps other programs off it. The holder also serves
 * localhost connections, which the rules cannot.
 */
import type { ListenersAnswer, WantedPort } from '../api/networking/listener-shapes.ts';
import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import type { Protocol } from '../model/service.ts';
import { publishedKey } from './core/service-elements.ts';
import type { Listener } from './kernel-port.ts';

export interface HeldPort {
  readonly port: number;
  readonly protocol: Protocol;
  /** The port gets no external traffic, so only listeners on 127.0.0.1 conflict. */
  readonly hostOnly: boolean;
  /** The service that programs on the host reach through this port. */
  readonly service: { readonly address: string; readonly port: number };
}

export const portKey = ({ protocol, port }: Pick<HeldPort, 'protocol' | 'port'>): string =>
  publishedKey({ protocol, hostPort: port });

export interface PortHolder {
  /** Lists the held ports, including those from a previous agent. */
  held(options: { readonly signal: AbortSignal }): Promise<readonly HeldPort[]>;
  /** Throws if the port cannot be bound. */
  hold(port: HeldPort, options: { readonly signal: AbortSignal }): Promise<void>;
  release(port: HeldPort, options: { readonly signal: AbortSignal }): Promise<void>;
}

export interface HeldPortsOptions {
  readonly holder: PortHolder;
  readonly listeners: (options: { readonly signal: AbortSignal }) => Promise<readonly Listener[]>;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}

const retryMs = 10_000;

export class HeldPorts {
  readonly #options: HeldPortsOptions;
  #held: Map<string, HeldPort> | undefined;
  #taken: ReadonlyMap<string, string> = new Map();
  #triedAt = Number.NEGATIVE_INFINITY;
  #changed: () => void = () => undefined;

  constructor(options: HeldPortsOptions) {
    this.#options = options;
  }

  /** Calls back when it is time to retry ports that other programs were using. */
  onRetry(changed: () => void): void {
    this.#changed = changed;
  }

  /** The keys of all ports that Skep holds on this host. */
  async keys(options: { readonly signal: AbortSignal }): Promise<ReadonlySet<string>> {
    if (this.#held !== undefined) return new Set(this.#held.keys());
    return new Set((await this.#options.holder.held(options)).map(portKey));
  }

  /**
   * Holds these ports and releases all others. Returns the unavailable ones, mapping `portKey` to the conflicting
   * program, or to '' if holding failed for another reason. Calls must not overlap.
   */
  async hold(wanted: readonly HeldPort[]): Promise<ReadonlyMap<string, string>> {
    const { holder, clock, signal } = this.#options;
    this.#held ??= new Map((await holder.held({ signal })).map((one) => [portKey(one), one]));
    const byKey = new Map(wanted.map((one) => [portKey(one), one]));
    for (const [key, one] of this.#held) {
      const next = byKey.get(key);
      if (next !== undefined && isSame(next, one)) continue;
      await holder.release(one, { signal });
      this.#held.delete(key);
    }
    const missing = [...byKey].filter(([key]) => this.#held?.has(key) !== true);
    const now = clock.monotonic();
    const isNews = missing.some(([key]) => !this.#taken.has(key)) || missing.length < this.#taken.size;
    if (missing.length === 0 || isNews || now - this.#triedAt >= retryMs) {
      this.#taken = await this.#take(missing.map(([, one]) => one));
      this.#triedAt = now;
      if (this.#taken.size > 0) clock.after(retryMs, () => signal.aborted || this.#changed());
    }
    return this.#taken;
  }

  async #take(missing: readonly HeldPort[]): Promise<ReadonlyMap<string, string>> {
    if (missing.length === 0) return new Map();
    const { holder, listeners, log, signal } = this.#options;
    const taken = new Map<string, string>();
    const all = await listeners({ signal });
    for (const one of missing) {
      const key = portKey(one);
      const other = all.find((listener) => isInTheWay(listener, one));
      try {
        if (other === undefined) {
          await holder.hold(one, { signal });
          this.#held?.set(key, one);
          continue;
        }
      } catch (error) {
        if (!this.#taken.has(key)) log.warn('port.not_held', { port: key, reason: messageOf(error) });
        taken.set(key, '');
        continue;
      }
      const program = other.program || 'another process';
      if (!this.#taken.has(key)) log.warn('port.taken', { port: key, program });
      taken.set(key, program);
    }
    return taken;
  }
}

const isSame = (a: HeldPort, b: HeldPort): boolean =>
  a.hostOnly === b.hostOnly && a.service.address === b.service.address && a.service.port === b.service.port;

/** Skep holds ports only on loopback: `0.0.0.0%lo`, `127.0.0.1` or `[::1]`. */
const mayBeOurs = ({ address }: Listener): boolean =>
  address.endsWith('%lo') || address === '127.0.0.1' || address === '[::1]';

/**
 * Returns the requested ports that other programs are using.
 * @param held the keys of the ports that Skep holds
 */
export const takenPorts = (
  wanted: readonly WantedPort[],
  listeners: readonly Listener[],
  held: ReadonlySet<string>,
): ListenersAnswer['taken'] =>
  wanted.flatMap(({ port, protocol, hostOnly = false }) => {
    const other = listeners.find(
      (one) =>
        isInTheWay(one, { port, protocol, hostOnly }) &&
        !(mayBeOurs(one) && held.has(portKey({ port, protocol }))),
    );
    return other === undefined ? [] : [{ port, protocol, program: other.program }];
  });

const everywhere: readonly string[] = ['0.0.0.0', '*', '[::]', '::'];

/** True if the listener conflicts with the requested port. */
export function isInTheWay(
  { protocol, port, address }: Pick<Listener, 'protocol' | 'port' | 'address'>,
  wanted: Pick<HeldPort, 'protocol' | 'port' | 'hostOnly'>,
): boolean {
  if (protocol !== wanted.protocol || port !== wanted.port) return false;
  return !wanted.hostOnly || everywhere.includes(address) || address === '127.0.0.1';
}
