/** Decides the next step of a server membership change. Every step is idempotent, so a new leader can resume it. */
import { defaults } from '../../model/defaults.ts';
import type { Millis } from '../../model/ids.ts';
import { automatic, type Quorum, type QuorumChange, withoutVoter } from '../../model/quorum.ts';
import type { HostView, MemberView } from './quorum.ts';

export type ChangeMove =
  | { readonly do: 'wait'; readonly why: string }
  /** Tells the host to become a server. */
  | { readonly do: 'order' }
  /** Another server must lead Raft first. */
  | { readonly do: 'handOver'; readonly to: string }
  | { readonly do: 'remove'; readonly isUnreachable: boolean }
  | { readonly do: 'end'; readonly isDone: boolean; readonly outcome: string };

export interface ChangeInput {
  readonly change: QuorumChange;
  readonly members: readonly MemberView[];
  readonly hosts: readonly HostView[];
  readonly now: Millis;
  /** Why the last step failed. */
  readonly failure?: string | undefined;
}

export function nextMove(input: ChangeInput): ChangeMove {
  const { change, now, failure } = input;
  const move = change.kind === 'add' ? addMove(input) : removeMove(input);
  const isLate = now - change.at >= defaults.serverChangeDeadlineMs;
  return isLate && failure !== undefined && move.do !== 'end' ? failed(failure) : move;
}

/** Records what the current change is waiting for. */
export function withReason(record: Quorum, move: ChangeMove, failure: string | undefined): Quorum {
  const text = move.do === 'wait' ? move.why : failure;
  return text === undefined ? record : { ...record, next: { text } };
}

const failed = (outcome: string): ChangeMove => ({ do: 'end', isDone: false, outcome });
const done = (outcome: string): ChangeMove => ({ do: 'end', isDone: true, outcome });

const remove = ({ isReachable }: MemberView): ChangeMove => ({ do: 'remove', isUnreachable: !isReachable });

function addMove({ change, members, hosts, now }: ChangeInput): ChangeMove {
  const { server } = change;
  const member = members.find((member) => member.server === server);
  if (member !== undefined && !member.isLearner && member.isReachable) return done('it is a voting member');

  const host = hosts.find(({ name }) => name === server);
  if (now - change.at >= defaults.serverChangeDeadlineMs) {
    if (member?.isLearner === true) return remove(member);
    if (member !== undefined) return done('it is a voting member, but is not responding');
    return failed(host === undefined ? 'the host is offline' : 'the host did not join as a server in time');
  }
  if (member?.isLearner === true)
    return { do: 'wait', why: 'the new server is still syncing the cluster state' };
  if (host === undefined) return { do: 'wait', why: 'the host is offline' };
  if (!host.canServe) return failed('the host can no longer be a server');
  return host.serves ? { do: 'wait', why: 'it is starting' } : { do: 'order' };
}

function removeMove({ change, members, now }: ChangeInput): ChangeMove {
  const { server } = change;
  const member = members.find((member) => member.server === server);
  if (member === undefined) return done('it is no longer a server');
  if (change.by === automatic && member.isReachable) return failed('the server is responding again');
  if (member.isLearner) return remove(member);

  const voters = members.filter(({ isLearner }) => !isLearner);
  const { isSafe, left, reachable, needed } = withoutVoter(voters, server);
  const why = `${reachable} of the ${left} other servers are responding, but ${needed} are required`;
  if (!isSafe && now - change.at >= defaults.serverChangeDeadlineMs) return failed(why);
  if (member.leads)
    return handOverMove(
      voters.filter((voter) => voter.server !== server),
      now,
    );
  return isSafe ? remove(member) : { do: 'wait', why };
}

/** Delay before trying the next leadership candidate. Longer than one etcd call. */
const heirTurnMs = 10_000;

/**
 * A leader that is being removed transfers leadership first, and its successor decides whether the removal is safe. If
 * its certificate was revoked it cannot reach any member, although a quorum still follows it, so it tries each one in
 * turn.
 */
function handOverMove(others: readonly MemberView[], now: Millis): ChangeMove {
  const seen = others.find(({ isReachable }) => isReachable);
  const heir = seen ?? others[Math.floor(now / heirTurnMs) % others.length];
  return heir === undefined
    ? { do: 'wait', why: 'no other server can become the leader' }
    : { do: 'handOver', to: heir.server };
}

/** Returns the record with the change marked as finished. */
export function endedChange(
  record: Quorum,
  change: QuorumChange,
  { isDone, outcome }: { readonly isDone: boolean; readonly outcome: string },
  now: Millis,
): Quorum {
  const { change: _over, next: _reason, ...kept } = record;
  return {
    ...kept,
    last: { ...change, endedAt: now, isDone, outcome },
    passedOver: { ...record.passedOver, ...passedOverAfter(change, isDone, outcome, now) },
    ...(change.kind === 'remove' &&
      isDone && { formerServers: { ...record.formerServers, [change.server]: now } }),
  };
}

/**
 * A host that failed to join is not retried immediately. A manually removed server stays excluded until it is added
 * again.
 */
function passedOverAfter(
  { kind, server, by }: QuorumChange,
  isDone: boolean,
  outcome: string,
  now: Millis,
): Quorum['passedOver'] {
  if (kind === 'add') {
    if (isDone) return {};
    const until = now + defaults.serverRetryAfterMs;
    return { [server]: { until, why: `could not be added: ${outcome}` } };
  }
  return isDone && by !== automatic ? { [server]: { why: `removed by ${by}` } } : {};
}
