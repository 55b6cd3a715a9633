/**
 * Resets the connections of an etcd peer that has gone silent. To remove a member, etcd waits for its pending write to
 * that member. If the member has lost power, this can block the whole cluster for up to ten seconds.
 */
import { messageOf } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import { runShortProgram } from '../base/short-program.ts';

const deadlineMs = 2_000;

interface PeerReset {
  /** The peer port of this server's etcd. */
  readonly port: number;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** Has no effect on kernels without CONFIG_INET_DIAG_DESTROY. Failures are only logged, since etcd times out anyway. */
export async function resetPeerConnections(peerUrl: string, { port, log, signal }: PeerReset): Promise<void> {
  try {
    const filter = ['sport', '=', `:${port}`, 'and', 'dst', new URL(peerUrl).hostname];
    await runShortProgram('ss', ['-Htn', '--kill', 'state', 'established', ...filter], {
      signal,
      deadlineMs,
    });
  } catch (error) {
    signal.throwIfAborted();
    log.info('etcd.peer_not_reset', { peerUrl, reason: messageOf(error) });
  }
}
