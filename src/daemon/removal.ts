/**
 * Detects that this server was removed, either from its own etcd or, once its certificate is rejected, from another
 * server's API. Otherwise a host that was offline during its removal would wait for quorum forever.
 */

import { type Clock, pause, toNextBeat } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import { wsDial } from '../base/node/ws-socket.ts';
import { createClient } from '../client/client.ts';
import { withPort } from '../model/address.ts';
import type { EtcdHealth } from '../store/etcd/supervisor.ts';
import type { AgentContext } from './context.ts';
import { whyRemoved } from './core/server-role.ts';
import { returnToCluster } from './joining.ts';
import { readServers } from './serving-file.ts';

export interface RemovalSigns {
  /** The state of this server's own etcd. */
  health(): EtcdHealth;
  /** Resolves when etcd is no longer supervised, because the member was removed or this server is stopping. */
  readonly ended: Promise<void>;
  /**
   * Queries the other servers. Resolves with the reason if this host was removed, and throws if none respond. Undefined
   * without TLS, where etcd always reports the removal.
   */
  readonly standing: ((signal: AbortSignal) => Promise<string | undefined>) | undefined;
}

const lookMs = 500;
/** Slower poll interval while etcd is running. */
const servingLookMs = 2_000;
/** How often to query the other servers while etcd is not working. */
export const askAfterMs = 5_000;

/** Resolves with the reason when the cluster has removed this server. Rejects with the signal. */
export async function untilRemoved(
  { health, ended, standing }: RemovalSigns,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
  signal: AbortSignal,
): Promise<string> {
  let askAt = clock.monotonic() + askAfterMs;
  let told = '';
  const over = new AbortController();
  void ended.then(() => over.abort());
  const either = AbortSignal.any([signal, over.signal]);
  for (;;) {
    const { state, isRemoved } = health();
    if (isRemoved === true) return 'removed by the cluster';
    if (state === 'running') askAt = clock.monotonic() + askAfterMs;
    if (standing !== undefined && clock.monotonic() >= askAt) {
      askAt = clock.monotonic() + askAfterMs;
      try {
        const reason = await standing(signal);
        if (reason !== undefined) return reason;
      } catch (error) {
        signal.throwIfAborted();
        const reason = messageOf(error);
        if (reason !== told) log.info('server.standing_unknown', { reason });
        told = reason;
      }
    }
    if (state === 'running' && !over.signal.aborted)
      await pause(clock, toNextBeat(clock, servingLookMs), either);
    else await clock.sleep(lookMs, signal);
    signal.throwIfAborted();
  }
}

const askDeadlineMs = 3_000;

type Certificates = NonNullable<AgentContext['certificates']>;

function knownServers({ config }: AgentContext): string[] {
  const own = withPort(config.address, config.ports.api);
  return [...new Set([...readServers(config.dataDir), ...config.join])].filter((address) => address !== own);
}

/** Queries all known servers, since any one may itself have been removed, and returns their errors. */
async function askWhoAmI(context: AgentContext, tls: Certificates, signal: AbortSignal): Promise<unknown[]> {
  const answers = await Promise.allSettled(
    knownServers(context).map(async (address) => {
      const client = createClient({ servers: [address], tls, dial: wsDial, clock: context.clock });
      return await client.call('whoAmI', {}, { signal, deadlineMs: askDeadlineMs });
    }),
  );
  return answers.flatMap((one): unknown[] => (one.status === 'rejected' ? [one.reason] : []));
}

/** Returns undefined without TLS. */
export function membershipChecker(context: AgentContext): RemovalSigns['standing'] {
  const { certificates, clock } = context;
  if (certificates === undefined) return undefined;
  return async (signal) => {
    const servers = knownServers(context);
    if (certificates.hasExpired(clock.now())) {
      // This is the only call allowed with an expired certificate, and it is denied to current servers.
      await certificates.requestInTurn(() => returnToCluster(context, certificates, servers, signal));
      return 'removed by the cluster while it was down';
    }
    return whyRemoved(await askWhoAmI(context, certificates, signal), servers.length);
  };
}

/**
 * A removed server that lost its data has no etcd to report the removal, and only sees its join rejected. Returns the
 * removal reason if that explains the error, and otherwise rethrows it.
 */
export async function removalBehind(
  error: unknown,
  context: AgentContext,
  signal: AbortSignal,
): Promise<string> {
  const isRefused = error instanceof SkepError && error.code === 'Unauthorized';
  const wasServer = context.certificates?.host.store !== undefined;
  const reason = isRefused && wasServer ? await membershipChecker(context)?.(signal) : undefined;
  if (reason === undefined) throw error;
  return reason;
}

const demotionChecks = 10;

/**
 * Whether a quorum has revoked this host's server role, which it does just after the removal. A recovery or restore
 * rejects the host for other reasons, and its state may then be the newest.
 */
export async function isDemoted(context: AgentContext, signal: AbortSignal): Promise<boolean> {
  const { certificates, clock } = context;
  for (let count = 0; certificates !== undefined && count < demotionChecks; count++) {
    const errors = await askWhoAmI(context, certificates, signal);
    if (errors.some((error) => error instanceof SkepError && error.field === 'server')) return true;
    await clock.sleep(lookMs, signal);
  }
  return false;
}
