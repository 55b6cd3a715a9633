/**
 * Visitors of a route who keep their connections, and send nothing twice. As a program, it ends when its standard input
 * does, and prints its counts as JSON.
 *
 *     node clients.ts ADDRESS HOST...
 */
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

/** How often each result came: the header X-Name of an instance, a status from the proxy, or an error. */
export type Visits = Record<string, number>;

/** Returns the function that stops them. */
export function startClients(
  address: string,
  hosts: readonly string[],
  keepAlive = true,
): () => Promise<Visits> {
  const counts: Visits = {};
  const agent = new Agent({ keepAlive });
  const end = new AbortController();
  const ask = async (host: string): Promise<string> => {
    const asked = request({ host: address, method: 'POST', agent, headers: { host } }).end();
    const [response] = (await once(asked, 'response')) as [IncomingMessage];
    await text(response);
    return String(response.headers['x-name'] ?? `${host}: ${response.statusCode}`);
  };
  const visitors = [...hosts, ...hosts, ...hosts].map(async (host) => {
    while (!end.signal.aborted) {
      const result = await ask(host).catch((error: unknown) => `${host}: ${String(error)}`);
      counts[result] = (counts[result] ?? 0) + 1;
      await setTimeout(5);
    }
  });
  return async () => {
    end.abort();
    await Promise.all(visitors);
    agent.destroy();
    return counts;
  };
}

if (import.meta.main) {
  const [address = '', ...hosts] = process.argv.slice(2);
  const stop = startClients(address, hosts);
  await text(process.stdin);
  process.stdout.write(JSON.stringify(await stop()));
}
