/** Which changes of the servers are refused, with the numbers and what to do. */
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

/** Only one server changes at a time. Throws `ResourceConflict`. */
export function refuseWhileChanging(change: QuorumChange | undefined): void {
  if (change === undefined) return;
  const { kind, server, by } = change;
  const what = kind === 'add' ? 'added' : 'removed';
  throw new SkepError('ResourceConflict', `server ${server} is being ${what} (${by})`, {
    hint: 'servers change one by one: skep server ls shows when it is over',
  });
}

/** Throws unless the host can become a server now. */
export function refuseAdding(host: string, candidate: Candidate | undefined, memberCount: number): void {
  if (candidate?.isServer === true) {
    throw new SkepError('ResourceExists', `${host} is a server already`, {
      hint: 'skep server ls shows all',
    });
  }
  if (candidate === undefined) {
    throw new SkepError('ResourceNotFound', `host ${host} is not present`, {
      hint: 'it must be a cell that is present: skep hosts lists them',
    });
  }
  if (candidate.serving?.can !== true) {
    const why = candidate.serving?.reason ?? 'its agent is older and cannot become a server by itself';
    throw new SkepError('InvalidRequest', `${host} cannot be a server: ${why}`, {
      hint: 'change that on the host ("server: auto" in its settings, restart its agent), then add it again',
    });
  }
  if (memberCount >= defaults.serversMax) {
    throw new SkepError(
      'InvalidRequest',
      `there are already ${memberCount} servers, and more are not possible`,
      {
        hint: 'remove one first: skep server rm NAME',
      },
    );
  }
}

export interface Removal {
  readonly server: string;
  readonly voters: readonly Voter[];
  readonly isLearner: boolean;
  /** Removes it even if the cluster then survives fewer losses. It never removes the majority. */
  readonly force: boolean;
  /** Another host takes its place, or there are more servers than wanted. */
  readonly isCovered: boolean;
}

/**
 * Throws when no majority would be left. Without `force` it also throws when the cluster would survive fewer losses.
 */
export function refuseRemoving({ server, voters, isLearner, force, isCovered }: Removal): void {
  if (isLearner) return;
  const { left, reachable, needed, isSafe } = withoutVoter(voters, server);
  if (left === 0) {
    throw new SkepError('InvalidRequest', `${server} is the only server: without it there is no cluster`, {
      hint: 'add another one first: skep server add HOST',
    });
  }
  if (!isSafe) {
    const silent = voters.flatMap((voter) =>
      voter.isReachable || voter.server === server ? [] : voter.server,
    );
    const why = `${silent.join(', ')} ${silent.length === 1 ? 'is' : 'are'} silent or cut off`;
    const message = `${why}. Without ${server}, ${reachable} of ${left} servers would keep up, but ${needed} must`;
    throw new SkepError('InsufficientResources', message, {
      hint: 'start the servers that are silent, reconnect those that are cut off, or remove them first. If most of them are gone for good: skep server recover',
    });
  }
  const after = lossesSurvived(left) - (left - reachable);
  const before = lossesNow(voters);
  if (force || isCovered || after >= before) return;
  const message = `with ${left} servers instead of ${voters.length} the cluster could lose ${after} of them, and now it can lose ${before}`;
  throw new SkepError('InsufficientResources', message, {
    hint: 'add another one first: skep server add HOST; or remove it anyway: --anyway',
  });
}

/** A mesh drops a revoked host at once. Throws when the others need its vote to remove it. */
export function refuseCuttingOff(server: string, voters: readonly Voter[]): void {
  const { reachable, isSafe } = withoutVoter(voters, server);
  // `refuseRemoving` has the better reason for a removal that is not safe.
  if (!isSafe || reachable >= majorityOf(voters.length)) return;
  const message = `nothing was revoked: the mesh would drop ${server} at once, and the servers have no majority without its vote`;
  throw new SkepError('InsufficientResources', message, {
    hint: `first type skep server rm ${server}, and then this command again`,
  });
}

/** How many more servers can fail while the rest is a majority. */
export function lossesNow(voters: readonly Voter[]): number {
  const reachable = voters.filter(({ isReachable }) => isReachable).length;
  return Math.max(0, reachable - majorityOf(voters.length));
}
