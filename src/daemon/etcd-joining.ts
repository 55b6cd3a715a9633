/**
 * Joins a new server to the etcd cluster. It is added as a learner (`joinServer`), copies the data, and then requests
 * promotion to voter until it succeeds (`promoteServer`).
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { backoffMs } from '../base/core/backoff.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { randomName } from '../base/core/rng.ts';
import { wsDial } from '../base/node/ws-socket.ts';
import { createClient } from '../client/client.ts';
import { etcdDataDirectory } from '../store/core/etcd-args.ts';
import { persist } from './cluster-records.ts';
import type { AgentContext } from './context.ts';

export interface Bootstrap {
  readonly initialCluster: string;
  readonly initialClusterState: 'new' | 'existing';
  readonly clusterToken: string;
}

/** Returns etcd's bootstrap settings, which it uses only while its data directory is empty. */
export async function prepareBootstrap(
  context: AgentContext,
  dataDir: string,
  peerUrl: string,
  signal: AbortSignal,
): Promise<Bootstrap> {
  const { config, rng } = context;
  const alone = `${config.name}=${peerUrl}`;
  // An etcd that never reached its peers leaves `member` without a WAL, and must be bootstrapped again.
  const hasData = existsSync(
    join(etcdDataDirectory(dataDir), config.join.length > 0 ? 'member/wal' : 'member'),
  );
  if (hasData || config.join.length === 0) {
    return {
      initialCluster: alone,
      initialClusterState: hasData ? 'existing' : 'new',
      clusterToken: randomName(rng),
    };
  }
  const joined = await askServers(context, 'join', signal, (client, call) =>
    client.call('joinServer', { body: { server: config.name, peerUrl } }, call),
  );
  return {
    initialCluster: joined.initialCluster,
    initialClusterState: 'existing',
    clusterToken: joined.clusterId,
  };
}

/** Requests promotion until this member is a voter. The servers refuse while it is catching up or they are busy. */
export async function promoteToVoter(
  context: AgentContext,
  status: () => Promise<{ readonly learner: boolean }>,
  signal: AbortSignal,
): Promise<void> {
  const params = { server: context.config.name };
  const learns = async (): Promise<boolean> => (await persist(context, signal, status)).learner;
  let wasLearner = false;
  while (await learns()) {
    wasLearner = true;
    await askServers(context, 'promote', signal, (client, call) =>
      client.call('promoteServer', { params }, call),
    );
    await context.clock.sleep(100, signal);
  }
  if (wasLearner) context.log.info('server.promoted');
}

/** Servers join one at a time and take a few seconds each, so the first rejections are not logged as warnings. */
const patience = 10;

type Client = ReturnType<typeof createClient>;

/** Tries the servers in turn until one succeeds. Gives up only on a non-retryable error. */
async function askServers<T>(
  context: AgentContext,
  what: string,
  signal: AbortSignal,
  ask: (client: Client, options: { signal: AbortSignal; deadlineMs: number }) => Promise<T>,
): Promise<T> {
  const { config, clock, log, rng, certificates } = context;
  for (let tries = 1; ; tries++) {
    const address = config.join[(tries - 1) % config.join.length];
    const client = createClient({ servers: [address ?? ''], tls: certificates, dial: wsDial, clock });
    try {
      return await ask(client, { signal, deadlineMs: 10_000 });
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof SkepError && !error.retryable) throw error;
      const waitMs = backoffMs({ firstMs: 100, maxMs: 2_000 }, tries, rng);
      const said = { what, address, reason: messageOf(error), waitMs };
      if (tries < patience) log.info('server.asks_again', said);
      else log.warn('server.asks_again', said);
      await clock.sleep(waitMs, signal);
    }
  }
}
