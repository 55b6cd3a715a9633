/** The router's interface to the kernel, implemented in `src/router/kernel`. */
import type { ArrivedTry } from '../api/status/port-tries.ts';
import type { Protocol } from '../model/service.ts';
import type { Claim } from './core/binding.ts';

/** Conntrack entries to delete, so that their next packet is rerouted. */
export type Flows =
  /** All flows to and from an exited container. */
  | { readonly kind: 'container'; readonly address: string }
  /** Flows forwarded to a host that no longer responds. */
  | { readonly kind: 'host'; readonly address: string }
  /** UDP flows to these local ports that predate their forwarding rules. */
  | { readonly kind: 'early'; readonly ports: readonly number[] }
  /**
   * Flows to an instance removed from its service. Only UDP needs this, because its clients keep their port. Without an
   * address, the port is a host port.
   */
  | {
      readonly kind: 'udp';
      readonly service: { readonly address: string | undefined; readonly port: number };
      readonly instance: { readonly address: string; readonly port: number };
    };

/** A program that listens on a port of this host. */
export interface Listener {
  readonly protocol: Protocol;
  /** The bind address, such as `0.0.0.0`, `[::1]`, `0.0.0.0%lo` or `*`. */
  readonly address: string;
  readonly port: number;
  /** The program name, or empty if unknown. */
  readonly program: string;
}

type Options = { readonly signal: AbortSignal };

/** On failure, each method throws a `SkepError` with the program's name and message. */
export interface Kernel {
  /** Returns why this host cannot use the rules, such as a missing program, or undefined if it can. */
  obstacle(options: Options): Promise<string | undefined>;
  /** Routes that are not ours and lead to addresses of the range, as `ip route` shows them. */
  foreignRoutes(range: string, options: Options): Promise<readonly string[]>;
  /** Adds the range's addresses and routes, and loads the saved rules if none are loaded. Idempotent. */
  prepare(range: string, options: Options): Promise<void>;
  /** Reloads the failover fence and the mirror gate, if they are closed. */
  restoreFences(options: Options): Promise<void>;
  /** Applies the rules atomically. */
  load(rules: string, options: Options): Promise<void>;
  /** Does a dry run. Returns why the kernel would reject the rules, or undefined if it would accept them. */
  refusal(rules: string, options: Options): Promise<string | undefined>;
  /**
   * Returns false if the rules have been flushed.
   * @param binds whether to also check the address binding rules
   */
  hasRules(binds: boolean, options: Options): Promise<boolean>;
  /** True if the running Docker daemon had rules that have since been flushed. */
  hasDockerLostRules(options: Options): Promise<boolean>;
  /** Starts a restart of Docker, but only if its containers would keep running. Returns whether it did. */
  restartDockerIfSafe(options: Options): Promise<boolean>;
  /** Returns the kernel's claims, split by whether their interface still exists. */
  claims(options: Options): Promise<{ readonly present: readonly Claim[]; readonly gone: readonly Claim[] }>;
  /** Probes these containers so that they send a packet. */
  greet(addresses: readonly string[], options: Options): Promise<void>;
  /**
   * Calls `rules` when a table or routing rule is removed, and `links` when an interface changes. They are also called
   * if events may have been missed. Resolves when the signal aborts.
   */
  watch(changed: { rules(): void; links(): void }, options: Options): Promise<void>;
  /** Saves the rules for the next boot. */
  save(rules: string): Promise<void>;
  /** Lets containers on these bridges reach themselves through their service, and keeps forged frames from misleading a bridge. */
  setUpBridges(bridges: ReadonlySet<string>, options: Options): Promise<void>;
  forget(flows: readonly Flows[], options: Options): Promise<void>;
  /** Counts the TCP connections to a container. */
  connectionsTo(address: string, options: Options): Promise<number>;
  /** Counts open TCP connections by their destination address after NAT. */
  connections(options: Options): Promise<ReadonlyMap<string, number>>;
  /** Returns the last packet received from each host on each port that the doctor probes. */
  arrivedTries(options: Options): Promise<readonly ArrivedTry[]>;
  listeners(options: Options): Promise<readonly Listener[]>;
  hasPublicIpv6?(): boolean;
}
