/**
 * Lists, adds and removes servers. Adding or removing only stores a request, which the leader carries out. A new server
 * joins etcd as a learner and becomes a voter once it has caught up.
 */

import type { QuorumView, ServerRow, Servers } from '../../api/auth/server-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type BrainSettings, defaultBrainSettings } from '../../model/cell-spec.ts';
import type { CellId } from '../../model/ids.ts';
import {
  emptyQuorum,
  fullyConnected,
  majorityOf,
  type Quorum,
  type QuorumChange,
  type Voter,
  verifiedConnected,
} from '../../model/quorum.ts';
import { quorumKey, settingsKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Member, MemberStatus, Members } from '../../store/members.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { meshLinks } from '../mesh/path-handlers.ts';
import { refuseLastHolder } from '../secrets/keyring.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { isRestartDue } from './core/due-restarts.ts';
import { refuseAdding, refuseRemoving, refuseWhileChanging } from './core/quorum-refusals.ts';
import { withUnreachablePeers } from './unreachable-peers.ts';

const joinServer: Handler<'joinServer'> = async (context, { body }, call) => {
  const members = membersOf(context);
  const initialCluster = await members.add(body.server, body.peerUrl, { signal: call.signal });
  await tell(context, call, body.server, `is joining as a non-voting member at ${body.peerUrl}`);
  return { clusterId: context.clusterId, initialCluster };
};

const promoteServer: Handler<'promoteServer'> = async (context, { params }, call) => {
  const members = membersOf(context);
  await members.promote(params.server, { signal: call.signal });
  await tell(context, call, params.server, 'finished syncing and is now a voting member');
  return {};
};

const probePeers: Handler<'probePeers'> = async ({ peerLinks }, { query }, { signal }) => ({
  unreachable: (await peerLinks?.probe(query.peers.split(','), signal)) ?? [],
});

const listServers: Handler<'listServers'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  const seen = await seenServers(context, state, call);
  const verified = verifiedConnected(seen.rows.filter(isHealthyVoter));
  const { autoServers, wantedServers, serverReplaceAfterMs } = state.settings?.value ?? defaultBrainSettings;
  return {
    server: context.server,
    now: context.clock.now(),
    rows: seen.rows.map((row) => (isRestartDue(state, row.server) ? { ...row, isRestartDue: true } : row)),
    survives: Math.max(0, verified.length - majorityOf(seen.voters.length)),
    auto: { isOn: autoServers, wanted: wantedServers, replaceAfterMs: serverReplaceAfterMs },
    quorum: quorumView(state.quorum?.value),
    standby: standbyOf(context, state, seen.rows),
  };
};

const addServer: Handler<'addServer'> = async (context, { params: { server } }, call) => {
  const state = await currentState(context, call.signal);
  const { rows } = await seenServers(context, state, call);
  const presence = state.cells.get(server)?.value;
  const isServer = rows.some((row) => row.server === server);
  const isThere = isServer || presence !== undefined;
  refuseAdding(server, isThere ? { isServer, serving: presence?.serving } : undefined, rows.length);
  const even =
    rows.length % 2 === 1
      ? `; ${rows.length + 1} servers provide no more fault tolerance than ${rows.length}`
      : '';
  return await ask(context, call, { kind: 'add', server, reason: `requested manually${even}` });
};

export const removeServer: Handler<'removeServer'> = async (context, { params: { server }, body }, call) => {
  const row = await removableServer(context, server, body.force, call);
  const reason = row.isReachable ? 'requested manually' : 'requested manually; the server is not responding';
  return await ask(context, call, { kind: 'remove', server, reason });
};

/** Throws if the server cannot be removed. */
export async function removableServer(
  context: ApiContext,
  server: string,
  force: boolean,
  call: Call,
): Promise<ServerRow> {
  const state = await currentState(context, call.signal);
  const { rows, voters } = await seenServers(context, state, call);
  const row = rowNamed(server, rows);
  const settings = state.settings?.value ?? defaultBrainSettings;
  const isSurplus = voters.length > settings.wantedServers;
  const isCovered = settings.autoServers && (isSurplus || heirOf(context, state, rows));
  refuseRemoving({ server, voters, isLearner: row.role === 'learner', force, isCovered });
  if (!force) await refuseLastHolder(context, server, call);
  return row;
}

const defragServer: Handler<'defragServer'> = async (context, { params: { server } }, call) => {
  const state = await currentState(context, call.signal);
  const { rows, voters } = await seenServers(context, state, call);
  const row = rowNamed(server, rows);
  if (!row.isReachable)
    throw new SkepError('Unavailable', `etcd on ${server} is not responding`, { hint: 'skep server ls' });
  const members = membersOf(context);
  const heir = voters.find((other) => other.server !== server && other.isReachable);
  if (row.isLeader && heir !== undefined) await members.handOver(server, heir.server, call);
  const sizes = await members.defragment(server, call);
  context.log.info('store.defragmented', { server, by: call.actor, ...sizes });
  return { server, ...sizes };
};

const setAutoServers: Handler<'setAutoServers'> = async (context, { body }, call) => {
  membersOf(context);
  const { revision, result } = await write(context, call, [settingsKey], ([record]) => {
    const before: BrainSettings = decodeRecord('settings', record) ?? defaultBrainSettings;
    const next: BrainSettings = {
      ...before,
      autoServers: body.isOn ?? before.autoServers,
      wantedServers: body.wanted ?? before.wantedServers,
      serverReplaceAfterMs: body.replaceAfterMs ?? before.serverReplaceAfterMs,
    };
    if (JSON.stringify(next) === JSON.stringify(before)) return { result: before };
    const { autoServers, wantedServers, serverReplaceAfterMs } = next;
    const minutes = serverReplaceAfterMs / 60_000;
    const message = autoServers
      ? `automatically maintains ${wantedServers} servers and replaces any that are unresponsive for ${minutes} min`
      : 'does not add or replace servers automatically';
    const line = putEvent(context, call, { type: 'server.auto', subject: 'brain', message });
    return { puts: [put(settingsKey, next), line], result: next };
  });
  const { autoServers, wantedServers, serverReplaceAfterMs } = result;
  return {
    revision,
    auto: { isOn: autoServers, wanted: wantedServers, replaceAfterMs: serverReplaceAfterMs },
  };
};

function rowNamed(server: string, rows: readonly ServerRow[]): ServerRow {
  const row = rows.find((one) => one.server === server);
  if (row !== undefined) return row;
  throw new SkepError('ResourceNotFound', `server ${server} not found`, {
    hint: `current servers: ${rows.map((one) => one.server).join(', ')}`,
  });
}

/** The leader's current, next and last change to the servers. */
export function quorumView(quorum: Quorum = emptyQuorum): QuorumView {
  const { change, next, last, formerServers } = quorum;
  return {
    ...(formerServers && { formerServers }),
    ...(change === undefined ? {} : { change }),
    ...(next === undefined ? {} : { next }),
    ...(last === undefined ? {} : { last }),
  };
}

interface Seen {
  readonly rows: ServerRow[];
  readonly voters: readonly Voter[];
}

/** Lists all members, combining their live status with their stored records. */
export async function seenServers(context: ApiContext, state: ClusterState, { signal }: Call): Promise<Seen> {
  const members = membersOf(context);
  const asked =
    context.memberStatuses?.({ signal, checksVotes: true }) ??
    Promise.resolve(new Map<string, MemberStatus>());
  const [listed, statuses] = await Promise.all([members.list({ signal }), asked]);
  const furthest = Math.max(0, ...[...statuses.values()].map(({ raftIndex }) => raftIndex));
  const sorted = listed
    .map((member) => rowOf(member, statuses.get(member.id), furthest, state))
    .sort((a, b) => (a.server < b.server ? -1 : 1));

  const rows = await withUnreachablePeers(context, sorted, isHealthyVoter, signal);
  // An unchecked server still votes. Otherwise one unresponsive agent would block the removal of a dead server.
  const connected = fullyConnected(rows.filter(isHealthyVoter));
  const voters = rows
    .filter(({ role }) => role === 'voter')
    .map((row) => ({ server: row.server, isReachable: connected.includes(row) }));
  return { rows, voters };
}

const isHealthyVoter = ({ role, isReachable, isBehind }: ServerRow): boolean =>
  role === 'voter' && isReachable && isBehind !== true;

function rowOf(
  { id, server, peerUrls, learner }: Member,
  status: MemberStatus | undefined,
  furthest: number,
  state: ClusterState,
): ServerRow {
  // A learner that never started has no name.
  const name = server || peerUrls[0] || id;
  const record = state.servers.get(name)?.value;
  const silentSince = state.quorum?.value.silentSince[name];
  return {
    server: name,
    role: learner ? 'learner' : 'voter',
    isReachable: status !== undefined,
    ...(!learner && status?.keepsUp === false ? { isBehind: true } : {}),
    isLeader: status !== undefined && status.leaderId === id,
    ...(silentSince === undefined || status !== undefined ? {} : { silentSince }),
    ...(status === undefined
      ? {}
      : {
          etcdVersion: status.version,
          raftTerm: status.raftTerm,
          dbSizeBytes: status.dbSizeBytes,
          lag: Math.max(0, furthest - status.raftIndex),
        }),
    ...(record === undefined
      ? {}
      : { since: record.startedAt, apiAddress: record.apiAddress, version: record.version }),
  };
}

/** Lists the hosts that are not servers, and whether each is eligible. */
function standbyOf(
  { mesh }: ApiContext,
  state: ClusterState,
  rows: readonly ServerRow[],
): Servers['standby'] {
  const links = meshLinks(state, mesh);
  const whyFar = (host: string): string | undefined => {
    const far =
      links && rows.find((row) => row.isReachable && links.directMs(host, row.server) === undefined);
    return (
      far && `it has no healthy direct connection to ${far.server}. For details: skep mesh paths ${host}`
    );
  };
  const servers = new Set(rows.map(({ server }) => server));
  const hosts = [...state.cells.values()].filter(({ value }) => !servers.has(value.cellId));
  return hosts
    .map(({ value: { cellId, serving } }) => {
      const reason = whyNot(state, cellId, serving) ?? whyFar(cellId);
      return { host: cellId, canServe: serving?.can === true, ...(reason === undefined ? {} : { reason }) };
    })
    .sort((a, b) => (a.host < b.host ? -1 : 1))
    .slice(0, standbyMax);
}

const standbyMax = 100;

function whyNot(
  state: ClusterState,
  host: CellId,
  serving: { readonly can: boolean; readonly reason?: string | undefined } | undefined,
): string | undefined {
  if (serving === undefined) return 'its agent is too old';
  if (!serving.can) return serving.reason ?? 'it is not eligible';
  const spec = state.cellSpecs.get(host)?.value;
  if (spec?.cordon !== undefined || spec?.drain !== undefined) return 'it is cordoned';
  return state.quorum?.value.passedOver[host]?.why;
}

const heirOf = (context: ApiContext, state: ClusterState, rows: readonly ServerRow[]): boolean =>
  standbyOf(context, state, rows).some(({ canServe, reason }) => canServe && reason === undefined);

/** Stores the request. The leader carries it out and notes the result in `last`. */
async function ask(
  context: ApiContext,
  call: Call,
  wanted: Pick<QuorumChange, 'kind' | 'reason'> & { readonly server: string },
): Promise<{ revision: number; change: QuorumChange }> {
  const change: QuorumChange = { ...wanted, at: context.clock.now(), by: call.actor };
  const { kind, server, reason } = change;
  const { revision } = await write(context, call, [quorumKey], ([record]) => {
    const before = decodeRecord('quorum', record) ?? emptyQuorum;
    refuseWhileChanging(before.change);
    const { next: _next, ...kept } = before;
    const passedOver = { ...before.passedOver };
    if (kind === 'add') delete passedOver[server];
    const [type, message] =
      kind === 'add'
        ? (['server.adding', `is being promoted to server: ${reason}`] as const)
        : (['server.removing', `is being removed as a server: ${reason}`] as const);
    const line = putEvent(context, call, { type, subject: server, message });
    return { puts: [put(quorumKey, { ...kept, passedOver, change }), line], result: undefined };
  });
  return { revision, change };
}

function membersOf(context: ApiContext): Members {
  if (context.members !== undefined) return context.members;
  throw new SkepError(
    'InvalidRequest',
    'this cluster uses an external etcd, whose members Skep does not manage',
    {
      hint: 'start the new agent with the same --etcd-endpoints instead of joining',
    },
  );
}

/** The membership change has already happened, so a failure to write the event is only logged. */
async function tell(context: ApiContext, call: Call, server: string, message: string): Promise<void> {
  try {
    const event = putEvent(context, call, { type: 'server.joined', subject: server, message });
    await write(context, call, [], () => ({ puts: [event], result: undefined }));
  } catch (error) {
    if (!(error instanceof SkepError)) throw error;
    context.log.warn('api.journal_failed', { subject: server, reason: error.message });
  }
}

export const serverHandlers = {
  joinServer,
  promoteServer,
  probePeers,
  listServers,
  addServer,
  removeServer,
  defragServer,
  setAutoServers,
};
