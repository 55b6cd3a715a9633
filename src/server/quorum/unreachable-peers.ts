/** Finds servers that cannot connect to each other. Both may follow the leader, and yet have no quorum without it. */
import type { ApiContext } from '../context.ts';

/** Adds `unreachablePeers` to each healthy voter that cannot connect to another one, or `arePeersUnchecked`. */
export async function withUnreachablePeers<
  T extends { readonly server: string; readonly apiAddress?: string | undefined },
>(
  { peerLinks }: ApiContext,
  servers: T[],
  isHealthyVoter: (server: T) => boolean,
  signal: AbortSignal,
): Promise<(T & { unreachablePeers?: string[]; arePeersUnchecked?: boolean })[]> {
  const healthy = servers.filter(isHealthyVoter).map(({ server }) => server);
  // With fewer than three healthy voters, the cluster cannot tolerate a failure anyway.
  if (peerLinks === undefined || healthy.length < 3) return servers;

  return await Promise.all(
    servers.map(async (one) => {
      const { server, apiAddress = '' } = one;
      if (!healthy.includes(server)) return one;

      const peers = healthy.filter((name) => name !== server);
      const unreachablePeers =
        apiAddress === '' ? undefined : await peerLinks.probeFrom({ server, apiAddress }, peers, signal);
      if (unreachablePeers === undefined) return { ...one, arePeersUnchecked: true };
      return unreachablePeers.length === 0 ? one : { ...one, unreachablePeers };
    }),
  );
}
