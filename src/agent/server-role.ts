/** The cell's interface to this host's server role. The leader promotes a host to a server through its cell. */
import type { StreamRequest } from '../api/cells/cell-protocol.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import type { Socket } from '../base/socket.ts';
import type { CellPresence } from '../model/cell.ts';
import { sendControl } from './links/send.ts';

export type ServeRequest = Extract<StreamRequest, { kind: 'serve' }>;

export interface ServerRole {
  /** Whether this host can be a server, why not, and whether it is one. */
  capability(): NonNullable<CellPresence['serving']>;
  /** Starts the promotion to server. Resolves once it is saved and under way, or throws if it is rejected. */
  serve(request: ServeRequest): Promise<void>;
  /** Deletes the cluster state from this host's earlier time as a server. */
  deleteOldState(): Promise<void>;
}

/** Responds to the leader once the promotion has started. The leader sees the outcome in the member list. */
export async function serveOrder(
  role: ServerRole | undefined,
  log: Log,
  socket: Socket,
  request: ServeRequest,
): Promise<void> {
  if (role === undefined) throw new SkepError('InvalidStateTransition', 'this host cannot be a server');
  log.info('server.ordered', { by: request.by });
  await role.serve(request);
  await sendControl(socket, { kind: 'exit', code: 0 });
}

export async function serveOldStateDeletion(role: ServerRole | undefined, socket: Socket): Promise<void> {
  if (role === undefined) throw new SkepError('InvalidStateTransition', 'this host cannot be a server');
  await role.deleteOldState();
  await sendControl(socket, { kind: 'exit', code: 0 });
}
