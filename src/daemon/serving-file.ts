/**
 * Files that remember what the cluster told this host: whether it is a server (`serving.json`), and the addresses of
 * the servers (`servers.json`), in case those in the settings are gone.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { isShortage } from '../base/core/errno.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { writeDurably, writeDurablySync } from '../base/durable.ts';
import type { Log } from '../base/log.ts';
import { withPort } from '../model/address.ts';
import { etcdDataDirectory } from '../store/core/etcd-args.ts';
import type { AgentConfig } from './core/agent-config.ts';

const servingSchema = z.object({
  v: z.literal(1),
  serves: z.boolean(),
  /** The host was asked to become a server, but has not been one yet. */
  isTrial: z.boolean().optional(),
  /** For people who read the file. */
  reason: z.string(),
  at: z.number(),
});
export type Serving = z.infer<typeof servingSchema>;

const serversSchema = z.object({ v: z.literal(1), servers: z.array(z.string()).max(64) });

const serversText = (servers: readonly string[]): string => `${JSON.stringify({ v: 1, servers })}\n`;
const servingPath = (dataDir: string): string => join(dataDir, 'serving.json');
const serversPath = (dataDir: string): string => join(dataDir, 'servers.json');

/**
 * A damaged file must not count as a missing one: a founder that the cluster has removed would found a second cluster.
 * etcd's data shows what it said, because a host moves that away when it stops being a server.
 */
export function readServing(dataDir: string): Serving | undefined {
  const path = servingPath(dataDir);
  if (!existsSync(path)) return undefined;
  return read(path, servingSchema) ?? { v: 1, serves: hasStore(dataDir), reason: restored, at: 0 };
}

const restored = "the role file was corrupt, so this host's role was inferred from the etcd data";
export const hasStore = (dataDir: string): boolean =>
  existsSync(join(etcdDataDirectory(join(dataDir, 'etcd')), 'member/wal'));

/** Writes a damaged file again. Throws `InvalidConfig` for a cell that knows no server. */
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
  return read(serversPath(dataDir), serversSchema)?.servers ?? [];
}

/** The same without this host, which cannot join itself. */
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
    // The cell must keep sending heartbeats while a busy disk takes its time.
    const path = serversPath(dataDir);
    writeDurably(path, serversText(servers), { draft: `${path}.learnt` }).catch((error: unknown) => {
      known = '';
      log.warn('cell.servers_not_remembered', { reason: messageOf(error) });
    });
  };
}

/**
 * Adds to the settings what the cluster told this host. The operator decides with `server: false`. Learnt servers
 * come after those in the settings.
 */
export function withClusterOverrides(config: AgentConfig): AgentConfig {
  const serving = config.serverSetting === false ? undefined : readServing(config.dataDir);
  const learnt = otherServers(config);
  // An empty list means that this host founds a cluster. That must stay so until the cluster has told it something.
  const joins = config.join.length > 0 || serving !== undefined;
  return {
    ...config,
    server: serving?.serves ?? config.server,
    join: joins ? [...new Set([...config.join, ...learnt])] : config.join,
  };
}

function read<S extends z.ZodType>(path: string, schema: S): z.output<S> | undefined {
  try {
    return schema.parse(JSON.parse(readFileSync(path, 'utf8')));
  } catch {
    return undefined;
  }
}
