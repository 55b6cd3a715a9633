/** What the router needs from whoever looks after the names of services on this host. */
import type { ListedService } from '../api/networking/service-list.ts';
import type { HostProblem } from '../model/host-problem.ts';
import type { Asker } from './core/name-views.ts';

export interface ServiceNames {
  /** The addresses of services and containers, such as 198.19.0.0/16. */
  readonly range: string;
  readonly services: readonly ListedService[];
  /** All of this host. */
  readonly containers: readonly Asker[];
}

export interface Names {
  /**
   * Makes these names valid on this host. Call it after each change of the list or the containers: it costs little when no name changed.
   * The name servers start with the first call. It never rejects: what fails is a trouble, and is tried again.
   */
  serve(list: ServiceNames): Promise<void>;
  /** The port of the server that knows the plain names of a container. Undefined: none answers. */
  portOf(container: Asker, range: string): number | undefined;
  onPorts(changed: () => void): void;
  /** Resolves when the server for a container of the last `serve` answers, or has failed. */
  settled(container: Asker, range: string): Promise<void>;
  /** Writes the resolv.conf of a container, and returns its path. Rejects when the disk refuses the file. */
  resolvConf(container: Asker, range: string): Promise<string>;
  readonly troubles: readonly HostProblem[];
  onTroubles(changed: () => void): void;
  /** Resolves when the signal has aborted. The name servers run on. */
  readonly done: Promise<void>;
}
