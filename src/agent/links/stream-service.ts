/** The interface for the parts of an agent that serve streams, and the requests that they receive. */

import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import type { Socket } from '../../base/socket.ts';

/** Serves certain kinds of streams until the client disconnects. Throws if it rejects the request. */
export interface StreamService<R> {
  /** @param signal aborts when the connection or the agent ends */
  serve(socket: Socket, request: R, signal: AbortSignal): Promise<void>;
}

export type StatsRequest = Extract<StreamRequest, { kind: 'stats' }>;

export type UpgradeRequest = Extract<StreamRequest, { kind: 'upgrade' }>;

export type ConsoleRequest = Extract<StreamRequest, { kind: 'console' | 'consoles' }>;

export type LogsRequest = Extract<StreamRequest, { kind: 'logs' }>;
