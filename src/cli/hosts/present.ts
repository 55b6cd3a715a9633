/** Logs in to existing hosts to test ports with the new hosts and open firewalls for them. */
import type { Cli } from '../session/cli.ts';
import { loginsOf } from './logins.ts';
import type { Visited, Visits } from './members.ts';
import type { Present } from './network.ts';

/**
 * Limited because each login may prompt for a password. The remaining hosts allow a new host's traffic once it has
 * joined.
 */
const loginsMax = 8;

export interface Members {
  readonly id: string;
  readonly server: Visited;
  readonly servers: readonly string[];
  readonly hosts: readonly string[];
  /** Responsive hosts, servers first. */
  readonly running: readonly string[];
}

/** Uses only SSH logins previously saved by `skep host add`. */
export async function visitPresent(
  cli: Cli,
  visits: Visits,
  cluster: Members | undefined,
  named: readonly Visited[],
): Promise<Present> {
  if (cluster === undefined) return { reached: [], absent: [] };
  const { id, server, servers, hosts, running } = cluster;
  const logins = new Map(loginsOf(cli.io, id)).set(server.facts.name, server.destination);
  const isOther = (name: string): boolean =>
    !named.some(({ facts }) => facts.cluster === id && facts.name === name);
  const wanted = [...new Set([server.facts.name, ...running])].filter(
    (name) => isOther(name) && logins.has(name),
  );
  const visited = await Promise.all(
    wanted.slice(0, loginsMax).map(async (name) => {
      const host = await visits.visit(logins.get(name) ?? '').catch(() => undefined);
      const isRight = host?.facts.cluster === id && host.facts.name === name;
      return isRight ? [{ host, isServer: servers.includes(name) }] : [];
    }),
  );
  cli.signal.throwIfAborted();
  const reached = visited.flat();
  const absent = hosts.filter(
    (name) => isOther(name) && !reached.some(({ host }) => host.facts.name === name),
  );
  return { reached, absent };
}
