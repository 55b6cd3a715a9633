/**
 * Keep-alive HTTP clients for a route, which never retry. As a program, it runs until stdin closes and then prints its
 * counts as JSON.
 * node clients.ts ADDRESS HOST...
 */
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

/** Counts by result: an instance's X-Name header, a proxy status or an error. */
export type Visits = Record<string, number>;

/** Returns a function that stops the clients. */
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
