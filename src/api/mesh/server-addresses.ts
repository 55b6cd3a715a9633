/** Where a client finds each server. An address in the mesh works only on the hosts. */

interface Server {
  readonly apiAddress: string;
  readonly outerAddress?: string | undefined;
}

/**
 * Undefined: this client has no way to it, because it is behind NAT or has not finished its join.
 * @param isOnHost the client came through the local socket
 */
export function addressFrom(server: Server, all: readonly Server[], isOnHost: boolean): string | undefined {
  if (!isOnHost && all.some(({ outerAddress }) => outerAddress !== undefined)) return server.outerAddress;
  return server.apiAddress === '' ? undefined : server.apiAddress;
}
