/** Where a client finds each server. An address in the mesh works only on the hosts. */

interface Server {
  readonly apiAddress: string;
  readonly outerAddress?: string | undefined;
}

/**
 * Undefined: this client has no way to it, because it is behind NAT or has not finished its join.
 * @param isOnHost the client comes through the local socket or ssh. Behind 1:1 NAT, a host may not reach its own outer address
 */
export function addressFrom(server: Server, all: readonly Server[], isOnHost = false): string | undefined {
  if (!isOnHost && all.some(({ outerAddress }) => outerAddress !== undefined)) return server.outerAddress;
  return server.apiAddress === '' ? undefined : server.apiAddress;
}
