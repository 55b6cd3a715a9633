/**
 * The router's interfaces to the cell and the container engine. The router provides service names and addresses on this
 * host by managing the nftables rules and name servers.
 */
import type { ConnectionsAnswer } from '../api/networking/connection-shapes.ts';
import type { ListenersAnswer, WantedPort } from '../api/networking/listener-shapes.ts';
import type { Routing, ServicesMessage } from '../api/networking/service-list.ts';
import type { HostProblem } from '../model/host-problem.ts';
import type { EgressRule, Protocol } from '../model/service.ts';
import type { Resolver } from './core/names.ts';
import type { AppNetwork, OtherNetwork } from './core/places.ts';

/** A container that is about to be created. */
export interface Newcomer {
  /** The instance guid, or the attempt at a task. */
  readonly instanceGuid: string;
  /** The domain of its LRP or task. */
  readonly application: string;
  /**
   * Uses this network instead of the application's. It grants no access itself, so the container reaches only its
   * neighbours and the entries in `mayReach`.
   */
  readonly compartment?: string | undefined;
  /** If undefined, all traffic leaving the cluster is allowed. */
  readonly egress?: readonly EgressRule[] | undefined;
  /** Restricts the container to its own application, with no published ports or external DNS. */
  readonly isSealed?: boolean | undefined;
  /** Other applications, shared networks and inner networks whose services it may reach. */
  readonly mayReach?: readonly string[] | undefined;
  /** Chosen before the container is created, so forwarding is in place before it runs. */
  readonly exposed: readonly LocalPort[];
  readonly resolver?: Resolver | undefined;
  /** The MAC address bound to the container's IP address. `Places` uses it only if binding applies. */
  readonly mac?: string | undefined;
  /** Keeps the container out of unbound networks, if this host supports binding. */
  readonly needsBinding?: boolean | undefined;
  /** True if the container uses host networking, so it gets DNS but no address. */
  readonly isOnHost?: boolean | undefined;
}

export type NetworkOwner = Pick<Newcomer, 'application' | 'compartment'>;

/** The network settings for a new container. */
export interface Place {
  /** The name of the Docker network. */
  readonly network: string;
  /** The container's unique address on that network. Its rules are already applied. */
  readonly address: string;
  /** The required MAC address, which the kernel binds to the IP address. Undefined if unbound. */
  readonly mac?: string | undefined;
  /** The host file that is mounted as the container's `/etc/resolv.conf`. */
  readonly resolvConf: string;
  /** Upstreams for the engine's embedded DNS server. Undefined on the host network, which has none. */
  readonly nameServers?: readonly string[] | undefined;
  /** Entries for `/etc/hosts`, for a container that does not use Skep's name servers. */
  readonly hosts?: readonly { readonly name: string; readonly address: string }[] | undefined;
}

/** A host port forwarded to a container. Reachable only from cluster hosts. */
export interface LocalPort {
  readonly containerPort: number;
  readonly hostPort: number;
  readonly protocol: Protocol;
}

/** A container that exists on this host or is being created. */
export interface LocalContainer extends Newcomer {
  /** Undefined for a task. */
  readonly instance?: { readonly guid: string; readonly index: number } | undefined;
  /** The name of the Docker network. Containers from older releases use the default network. */
  readonly network: string;
  readonly address: string;
  /** True if the container has its own MAC address and is not running yet. */
  readonly isStarting?: boolean | undefined;
  /** The host ports to which other hosts forward the service's published ports. */
  readonly behindPublished?: readonly LocalPort[] | undefined;
  /** Ports that the engine itself publishes. */
  readonly ports: readonly { readonly containerPort: number; readonly hostPort: number }[];
}

export interface Finishing {
  readonly signal: AbortSignal;
  /**
   * Checks whether a routed request at least `stoppingForMs` old is still open, and how long to wait for it. If
   * undefined, requests are not awaited.
   */
  readonly requests?:
    | ((stoppingForMs: number) => Promise<{ readonly isOpen: boolean; readonly waitMs: number }>)
    | undefined;
}

export interface Router {
  /** Whether service networking is active on this host. */
  readonly isOn: boolean;
  /** Whether IP spoofing protection applies to new containers that have their own network namespace. */
  readonly bindsAddresses: boolean;
  /** Why the kernel cannot bind container addresses. */
  readonly unbound?: string | undefined;
  /**
   * Chooses a network and address for a new container. Returns undefined if service networking is off, so the engine's
   * default network is used. Throws if the engine does not respond.
   */
  place(newcomer: Newcomer, options: { readonly signal: AbortSignal }): Promise<Place | undefined>;
  /** Creates a network ahead of its first container, unless service networking is off. It is removed if it stays empty. */
  ensureNetwork(owner: NetworkOwner, options: { readonly signal: AbortSignal }): Promise<void>;
  /**
   * Receives all of the cell's containers whenever one starts, exits or changes. First called once the engine has
   * listed them and a server has sent their permissions. Until then, the previous agent's rules stay in place.
   */
  holds(containers: readonly LocalContainer[]): void;
  /** Call when the engine may have restarted, which changes the firewall. */
  engineFound(): void;
  /** Handles part of a service list received from a server. */
  take(server: string, message: ServicesMessage): void;
  /** Called when the connection to a server closes. */
  lost(server: string): void;
  /** The status reported to servers: the applied revision and the unresponsive neighbours. */
  readonly routing: Routing;
  onRouting(changed: () => void): void;
  /** Waits, up to a time limit, for a container to drain its open requests. */
  finish(instanceGuid: string, how: Finishing): Promise<void>;
  /** Finds the local programs that are using these ports. Ports held by Skep count as free. */
  listeners(
    ports: readonly WantedPort[],
    options: { readonly signal: AbortSignal },
  ): Promise<ListenersAnswer>;
  /** Counts open TCP connections per instance. Reads all connections, so call it only on demand. */
  connections(options: { readonly signal: AbortSignal }): Promise<ConnectionsAnswer>;
  /** What keeps services from working on this host. */
  readonly troubles: readonly HostProblem[];
  /** Calls back when `troubles`, `isOn` or `bindsAddresses` has changed. */
  onTroubles(changed: () => void): void;
  /** Resolves once the signal aborts. Rules and DNS servers are left in place. */
  readonly done: Promise<void>;
}

export type { AppNetwork as EngineNetwork, OtherNetwork } from './core/places.ts';

interface EngineAnswer {
  readonly ours: readonly AppNetwork[];
  readonly others: readonly OtherNetwork[];
}

/** Manages the engine's networks. Calls throw `Unavailable` if the engine does not respond. */
export interface EngineNetworks {
  /** Returns why the rules cannot route to this engine's containers, or undefined if they can. */
  obstacle(options: { readonly signal: AbortSignal }): Promise<string | undefined>;
  networks(options: { readonly signal: AbortSignal }): Promise<EngineAnswer>;
  createNetwork(network: AppNetwork, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Removes a network. Returns false if a container still uses it. */
  removeNetwork(name: string, options: { readonly signal: AbortSignal }): Promise<boolean>;
}
