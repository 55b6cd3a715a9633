/** What the router asks the kernel of its host for. The adapter is in `src/router/kernel`. */
import type { ArrivedTry } from '../api/status/port-tries.ts';
import type { Protocol } from '../model/service.ts';
import type { Claim } from './core/binding.ts';

/** Connections that the kernel shall forget, so that their next packet finds a new way. */
export type Flows =
  /** All from and to a container that has ended. */
  | { readonly kind: 'container'; readonly address: string }
  /** Those that the rules have sent to a host that no longer answers. */
  | { readonly kind: 'host'; readonly address: string }
  /** UDP flows to these ports of this host that began before the rules led them anywhere. */
  | { readonly kind: 'early'; readonly ports: readonly number[] }
  /**
   * Those from a service to an instance that gets no new ones. Only UDP needs it: its clients keep their port. Without an
   * address, the port is one of this host.
   */
  | {
      readonly kind: 'udp';
      readonly service: { readonly address: string | undefined; readonly port: number };
      readonly instance: { readonly address: string; readonly port: number };
    };

/** A program that listens on a port of this host. */
export interface Listener {
  readonly protocol: Protocol;
  /** `0.0.0.0`, `[::1]`, `0.0.0.0%lo`, `*`. */
  readonly address: string;
  readonly port: number;
  /** Its name; empty when the kernel does not tell. */
  readonly program: string;
}

type Options = { readonly signal: AbortSignal };

/** Each call throws a `SkepError` that says which program failed, and what it said. */
export interface Kernel {
  /** Why this host can have no rules, such as a missing program. Undefined: it can. */
  obstacle(options: Options): Promise<string | undefined>;
  /** Routes that are not ours and lead to addresses of the range, as `ip route` shows them. */
  foreignRoutes(range: string, options: Options): Promise<readonly string[]>;
  /** Adds the addresses and routes of the range, and the saved rules if there are none. Can be repeated. */
  prepare(range: string, options: Options): Promise<void>;
  /** Reloads the failover fence and the mirror gate, if they are closed. */
  restoreFences(options: Options): Promise<void>;
  /** All of the text, or nothing of it. */
  load(rules: string, options: Options): Promise<void>;
  /** Why the kernel would refuse this text. Undefined: it would take it. Changes nothing. */
  refusal(rules: string, options: Options): Promise<string | undefined>;
  /**
   * False when somebody has flushed the rules.
   * @param binds those that bind containers count too
   */
  hasRules(binds: boolean, options: Options): Promise<boolean>;
  /** True when the Docker that runs has had rules, and somebody has flushed them. */
  hasDockerLostRules(options: Options): Promise<boolean>;
  /** Starts a restart of Docker, but only if its containers would keep running. Returns whether it did. */
  restartDockerIfSafe(options: Options): Promise<boolean>;
  /** The claims that the kernel has: those of interfaces that exist, and the others. */
  claims(options: Options): Promise<{ readonly present: readonly Claim[]; readonly gone: readonly Claim[] }>;
  /** Makes the kernels of these containers send something. */
  greet(addresses: readonly string[], options: Options): Promise<void>;
  /**
   * Calls `rules` when a table or a routing rule was removed, and `links` when a network interface changed. Also when something may
   * have been missed. Resolves when the signal has aborted.
   */
  watch(changed: { rules(): void; links(): void }, options: Options): Promise<void>;
  /** Keeps the text for the next start of the host. */
  save(rules: string): Promise<void>;
  /** Lets containers on these bridges reach themselves through their service, and keeps forged frames from misleading a bridge. */
  setUpBridges(bridges: ReadonlySet<string>, options: Options): Promise<void>;
  forget(flows: readonly Flows[], options: Options): Promise<void>;
  /** How many TCP connections lead to this container. */
  connectionsTo(address: string, options: Options): Promise<number>;
  /** How many open TCP connections lead to each address, by what answers them. */
  connections(options: Options): Promise<ReadonlyMap<string, number>>;
  /** The last packet from each host to each port that the doctor tries. */
  arrivedTries(options: Options): Promise<readonly ArrivedTry[]>;
  listeners(options: Options): Promise<readonly Listener[]>;
  hasPublicIpv6?(): boolean;
}
