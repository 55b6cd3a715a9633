/** Rejects unsafe changes to the set of servers, with the vote counts and a suggested fix. */
import { SkepError } from '../../../base/core/errors.ts';
import { defaults } from '../../../model/defaults.ts';
import {
  lossesSurvived,
  majorityOf,
  type QuorumChange,
  type Voter,
  withoutVoter,
} from '../../../model/quorum.ts';

/** A host, as its presence describes it. */
export interface Candidate {
  readonly isServer: boolean;
  readonly serving: { readonly can: boolean; readonly reason?: string | undefined } | undefined;
}

/** Throws `ResourceConflict` if a membership change is in progress, since only one is allowed at a time. */
export function refuseWhileChanging(change: QuorumChange | undefined): void {
  if (change === undefined) return;
  const { kind, server, by } = change;
  const what = kind === 'add' ? 'added' : 'removed';
  throw new SkepError('ResourceConflict', `server ${server} is being ${what} (${by})`, {
    hint: 'servers are added or removed one at a time. To check progress: skep server ls',
  });
}

/** Throws unless the host can become a server now. */
export function refuseAdding(host: string, candidate: Candidate | undefined, memberCount: number): void {
  if (candidate?.isServer === true) {
    throw new SkepError('ResourceExists', `${host} is already a server`, {
      hint: 'to list servers: skep server ls',
    });
  }
  if (candidate === undefined) {
    throw new SkepError('ResourceNotFound', `host ${host} is not connected`, {
      hint: 'choose a connected host: skep hosts',
    });
  }
  if (candidate.serving?.can !== true) {
    const why = candidate.serving?.reason ?? 'its agent is too old to be promoted automatically';
    throw new SkepError('InvalidRequest', `${host} cannot be a server: ${why}`, {
      hint: 'fix the cause, set "server: auto" in the host\'s configuration and restart its agent, then try again',
    });
  }
  if (memberCount >= defaults.serversMax) {
    throw new SkepError('InvalidRequest', `the cluster already has the maximum of ${memberCount} servers`, {
      hint: 'remove a server first: skep server rm NAME',
    });
  }
}

export interface Removal {
  readonly server: string;
  readonly voters: readonly Voter[];
  readonly isLearner: boolean;
  /** Allows a removal that lowers fault tolerance, but never one that loses quorum. */
  readonly force: boolean;
  /** Whether another host will replace the server, or there is a surplus of servers. */
  readonly isCovered: boolean;
}

/** Throws if the removal would lose quorum or, without `force`, lower fault tolerance. */
export function refuseRemoving({ server, voters, isLearner, force, isCovered }: Removal): void {
  if (isLearner) return;
  const { left, reachable, needed, isSafe } = withoutVoter(voters, server);
  if (left === 0) {
    throw new SkepError('InvalidRequest', `cannot remove ${server} because it is the only server`, {
      hint: 'add another server first: skep server add HOST',
    });
  }
  if (!isSafe) {
    const silent = voters.flatMap((voter) =>
      voter.isReachable || voter.server === server ? [] : voter.server,
    );
    const why = `${silent.join(', ')} ${silent.length === 1 ? 'is' : 'are'} unresponsive or disconnected`;
    const message = `${why}. Without ${server}, ${reachable} of ${left} servers would be healthy, but quorum requires ${needed}`;
    throw new SkepError('InsufficientResources', message, {
      hint: 'start, reconnect or remove the unhealthy servers first. If most servers are permanently lost, run: skep server recover',
    });
  }
  const after = lossesSurvived(left) - (left - reachable);
  const before = lossesNow(voters);
  if (force || isCovered || after >= before) return;
  const message = `going from ${voters.length} servers to ${left} would reduce the number of tolerated failures from ${before} to ${after}`;
  throw new SkepError('InsufficientResources', message, {
    hint: "add another server first with 'skep server add HOST', or use --anyway",
  });
}

/** A mesh disconnects a revoked host immediately. Throws if its vote would still be needed to remove it. */
export function refuseCuttingOff(server: string, voters: readonly Voter[]): void {
  const { reachable, isSafe } = withoutVoter(voters, server);
  // Leave unsafe removals to `refuseRemoving`, which has a better error.
  if (!isSafe || reachable >= majorityOf(voters.length)) return;
  const message = `nothing was revoked: ${server} would be disconnected from the mesh immediately, and the cluster would lose quorum`;
  throw new SkepError('InsufficientResources', message, {
    hint: `run 'skep server rm ${server}' first, then try again`,
  });
}

/** How many more servers can fail without losing quorum. */
function lossesNow(voters: readonly Voter[]): number {
  const reachable = voters.filter(({ isReachable }) => isReachable).length;
  return Math.max(0, reachable - majorityOf(voters.length));
}
