/** The router's interface to this host's service DNS. */
import type { ListedService } from '../api/networking/service-list.ts';
import type { HostProblem } from '../model/host-problem.ts';
import type { Asker } from './core/name-views.ts';

export interface ServiceNames {
  /** The addresses of services and containers, such as 198.19.0.0/16. */
  readonly range: string;
  readonly services: readonly ListedService[];
  /** All containers on this host. */
  readonly containers: readonly Asker[];
}

export interface Names {
  /**
   * Serves these names on this host. Call after every list or container change; it is cheap if no name changed. The
   * first call starts the name servers. Never rejects: failures appear in `troubles` and are retried.
   */
  serve(list: ServiceNames): Promise<void>;
  /** Returns the port of the server that resolves a container's plain names, or undefined if none is up. */
  portOf(container: Asker, range: string): number | undefined;
  onPorts(changed: () => void): void;
  /** Resolves when the server for a container of the last `serve` answers, or has failed. */
  settled(container: Asker, range: string): Promise<void>;
  /** Writes a container's resolv.conf and returns its path. Rejects if the write fails. */
  resolvConf(container: Asker, range: string): Promise<string>;
  readonly troubles: readonly HostProblem[];
  onTroubles(changed: () => void): void;
  /** Resolves when the signal has aborted. The name servers keep running. */
  readonly done: Promise<void>;
}
