/**
 * What the router is for a cell, and what it needs from the container engine. The router gives the services of the
 * cluster their names and addresses on this host: it writes the rules of the kernel, and looks after the name servers.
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
   * It goes to a network of this name and not to that of its application. Such a network has no right of its own, so
   * the container reaches only its neighbours there, and what `mayReach` names.
   */
  readonly compartment?: string | undefined;
  /** Absent: it may connect to everything outside the cluster. */
  readonly egress?: readonly EgressRule[] | undefined;
  /** It reaches only its own application: no published port either, and no name server outside. */
  readonly isSealed?: boolean | undefined;
  /** Other applications, shared networks and inner networks whose services it may reach. */
  readonly mayReach?: readonly string[] | undefined;
  /** Chosen before the container is made, so that the way to it can be in force before it runs. */
  readonly exposed: readonly LocalPort[];
  readonly resolver?: Resolver | undefined;
  /** Its MAC address if it is bound to its addresses. For `Places`, the one that it gets if it will be. */
  readonly mac?: string | undefined;
  /** It does not join containers that are not bound, if this host can bind it. */
  readonly needsBinding?: boolean | undefined;
  /** It uses the network of the host, so it gets names but no address. */
  readonly isOnHost?: boolean | undefined;
}

/** Where a container goes. */
export interface Place {
  /** The network of the engine. */
  readonly network: string;
  /** Its address there. No other container has it, and the rules for it are in force. */
  readonly address: string;
  /** It must have this MAC address, and the kernel binds it to both addresses. Absent: it is not bound. */
  readonly mac?: string | undefined;
  /** The file of this host that becomes its `/etc/resolv.conf`. */
  readonly resolvConf: string;
  /** Whom the engine's own name server asks. Absent: it has none, because it uses the network of the host. */
  readonly nameServers?: readonly string[] | undefined;
  /** Names for its `/etc/hosts`, because it asks other name servers. */
  readonly hosts?: readonly { readonly name: string; readonly address: string }[] | undefined;
}

/** A port of the host that leads to a container. Only hosts of the cluster reach it. */
export interface LocalPort {
  readonly containerPort: number;
  readonly hostPort: number;
  readonly protocol: Protocol;
}

/** A container that is on this host now, or is just being made in its place. */
export interface LocalContainer extends Newcomer {
  /** Undefined for a task. */
  readonly instance?: { readonly guid: string; readonly index: number } | undefined;
  /** The network of the engine. Containers of older releases are on its default network. */
  readonly network: string;
  readonly address: string;
  /** It has a MAC address of its own, and does not run yet. */
  readonly isStarting?: boolean | undefined;
  /** Ports that the engine itself publishes. */
  readonly ports: readonly { readonly containerPort: number; readonly hostPort: number }[];
}

export interface Finishing {
  readonly signal: AbortSignal;
  /** Asks whether a request of a route is open that began so long ago, and how long to wait for it. Absent: none counts. */
  readonly requests?:
    | ((stoppingForMs: number) => Promise<{ readonly isOpen: boolean; readonly waitMs: number }>)
    | undefined;
}

export interface Router {
  /** New containers get a place. False: this host has no service addresses. */
  readonly isOn: boolean;
  /** New containers with a network of their own are bound to their addresses. */
  readonly bindsAddresses: boolean;
  /** Why the kernel cannot bind them. */
  readonly unbound?: string | undefined;
  /**
   * Chooses a network and an address for a new container. Undefined: this host has no service addresses, so the
   * container goes to the default network of the engine. Throws when the engine does not answer.
   */
  place(newcomer: Newcomer, options: { readonly signal: AbortSignal }): Promise<Place | undefined>;
  /**
   * Receives all containers of the cell, each time one of them begins, ends or changes. The first time is when the
   * engine has listed them and a server has said what they may do. Until then, the rules of an earlier agent are right.
   */
  holds(containers: readonly LocalContainer[]): void;
  /** The engine may have started again. Then it has changed the firewall. */
  engineFound(): void;
  /** A part of the list of services arrived from a server. */
  take(server: string, message: ServicesMessage): void;
  /** The connection with a server has ended. */
  lost(server: string): void;
  /** What servers must hear: which revision is in force, and which neighbours are silent. */
  readonly routing: Routing;
  onRouting(changed: () => void): void;
  /** Waits until a container that gets no new connections has finished its requests, but not for ever. */
  finish(instanceGuid: string, how: Finishing): Promise<void>;
  /** Finds the programs of this host that have some ports. Those that Skep itself holds are free. */
  listeners(
    ports: readonly WantedPort[],
    options: { readonly signal: AbortSignal },
  ): Promise<ListenersAnswer>;
  /** Counts the open TCP connections to each instance. It reads them all, so call it only when somebody asks. */
  connections(options: { readonly signal: AbortSignal }): Promise<ConnectionsAnswer>;
  /** What keeps services from working on this host. */
  readonly troubles: readonly HostProblem[];
  /** Calls back when `troubles`, `isOn` or `bindsAddresses` has changed. */
  onTroubles(changed: () => void): void;
  /** Resolves when the signal has aborted. Rules and name servers stay. */
  readonly done: Promise<void>;
}

export type { AppNetwork as EngineNetwork, OtherNetwork } from './core/places.ts';

interface EngineAnswer {
  readonly ours: readonly AppNetwork[];
  readonly others: readonly OtherNetwork[];
}

/** Throws `Unavailable` when the engine does not answer. */
export interface EngineNetworks {
  /** Why the rules of this host cannot lead to containers of this engine. Undefined: they can. */
  obstacle(options: { readonly signal: AbortSignal }): Promise<string | undefined>;
  networks(options: { readonly signal: AbortSignal }): Promise<EngineAnswer>;
  createNetwork(network: AppNetwork, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Returns false when a container still uses it. */
  removeNetwork(name: string, options: { readonly signal: AbortSignal }): Promise<boolean>;
}
