/** What takes clients on an edge host, as the cell sees it. */

import type { OpenRequests } from '../api/networking/connection-shapes.ts';
import type { EdgeGap, EdgeList, EdgeTraffic } from '../api/routes/edge-shapes.ts';
import type { RouteCount } from './routes/core/haproxy-counts.ts';

/** The firewall of the host, if Skep keeps rules there. */
export interface RouteGate {
  /** Lets clients reach exactly these ports. */
  open(ports: readonly number[]): void;
  /** What is not open yet. */
  gaps(): EdgeGap[];
}

export interface Edge {
  /**
   * Only the newest list comes here. Until the first one, the host keeps what it has.
   * @param onTried called when the list is in force, except for the `gaps`. A list that the next one overtakes gets no call
   */
  take(list: EdgeList, onTried: () => void): void;
  /** Rejects when the proxy does not work. Operators see the message. */
  traffic(): Promise<EdgeTraffic>;
  /** Rejects when it cannot tell. It reads all connections, so call it only when somebody asks. */
  requests(): Promise<OpenRequests>;
  /** What it does not serve of the list that it has tried last. */
  gaps(): EdgeGap[];
  /** Calls back when a request waits for a target without instances. */
  onWaiting(changed: () => void): void;
  /** Calls back at each `traffic`, with the requests since the call before. */
  onCounted(take: (counts: readonly RouteCount[]) => void): void;
}
