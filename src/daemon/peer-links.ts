/** Checks the connections between the servers' etcd members, and repairs this server's peer URL after an address change. */
import { messageOf } from '../base/core/errors.ts';
import { tcpProblem } from '../base/node/tcp-probe.ts';
import { wsDial } from '../base/node/ws-socket.ts';
import { createClient } from '../client/client.ts';
import { splitPort, withPort } from '../model/address.ts';
import type { PeerLinks } from '../server/context.ts';
import { etcdMembers } from '../store/etcd/etcd-members.ts';
import type { Members } from '../store/members.ts';
import type { AgentContext } from './context.ts';
import { otherServers } from './serving-file.ts';

/** Allows for one lost SYN. Both timeouts must fit into that of `skep status`. */
const connectTimeoutMs = 1_200;
const requestTimeoutMs = 1_600;
/** Status is polled every second, so successful checks are cached. Failures are not, so a fix shows at once. */
const cacheMs = 10_000;

async function isListening(peerUrls: readonly string[]): Promise<boolean> {
  const problems = await Promise.all(peerUrls.map((url) => tcpProblem(new URL(url).host, connectTimeoutMs)));
  return problems.includes('');
}

export function peerLinks(members: Members, { config, certificates, clock, log }: AgentContext): PeerLinks {
  const verified = new Map<string, { readonly peers: string; readonly at: number }>();

  const probe: PeerLinks['probe'] = async (peers, signal) => {
    const targets = (await members.list({ signal })).filter(({ server }) => peers.includes(server));
    const results = await Promise.all(targets.map(({ peerUrls }) => isListening(peerUrls)));
    return targets.filter((_, index) => !results[index]).map(({ server }) => server);
  };

  const probeRemotely = async (address: string, peers: readonly string[], signal: AbortSignal) => {
    const client = createClient({ servers: [address], tls: certificates, dial: wsDial, clock });
    const query = { peers: peers.join() };
    return (await client.call('probePeers', { query }, { signal, deadlineMs: requestTimeoutMs })).unreachable;
  };

  return {
    probe,
    async probeFrom({ server, apiAddress }, peers, signal) {
      const [last, at] = [verified.get(server), clock.monotonic()];
      if (last?.peers === peers.join() && at - last.at < cacheMs) return [];

      const probing =
        server === config.name ? probe(peers, signal) : probeRemotely(apiAddress, peers, signal);
      const unreachable = await probing.catch((error: unknown) => {
        // An agent that is down has its own problem code.
        log.debug('server.peers_not_probed', { server, reason: messageOf(error) });
        return undefined;
      });
      if (unreachable?.length === 0) verified.set(server, { peers: peers.join(), at });
      return unreachable;
    },
  };
}

/**
 * Registers this server's peer URL through another server's etcd. If this server and the leader have both moved, neither
 * knows where the other is, so the local etcd never becomes ready to do it.
 */
export async function updatePeerUrlRemotely(
  { config, certificates, clock, log }: AgentContext,
  peerUrl: string,
  signal: AbortSignal,
): Promise<void> {
  // Requires TLS, the only proof that the other etcd belongs to this cluster.
  if (certificates === undefined) return;

  const hosts = [...otherServers(config), ...config.join].flatMap((api) => splitPort(api)?.host ?? []);
  for (const host of new Set(hosts.filter((one) => one !== config.address))) {
    const clientUrl = `https://${withPort(host, config.ports.etcdClient)}`;
    const members = etcdMembers({ clientUrl, credentials: certificates.storeCredentials, clock });
    try {
      const own = (await members.list({ signal })).find(({ server }) => server === config.name);
      // A clone of a running server must not take over its membership.
      if (own === undefined || (await isListening(own.peerUrls))) return;
      if (await members.updatePeerUrl(config.name, peerUrl, { signal }))
        log.info('server.address_changed', { peerUrl, via: host });
      return;
    } catch (error) {
      signal.throwIfAborted();
      log.debug('server.address_not_checked', { via: host, reason: messageOf(error) });
    } finally {
      members.close();
    }
  }
}
