/**
 * Persists this host's assigned role (`serving.json`) and the known server addresses (`servers.json`), in case the
 * configured servers are gone.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { isShortage } from '../base/core/errno.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { writeDurably, writeDurablySync } from '../base/durable.ts';
import { readJsonFile } from '../base/json-file.ts';
import type { Log } from '../base/log.ts';
import { withPort } from '../model/address.ts';
import { etcdDataDirectory } from '../store/core/etcd-args.ts';
import type { AgentConfig } from './core/agent-config.ts';

export const servingSchema = z.object({
  v: z.literal(1),
  serves: z.boolean(),
  /** True while a promotion to server has not yet completed. */
  isTrial: z.boolean().optional(),
  /** Informational only. */
  reason: z.string(),
  at: z.number(),
});
export type Serving = z.infer<typeof servingSchema>;

export const serversSchema = z.object({ v: z.literal(1), servers: z.array(z.string()).max(64) });

const serversText = (servers: readonly string[]): string => `${JSON.stringify({ v: 1, servers })}\n`;
const servingPath = (dataDir: string): string => join(dataDir, 'serving.json');
const serversPath = (dataDir: string): string => join(dataDir, 'servers.json');

/**
 * A damaged file must not be treated as missing, or a removed first server would create a second cluster. The role is
 * inferred from etcd's data, which a demoted host moves away.
 */
export function readServing(dataDir: string): Serving | undefined {
  const path = servingPath(dataDir);
  if (!existsSync(path)) return undefined;
  return readJsonFile(servingSchema, path) ?? { v: 1, serves: hasStore(dataDir), reason: restored, at: 0 };
}

const restored = "the role file was corrupt, so this host's role was inferred from the etcd data";
export const hasStore = (dataDir: string): boolean =>
  existsSync(join(etcdDataDirectory(join(dataDir, 'etcd')), 'member/wal'));

/** Rewrites a damaged serving.json. Throws `InvalidConfig` for a cell with no known servers. */
export function repairServing({ dataDir, server, join: given }: AgentConfig, log: Log, now: number): void {
  const serving = readServing(dataDir);
  if (serving?.at === 0 && serving.reason === restored) {
    log.warn('agent.file_repaired', { file: servingPath(dataDir), serves: serving.serves });
    try {
      writeServing(dataDir, { ...serving, at: now });
    } catch (error) {
      if (!isShortage(error)) throw error;
    }
  }
  if (serving === undefined || server || given.length > 0) return;
  throw new SkepError(
    'InvalidConfig',
    `this host is not a server, and no servers are listed in ${serversPath(dataDir)}`,
    {
      field: 'join',
      hint: 'add a server to the configuration with `join: ["ADDRESS:7400"]`, then restart the agent',
    },
  );
}

export function writeServing(dataDir: string, serving: Serving): void {
  writeDurablySync(servingPath(dataDir), `${JSON.stringify(serving)}\n`);
}

/** The file is only a cache, so an empty or torn one counts as missing. */
export function readServers(dataDir: string): readonly string[] {
  return readJsonFile(serversSchema, serversPath(dataDir))?.servers ?? [];
}

/** Like `readServers`, but excludes this host, which cannot join itself. */
export function otherServers({ dataDir, address, ports }: AgentConfig): readonly string[] {
  const own = withPort(address, ports.api);
  return readServers(dataDir).filter((one) => one !== own);
}

export function writeServers(dataDir: string, servers: readonly string[]): void {
  writeDurablySync(serversPath(dataDir), serversText(servers));
}

/** Writes the addresses of the servers when they change. A failure is only logged. */
export function rememberServers(dataDir: string, log: Log): (servers: readonly string[]) => void {
  let known = readServers(dataDir).join();
  return (servers) => {
    if (servers.length === 0 || servers.join() === known) return;
    known = servers.join();
    // Write asynchronously, so a slow disk does not block heartbeats.
    const path = serversPath(dataDir);
    writeDurably(path, serversText(servers), { draft: `${path}.learnt` }).catch((error: unknown) => {
      known = '';
      log.warn('cell.servers_not_remembered', { reason: messageOf(error) });
    });
  };
}

/**
 * Applies the saved role and server list to the settings. `server: false` always wins, and discovered servers come
 * after configured ones.
 */
export function withClusterOverrides(config: AgentConfig): AgentConfig {
  const serving = config.serverSetting === false ? undefined : readServing(config.dataDir);
  const learnt = otherServers(config);
  // An empty `join` means that this host creates a cluster, so keep it empty until the cluster has assigned a role.
  const joins = config.join.length > 0 || serving !== undefined;
  return {
    ...config,
    server: serving?.serves ?? config.server,
    join: joins ? [...new Set([...config.join, ...learnt])] : config.join,
  };
}
