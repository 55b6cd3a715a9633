/** Queries one of Skep's name servers. */

import { Resolver } from 'node:dns/promises';
import { withPort } from '../../model/address.ts';
import { namePort } from '../../model/reserved-ports.ts';

const timeoutMs = 500;

/** Cached, because creating a resolver reads the host's settings and costs more than a query. */
const resolvers = new Map<string, Resolver>();

function resolverFor(server: string): Resolver {
  const resolver = new Resolver({ timeout: timeoutMs, tries: 1 });
  resolver.setServers([server]);
  resolvers.set(server, resolver);
  return resolver;
}

/** Resolves a name to its addresses. Returns undefined if the server does not respond. */
export async function ask(
  address: string,
  host: string,
  port = namePort,
): Promise<readonly string[] | undefined> {
  const server = withPort(address, port);
  const resolver = resolvers.get(server) ?? resolverFor(server);
  try {
    return await resolver.resolve4(host);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOTFOUND' || code === 'ENODATA') return [];
    // A resolver shortens its timeout after fast responses, so use a fresh one for the next query.
    resolvers.delete(server);
    return undefined;
  }
}
