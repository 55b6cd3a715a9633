/** The agent's data directory: creates it, checks that it can be written, and locks it for one agent. */

import { createHash } from 'node:crypto';
import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { isShortage } from '../base/core/errno.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { writeDurablySync } from '../base/durable.ts';
import type { Log } from '../base/log.ts';
import { currentRelease } from '../model/release.ts';

/** Creates the directory and its parents for the owner only, and checks that it can be written. */
export function prepareDataDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    accessSync(path, constants.W_OK | constants.X_OK);
    const probe = join(path, '.writable');
    writeFileSync(probe, '');
  } catch (error) {
    // A full disk is not a config error, and `InvalidConfig` would keep systemd from restarting the agent.
    const code = isShortage(error) ? 'Unavailable' : 'InvalidConfig';
    throw new SkepError(code, `cannot write to data directory ${path}: ${messageOf(error)}`, {
      field: 'dataDir',
      hint: isShortage(error)
        ? `check for free space and inodes: df -h ${path}; df -i ${path}`
        : 'run the agent as root, or choose another directory: skep agent --data-dir PATH',
      cause: error,
    });
  }
}

/**
 * Like `prepareDataDirectory`, but tolerates a full or read-only disk if the agent has run here before, because its
 * containers still need managing.
 */
export function openDataDirectory(path: string, log: Log): void {
  try {
    prepareDataDirectory(path);
  } catch (error) {
    if (!isShortage(error) || !existsSync(pidFile(path))) throw error;
    log.error('agent.disk_takes_nothing', { reason: messageOf(error) });
  }
}

/**
 * Locks the directory until the process ends. The lock is an abstract socket, which disappears with its process, so no
 * stale lock can remain.
 * @throws SkepError ResourceConflict when another agent holds the lock
 */
export async function lockDataDirectory(path: string): Promise<Server> {
  const name = createHash('sha256').update(realpathSync(path)).digest('hex').slice(0, 32);
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      reject(
        error.code === 'EADDRINUSE'
          ? new SkepError(
              'ResourceConflict',
              `data directory ${path} is already in use by another agent${holder(path)}`,
              {
                hint: 'stop that agent first, or use a separate directory: --data-dir PATH',
              },
            )
          : error,
      );
    });
    server.listen(`\0skep-agent-${name}`, resolve);
  });
  server.unref();
  try {
    writeFileSync(pidFile(path), `${process.pid}\n`);
  } catch (error) {
    // The socket is the lock, and the PID file is only informational.
    if (!isShortage(error)) throw error;
  }
  return server;
}

const pidFile = (path: string): string => join(path, 'agent.pid');

function holder(path: string): string {
  try {
    return ` (pid ${readFileSync(pidFile(path), 'utf8').trim()})`;
  } catch {
    return '';
  }
}

function readClusterFile(
  path: string,
): { clusterId?: unknown; isRestored?: unknown; release?: unknown } | undefined {
  try {
    return JSON.parse(readFileSync(join(path, 'cluster.json'), 'utf8')) as object;
  } catch {
    return undefined;
  }
}

/** Reads the locally saved cluster ID, so the agent can respond before the store is up. */
export function readClusterId(path: string): string | undefined {
  const clusterId = readClusterFile(path)?.clusterId;
  return typeof clusterId === 'string' ? clusterId : undefined;
}

/** Whether a restore assigned the cluster ID. */
export const hasRestoredClusterId = (path: string): boolean => readClusterFile(path)?.isRestored === true;

/** Whether a server of this release has used the directory, and so has passed the version gate. */
export const hasRunThisRelease = (path: string): boolean => readClusterFile(path)?.release === currentRelease;

/** Writes the file only if it changes. */
export function writeClusterId(path: string, clusterId: string, origin?: { isRestored: true }): void {
  const isSame = readClusterId(path) === clusterId;
  if (isSame && hasRunThisRelease(path)) return;

  const file = { ...(isSame ? readClusterFile(path) : origin), clusterId, release: currentRelease };
  writeDurablySync(join(path, 'cluster.json'), `${JSON.stringify(file)}\n`);
}
