/** What the router needs from whoever looks after the names of services on this host. */
import type { ListedService } from '../api/core/service-list.ts';
import type { HostTrouble } from '../model/host-trouble.ts';
import type { Resolver } from './core/names.ts';

export interface ServiceNames {
  /** The addresses of services and containers, such as 198.19.0.0/16. */
  readonly range: string;
  readonly services: readonly ListedService[];
}

export interface Names {
  /**
   * Makes these names valid on this host. Call it after each change of the list: it costs little when no name changed.
   * The name servers start with the first call. It never rejects: what fails is a trouble, and is tried again.
   */
  serve(list: ServiceNames): Promise<void>;
  /** The path of the resolv.conf for containers of an application. Rejects when the disk refuses the file. */
  resolvConf(application: string, range: string, resolver?: Resolver): Promise<string>;
  readonly troubles: readonly HostTrouble[];
  onTroubles(changed: () => void): void;
  /** Resolves when the signal has aborted. The name servers run on. */
  readonly done: Promise<void>;
}
