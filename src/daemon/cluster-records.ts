/** Writes the cluster ID (once) and this server's API address to the store. */

import { backoffMs } from '../base/core/backoff.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { randomName } from '../base/core/rng.ts';
import { withPort } from '../model/address.ts';
import type { ClusterEvent } from '../model/event.ts';
import { serverWords } from '../model/host-features.ts';
import type { Bbs } from '../store/bbs.ts';
import { decode, encode } from '../store/core/codec.ts';
import { root, serverKey } from '../store/core/keys.ts';
import { newEventKey } from '../store/new-event-key.ts';
import type { BaseContext } from './context.ts';

const clusterKey = `${root}cluster`;

/**
 * Returns the cluster ID. The first server generates it or takes it from its certificates. Waits for the store
 * indefinitely.
 */
export function agreeClusterId(
  bbs: Bbs,
  context: BaseContext,
  signal: AbortSignal,
  offered?: string,
): Promise<string> {
  return persist(context, signal, async () => {
    const drawn = offered ?? `skep-${randomName(context.rng, 10)}`;
    await bbs.commit(
      [{ compare: [{ key: clusterKey, revision: 0 }], puts: [{ key: clusterKey, value: drawn }] }],
      {
        signal,
      },
    );
    const stored = (await bbs.read([clusterKey], { signal })).records[0]?.value;
    if (stored === undefined) throw new SkepError('Unavailable', 'the cluster record is missing');
    return stored;
  });
}

/** Publishes this server's address for the cells. */
export function announceServer(
  bbs: Bbs,
  context: BaseContext,
  memberId: string,
  signal: AbortSignal,
): Promise<void> {
  const { config, clock, rng, version } = context;
  const key = serverKey(config.name);
  return persist(context, signal, async () => {
    const now = clock.now();
    const apiAddress = withPort(config.address, config.ports.api);
    const [stored] = (await bbs.read([key], { signal })).records;
    const before = stored && decode('server', stored.value);
    const record = {
      v: 1,
      server: config.name,
      apiAddress,
      memberId,
      version,
      startedAt: now,
      knows: serverWords,
      recipient: before?.ok ? before.value.recipient : undefined,
    } as const;
    const revision = stored?.revision ?? 0;
    const puts = [{ key, value: encode('server', record) }];
    if (revision === 0) {
      const message = `server ${config.name} joined, with its API at ${apiAddress}`;
      const event: ClusterEvent = { v: 1, type: 'server.joined', at: now, subject: config.name, message };
      puts.push({ key: newEventKey(now, rng), value: encode('event', event) });
    }
    const [outcome] = await bbs.commit([{ compare: [{ key, revision }], puts }], { signal });
    if (!outcome?.committed) throw new SkepError('ResourceConflict', `${key} was modified concurrently`);
  });
}

/** Retries indefinitely, because the store may lack quorum for a long time. */
export async function persist<T>(
  context: BaseContext,
  signal: AbortSignal,
  attempt: () => Promise<T>,
): Promise<T> {
  for (let failures = 1; ; failures++) {
    try {
      return await attempt();
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof SkepError && error.code === 'InvalidConfig') throw error;
      const waitMs = backoffMs({ firstMs: 100, maxMs: 2_000 }, failures, context.rng);
      context.log.warn('server.store_unavailable', { reason: messageOf(error), waitMs });
      await context.clock.sleep(waitMs, signal);
    }
  }
}
