/** Where a client finds each server. An address in the mesh works only on the hosts. */

interface Server {
  readonly apiAddress: string;
  readonly outerAddress?: string | undefined;
}

/**
 * Returns undefined if the client cannot reach the server, because it is behind NAT or still joining.
 * @param isOnHost the client connected through the local socket or SSH. Behind 1:1 NAT, a host may be unable to reach
 * its own external address
 */
export function addressFrom(server: Server, all: readonly Server[], isOnHost = false): string | undefined {
  if (!isOnHost && all.some(({ outerAddress }) => outerAddress !== undefined)) return server.outerAddress;
  return server.apiAddress === '' ? undefined : server.apiAddress;
}
