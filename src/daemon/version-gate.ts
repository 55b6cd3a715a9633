/** Stops an agent whose cluster would skip a release. The installer then puts the previous release back. */

import { wsDial } from '../base/node/ws-socket.ts';
import { type Client, createClient } from '../client/client.ts';
import { isEarlierRelease, isUnsupported } from '../model/release.ts';
import type { Bbs } from '../store/bbs.ts';
import { decode } from '../store/core/codec.ts';
import { cellPrefix, parseKey, serverPrefix } from '../store/core/keys.ts';
import { skipRefusal } from '../wording/release-text.ts';
import type { AgentContext } from './context.ts';

/** For a server, before its first write. Once any server has been upgraded, the cluster refuses old hosts instead. */
export async function refuseSkippingServer(bbs: Bbs, version: string, signal: AbortSignal): Promise<void> {
  const lists = await Promise.all([serverPrefix, cellPrefix].map((prefix) => bbs.list(prefix, { signal })));
  const members = lists
    .flatMap(({ records }) => records)
    .flatMap(({ key, value }) => {
      const kind = parseKey(key)?.kind;
      const record = kind === 'server' || kind === 'presence' ? decode(kind, value) : undefined;
      return record?.ok ? record.value : [];
    });
  if (members.some((member) => 'server' in member && !isEarlierRelease(member.version))) return;

  const old = members.find((member) => isUnsupported(member.version));
  if (old === undefined) return;
  throw skipRefusal('server' in old ? `server ${old.server}` : `host ${old.cellId}`, old.version, version);
}

/** Throws only if a server responds and is too old for this host. */
export async function refuseOldCluster(client: Client, version: string, signal: AbortSignal): Promise<void> {
  const server = await client.call('version', {}, { signal }).catch(() => undefined);
  if (server !== undefined && isUnsupported(server.version))
    throw skipRefusal(`server ${server.server}`, server.version, version);
}

/** For a host that is not a server. Stays pending unless it fails, so that it does not delay the start. */
export async function untilClusterIsTooOld(context: AgentContext, signal: AbortSignal): Promise<never> {
  const { config, certificates: tls, clock, version } = context;
  if (!config.server && config.join.length > 0)
    await refuseOldCluster(createClient({ servers: config.join, tls, dial: wsDial, clock }), version, signal);
  return await new Promise(() => undefined);
}
