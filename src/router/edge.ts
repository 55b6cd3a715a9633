/** The cell's interface to the proxy that accepts clients on an edge host. */

import type { OpenRequests } from '../api/networking/connection-shapes.ts';
import type { EdgeGap, EdgeList, EdgeTraffic } from '../api/routes/edge-shapes.ts';
import type { RouteCount } from './routes/core/haproxy-counts.ts';

/** The firewall of the host, if Skep keeps rules there. */
export interface RouteGate {
  /** Lets clients reach exactly these ports. */
  open(ports: readonly number[]): void;
  /** Returns the ports that are not open yet. */
  gaps(): EdgeGap[];
}

export interface Edge {
  /**
   * Applies the latest list. Until the first call, the host keeps its current config.
   * @param onTried called once the list is applied, apart from any `gaps`. Not called if a newer list supersedes it
   */
  take(list: EdgeList, onTried: () => void): void;
  /** Rejects when the proxy does not work. Operators see the message. */
  traffic(): Promise<EdgeTraffic>;
  /** Lists open requests, or rejects if they are unknown. Reads all connections, so call it only on demand. */
  requests(): Promise<OpenRequests>;
  /** Returns the parts of the last attempted list that are not being served. */
  gaps(): EdgeGap[];
  /** Calls back when a request waits for a target without instances. */
  onWaiting(changed: () => void): void;
  /** Calls back on each `traffic` call, with the request counts since the previous one. */
  onCounted(take: (counts: readonly RouteCount[]) => void): void;
}
