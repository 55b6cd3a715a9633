/**
 * Files that remember what the cluster told this host: whether it is a server (`serving.json`), and the addresses of
 * the servers (`servers.json`), in case those in the settings are gone.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { writeDurably, writeDurablySync } from '../base/durable.ts';
import type { Log } from '../base/log.ts';
import { withPort } from '../model/address.ts';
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

/** Throws `InvalidConfig` for a broken file: the agent must not guess whether it is a server. */
export function readServing(dataDir: string): Serving | undefined {
  const path = servingPath(dataDir);
  if (!existsSync(path)) return undefined;
  const serving = read(path, servingSchema);
  if (serving !== undefined) return serving;
  throw new SkepError('InvalidConfig', `${path} cannot be read`, {
    hint: 'remove the file; the agent then uses the settings "server" and "join"',
  });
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
export function asTold(config: AgentConfig): AgentConfig {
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
