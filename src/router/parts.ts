/** Interfaces of the router's components, which tests can replace. */
import type { HostProblem } from '../model/host-problem.ts';
import type { CellId } from '../model/ids.ts';
import type { EngineNetwork, LocalContainer, NetworkOwner, Newcomer } from './ports.ts';

/** The network and address allocated to a new container. */
export interface NetworkEndpoint {
  readonly network: EngineNetwork;
  /** Exclusive to this container for as long as the router tracks it. */
  readonly address: string;
  /** Undefined if this network's containers are not bound to their addresses. */
  readonly mac?: string | undefined;
}

/** Chooses networks and addresses for containers. */
export interface Places {
  /**
   * Skep's networks on this host. The array is replaced only when one is added or removed. Undefined until the engine
   * has listed them, since rules built without them would cut off their containers.
   */
  readonly networks: readonly EngineNetwork[] | undefined;
  /**
   * Chooses a container's network and address, creating the application's network if needed. Throws if the engine does
   * not respond.
   */
  choose(
    newcomer: Newcomer,
    range: string,
    options: { readonly signal: AbortSignal },
  ): Promise<NetworkEndpoint>;
  /** Creates the network if there is none, without allocating an address. */
  ensure(owner: NetworkOwner, range: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Receives all containers of the cell. Networks that stay empty are removed. */
  holds(containers: readonly LocalContainer[]): void;
  /** Calls back each time `networks` changes. */
  onChange(changed: () => void): void;
}

/** HAProxy on an edge host. */
export interface ProxyState {
  readonly troubles: readonly HostProblem[];
  /**
   * The revision whose instances HAProxy still uses while it loads a newer list. No instance may stop until it catches
   * up.
   */
  readonly behind: { readonly revision: number; readonly epoch: number } | undefined;
  onChange(changed: () => void): void;
}

/** Probes neighbouring hosts for liveness. */
export interface Neighbours {
  /** The neighbours considered down. The set is replaced only when it changes. */
  readonly silent: ReadonlySet<CellId>;
  /** All unresponsive neighbours, for reporting to the servers. If none respond, this host may be the one cut off. */
  readonly unanswered: readonly CellId[];
  onChange(changed: () => void): void;
}
