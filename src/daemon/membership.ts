/**
 * Records this host's cluster outside the data directory. Without the record, a server whose data disk is not mounted
 * looks like a new host, and would create an empty cluster.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { writeDurablySync } from '../base/durable.ts';
import type { Log } from '../base/log.ts';
import { mayWrite } from '../base/may-write.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { hasRestoredClusterId, readClusterId } from './data-directory.ts';
import { hasStore } from './serving-file.ts';

type Settings = Pick<AgentConfig, 'dataDir' | 'server' | 'join' | 'etcdEndpoints'>;

/** An installed agent cannot write to /etc, so it uses the installer's directory, which `--purge` deletes. */
export function membershipPath(
  configPath: string,
  flags: { readonly dataDir?: unknown },
  dataDir: string,
): string {
  const file = resolve(configPath);
  const installer = file.replace(/\/etc\/skep\/agent\.yaml$/, '/var/lib/skep-install');
  if (installer !== file && flags.dataDir === undefined && existsSync(installer))
    return join(installer, 'cluster-id');

  // Agents that are started manually can share a configuration directory.
  const name = `cluster-id-${createHash('sha256').update(dataDir).digest('hex').slice(0, 12)}`;
  const isWritable = process.getuid?.() === 0 || mayWrite(dirname(file));
  return join(isWritable ? dirname(file) : join(homedir(), '.config/skep'), name);
}

/** An empty file means that the host has a cluster, but its ID is unknown. */
const readMembership = (path: string): string | undefined =>
  existsSync(path) ? readFileSync(path, 'utf8').trim() : undefined;

/**
 * Writes nothing. A host that joins other servers or uses an external etcd may start without its data.
 * @throws SkepError `Unavailable`, so that the init system keeps restarting the agent until the disk is mounted
 */
export function checkMembership(
  path: string,
  { dataDir, server, join: servers, etcdEndpoints }: Settings,
): void {
  if (!server || servers.length > 0 || etcdEndpoints.length > 0) return;

  const [recorded, found] = [readMembership(path), readClusterId(dataDir)];
  const clusterId = recorded ?? found;
  if (clusterId === undefined) return;

  const belongs = `this host belongs to ${clusterId === '' ? 'a cluster' : `cluster ${clusterId}`}`;
  const mount = `mount the disk that holds ${dataDir}`;
  if (!hasStore(dataDir)) {
    const reset = found === undefined ? `delete ${path}` : `rename ${dataDir} and delete ${path}`;
    throw new SkepError('Unavailable', `${belongs}, but the cluster state is missing from ${dataDir}`, {
      hint: `${mount}. If the data is lost, rejoin the cluster or run 'skep backup restore'. To create a new, empty cluster instead, ${reset}`,
    });
  }

  if (recorded && found && recorded !== found && !hasRestoredClusterId(dataDir))
    throw new SkepError('Unavailable', `${belongs}, but ${dataDir} contains cluster ${found}`, {
      hint: `${mount}. To use cluster ${found} from now on, delete ${path}`,
    });
}

/** A full or read-only disk must not stop the agent, so a failure is only logged. The next start tries again. */
export function recordMembership(path: string, clusterId: string | undefined, log: Log): void {
  try {
    if (clusterId === undefined || readMembership(path) === clusterId) return;

    mkdirSync(dirname(path), { recursive: true });
    writeDurablySync(path, `${clusterId}\n`, { mode: 0o644 });
  } catch (error) {
    log.warn('agent.cluster_not_recorded', { path, reason: messageOf(error) });
  }
}
