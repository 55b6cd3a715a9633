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

/** Responds once a promotion has started, or the old state is gone. A promotion's outcome shows in the member list. */
export async function serveOrder(
  role: ServerRole | undefined,
  log: Log,
  socket: Socket,
  request: Extract<StreamRequest, { kind: 'serve' | 'deleteOldState' }>,
): Promise<void> {
  if (role === undefined) throw new SkepError('InvalidStateTransition', 'this host cannot be a server');
  if (request.kind === 'serve') {
    log.info('server.ordered', { by: request.by });
    await role.serve(request);
  } else await role.deleteOldState();
  await sendControl(socket, { kind: 'exit', code: 0 });
}
