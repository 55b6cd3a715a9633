/** Asks one of our name servers. */

import { Resolver } from 'node:dns/promises';
import { withPort } from '../../model/address.ts';
import { namePort } from '../../model/reserved-ports.ts';

const timeoutMs = 500;

/** A new resolver reads the settings of the host, which costs more than a question. */
const resolvers = new Map<string, Resolver>();

function resolverFor(server: string): Resolver {
  const resolver = new Resolver({ timeout: timeoutMs, tries: 1 });
  resolver.setServers([server]);
  resolvers.set(server, resolver);
  return resolver;
}

/** The addresses of a name. Undefined: nobody answers. */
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
    // A resolver shortens its timeout after quick answers. So the next question uses a new resolver.
    resolvers.delete(server);
    return undefined;
  }
}
