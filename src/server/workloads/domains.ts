/** Lists domains, marks them as fresh and lists events. */
import type { Domain } from '../../model/cell.ts';
import { type ClusterEvent, isAbout } from '../../model/event.ts';
import { domainKey } from '../../store/core/keys.ts';
import { type ApiContext, currentState, type Handler } from '../context.ts';
import { decodeRecord, put, putEvent, readBeforeWrite, write } from '../write.ts';

/** Lists the most recent `limit` events, oldest first. The subject `web` also matches `web/2`. */
const listEvents: Handler<'listEvents'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const { since = -Infinity, until = Infinity } = query;
  const rows: (ClusterEvent & { id: string })[] = [];
  for (const [id, event] of state.events)
    if (isAbout(event, query.subject) && event.at >= since && event.at <= until) rows.push({ ...event, id });
  const [oldest] = state.events.values();
  return { rows: rows.slice(-query.limit), oldestAt: oldest?.at, revision: state.revision };
};

/** Only fresh domains exist. The others expired with their leases. */
const listDomains: Handler<'listDomains'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  return {
    rows: [...state.domains.values()].map(({ value }) => value).sort((a, b) => (a.name < b.name ? -1 : 1)),
    revision: state.revision,
  };
};

/** Marks the domain as fresh for `ttlSeconds`, or forever if 0. Each call resets the TTL. */
const upsertDomain: Handler<'upsertDomain'> = async (context, { params, body }, call) => {
  const { name } = params;
  const { ttlSeconds } = body;
  const leaseId = ttlSeconds === 0 ? undefined : await lease(context, name, ttlSeconds * 1_000, call.signal);
  const { revision } = await write(context, call, [domainKey(name)], ([record]) => {
    const before = decodeRecord('domain', record);
    const domain: Domain = { v: 1, name, ttlSeconds, updatedAt: context.clock.now() };
    const puts = [put(domainKey(name), domain, leaseId)];
    // Clients call this every few seconds, which must not fill the event log.
    if (before?.ttlSeconds !== ttlSeconds) {
      const message =
        ttlSeconds === 0 ? 'marked fresh with no expiry' : `marked fresh with a TTL of ${ttlSeconds} s`;
      puts.push(putEvent(context, call, { type: 'domain.changed', subject: name, message }));
    }
    return { puts, result: undefined };
  });
  return { revision };
};

async function lease(context: ApiContext, name: string, ttlMs: number, signal: AbortSignal): Promise<string> {
  // Without quorum, this fails as fast as the write would.
  await readBeforeWrite(context, domainKey(name), signal);
  return context.bbs.grantLease(ttlMs, { signal });
}

export const domainHandlers = { listEvents, listDomains, upsertDomain };
