/** Lists the servers and their health for `skep status`. */

import type { Status } from '../../api/status/status-shapes.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { ServerRecord } from '../../model/cell.ts';
import { majorityOf } from '../../model/quorum.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Member, MemberStatus } from '../../store/members.ts';
import type { ApiContext } from '../context.ts';
import { outerApiOf } from '../mesh/outer-addresses.ts';
import { withUnreachablePeers } from './unreachable-peers.ts';

/** A partitioned member takes a second to notice the partition. */
const memberDeadlineMs = 2_000;
const agentDeadlineMs = 1_000;

export type ServerHealth = Asked & Pick<Status, 'servers'>;

export async function serverHealth(
  context: ApiContext,
  state: ClusterState,
  signal: AbortSignal,
): Promise<ServerHealth> {
  const [asked, agents, members] = await Promise.all([
    statusesOf(context, signal),
    agentProblems(context, state, signal),
    membersOf(context, signal),
  ]);
  // A host whose join failed may be an etcd member that counts towards quorum but has no server record.
  const listed = new Set([...state.servers.values()].map(({ value }) => value.memberId));
  const unlisted = members
    .filter(({ id, server }) => !listed.has(id) && !state.servers.has(server))
    .map(
      ({ id, server, peerUrls }): ServerRecord => ({
        v: 1,
        server: server || (peerUrls[0] ?? id),
        apiAddress: '',
        memberId: id,
        version: '',
        startedAt: context.clock.now(),
      }),
    );
  const learners = new Set(members.flatMap(({ id, learner }) => (learner ? id : [])));
  const servers = serversOf(state, asked.statuses, agents, unlisted).map((one) =>
    learners.has(one.memberId) ? { ...one, health: 'learner' as const } : one,
  );
  const isHealthyVoter = ({ health }: Health): boolean => health === 'leader' || health === 'follower';
  const withPeers = await withUnreachablePeers(context, servers, isHealthyVoter, signal);

  // Callers report staleness too, and the freshness check may have stopped while waiting for a server that is down.
  await context.replica.untilCurrent();
  return { ...asked, servers: withPeers };
}

/** Empty if this server's etcd does not respond, or with an external etcd. */
async function membersOf({ members, clock }: ApiContext, signal: AbortSignal): Promise<readonly Member[]> {
  if (members === undefined) return [];
  const late = () => new SkepError('Timeout', 'timed out listing etcd members');
  return await withDeadline(clock, agentDeadlineMs, signal, late, (inner) =>
    members.list({ signal: inner }),
  ).catch(() => []);
}

interface Asked {
  /** Undefined with an external etcd or after a timeout. */
  readonly statuses: ReadonlyMap<string, MemberStatus> | undefined;
  /** Why `statuses` is undefined. Empty with an external etcd, which Skep does not monitor. */
  readonly reason: string;
}

async function statusesOf(context: ApiContext, signal: AbortSignal): Promise<Asked> {
  const ask = context.memberStatuses;
  if (ask === undefined) return { statuses: undefined, reason: '' };
  const late = () => new SkepError('Timeout', 'the etcd members are not responding');
  try {
    const statuses = await withDeadline(context.clock, memberDeadlineMs, signal, late, (inner) =>
      ask({ signal: inner, checksVotes: true }),
    );
    return { statuses, reason: '' };
  } catch (error) {
    context.log.warn('api.members_silent', { reason: messageOf(error) });
    return { statuses: undefined, reason: messageOf(error) };
  }
}

/** Why the agents of other servers cannot be reached, by server. Their etcd may still run and vote. */
async function agentProblems(
  context: ApiContext,
  state: ClusterState,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, { readonly agentProblem: string }>> {
  const { reach, clock, server } = context;
  const others = [...state.servers.values()].filter(({ value }) => value.server !== server);
  const late = () => new SkepError('Timeout', `no response within ${agentDeadlineMs / 1_000} s`);
  const asked = await Promise.all(
    others.map(async ({ value }) => {
      const reached = withDeadline(clock, agentDeadlineMs, signal, late, () => reach(value.apiAddress));
      const agentProblem = await reached.catch(messageOf);
      return agentProblem === '' ? [] : [[value.server, { agentProblem }] as const];
    }),
  );
  return new Map(asked.flat());
}

function serversOf(
  state: ClusterState,
  statuses: Asked['statuses'],
  agents: Awaited<ReturnType<typeof agentProblems>>,
  unlisted: readonly ServerRecord[],
): Status['servers'] {
  return [...[...state.servers.values()].map(({ value }) => value), ...unlisted]
    .map((value) => ({ ...value, ...healthOf(state, value, statuses), ...agents.get(value.server) }))
    .map((one) => {
      const outerAddress = outerApiOf(state, one);
      return outerAddress === undefined ? one : { ...one, outerAddress };
    })
    .sort((a, b) => (a.server < b.server ? -1 : 1));
}

/** True if no responding member has a leader, in which case the recorded leader cannot make changes. */
export function isLeaderless(statuses: Asked['statuses']): boolean {
  if (statuses === undefined || statuses.size === 0) return false;
  return [...statuses.values()].every(({ leaderId }) => leaderId === '0');
}

/**
 * Returns the server that a majority of etcd members report as leader. Members forget an unresponsive leader within
 * seconds, so this shows quorum even when reads are too slow to prove it.
 */
export function followedLeader(statuses: Asked['statuses'], servers: Status['servers']): string | undefined {
  const voters = servers.filter(({ health }) => health !== 'learner');
  const named = voters.map(({ memberId }) => statuses?.get(memberId)?.leaderId);
  return voters.find(
    ({ memberId }) => named.filter((id) => id === memberId).length >= majorityOf(voters.length),
  )?.server;
}

type Health = Pick<Status['servers'][number], 'health' | 'isBehind'>;

function healthOf(
  state: ClusterState,
  record: { readonly server: string; readonly memberId: string },
  statuses: ReadonlyMap<string, MemberStatus> | undefined,
): Health {
  const leads = !isLeaderless(statuses) && state.leader?.value.server === record.server;
  if (statuses === undefined) return { health: leads ? 'leader' : 'unknown' };
  const member = statuses.get(record.memberId);
  if (member === undefined) return { health: 'unknown' };
  if (member.learner) return { health: 'learner' };
  if (member.keepsUp === false) return { health: 'unknown', isBehind: true };
  return { health: leads ? 'leader' : 'follower' };
}
