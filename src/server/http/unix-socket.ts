/** Opens the local socket for root and one group. */
import { chmodSync, chownSync, lstatSync, readFileSync, unlinkSync } from 'node:fs';
import type { Server } from 'node:http';
import { connect } from 'node:net';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';

/** Members of this group can use the socket. */
export const socketGroup = 'skep';

/** Resolves when the server listens, and rejects when it cannot. */
export function listening(server: Server, listen: () => void): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.once('listening', () => {
      server.off('error', reject);
      resolve();
    });
    listen();
  });
}

export interface UnixListening {
  /** Members of this group can use the socket. If there is no such group, only root can. */
  readonly socketGroup: string;
  readonly log: Log;
}

/**
 * Throws `ResourceConflict` when another agent uses the socket, and `InvalidConfig` when it cannot be opened. A socket
 * that no agent uses any more is replaced.
 */
export async function listenUnix(server: Server, path: string, options: UnixListening): Promise<void> {
  await removeStaleSocket(path, options.log);
  try {
    // `listen` creates the socket synchronously, so the umask keeps it private until its permissions are set.
    await listening(server, () => {
      const before = process.umask(0o177);
      server.listen(path);
      process.umask(before);
    });
    const groupId = groupIdOf(options.socketGroup);
    if (groupId !== undefined) chownSync(path, 0, groupId);
    chmodSync(path, 0o660);
  } catch (error) {
    throw new SkepError('InvalidConfig', `cannot open the socket ${path}: ${messageOf(error)}`, {
      field: 'socketPath',
      hint: "the socket's directory must exist and be writable by the agent, which runs as root",
      cause: error,
    });
  }
}

/** Throws when an agent uses the socket, or when the file is not a socket. */
async function removeStaleSocket(path: string, log: Log): Promise<void> {
  const stat = lstatSync(path, { throwIfNoEntry: false });
  if (stat === undefined) return;
  if (!stat.isSocket()) {
    throw new SkepError('InvalidConfig', `${path} exists and is not a socket`, {
      field: 'socketPath',
      hint: 'move or rename the file, or choose another socket path',
    });
  }
  if (await answers(path)) {
    throw new SkepError('ResourceConflict', `another agent is listening on ${path}`, {
      field: 'socketPath',
      hint: "stop the other agent first ('systemctl stop skep'), or use a separate socket and data directory",
    });
  }
  unlinkSync(path);
  log.info('api.stale_socket_removed', { path });
}

function answers(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = connect(path);
    probe.once('connect', () => {
      probe.destroy();
      resolve(true);
    });
    probe.once('error', () => resolve(false));
  });
}

/**
 * Returns the group's GID, or undefined if it does not exist or the agent is not root. A non-root agent's socket is
 * private to its user.
 */
export function groupIdOf(name: string): number | undefined {
  if (process.getuid?.() !== 0) return undefined;
  for (const line of readFileSync('/etc/group', 'utf8').split('\n')) {
    const [group, , id] = line.split(':');
    if (group === name && id !== undefined) return Number(id);
  }
  return undefined;
}
