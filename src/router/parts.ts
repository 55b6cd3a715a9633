/** The parts that the router joins. Each is in a file of its own; a test may bring others. */
import type { HostProblem } from '../model/host-problem.ts';
import type { CellId } from '../model/ids.ts';
import type { EngineNetwork, LocalContainer, Newcomer } from './ports.ts';

/** Where a new container goes. */
export interface NetworkEndpoint {
  readonly network: EngineNetwork;
  /** No other container has it, and none gets it before the router no longer holds this one. */
  readonly address: string;
  /** Absent: the containers of this network are not bound to their addresses. */
  readonly mac?: string | undefined;
}

/** Chooses networks and addresses for containers. */
export interface Places {
  /**
   * Networks that Skep has made on this host. The same object until one begins or ends. Undefined until the engine has
   * listed them: rules without them would cut off their containers.
   */
  readonly networks: readonly EngineNetwork[] | undefined;
  /** Makes the network of the application if there is none. Throws when the engine does not answer. */
  choose(
    newcomer: Newcomer,
    range: string,
    options: { readonly signal: AbortSignal },
  ): Promise<NetworkEndpoint>;
  /** Receives all containers of the cell. Networks that stay empty are removed. */
  holds(containers: readonly LocalContainer[]): void;
  /** Calls back each time `networks` changes. */
  onChange(changed: () => void): void;
}

/** HAProxy on an edge host. */
export interface ProxyState {
  readonly troubles: readonly HostProblem[];
  /** The list whose instances it still has, while it takes in a newer one. Until then no instance may stop. */
  readonly behind: { readonly revision: number; readonly epoch: number } | undefined;
  onChange(changed: () => void): void;
}

/** Asks the next hosts whether they are there. */
export interface Neighbours {
  /** Those that do not answer. The same object until one falls silent or answers again. */
  readonly silent: ReadonlySet<CellId>;
  /** The same for the servers. When all neighbours are silent, it may be this host that is cut off. */
  readonly unanswered: readonly CellId[];
  onChange(changed: () => void): void;
}
