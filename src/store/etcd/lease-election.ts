/**
 * Leader election for an external etcd, where Skep cannot follow the Raft leader. A server that finds no leader record
 * writes its own under a lease. A record with its own name predates a restart, and is replaced immediately.
 */
import { pause } from '../../base/clock.ts';
import { defaults } from '../../model/defaults.ts';
import type { Election } from '../election.ts';
import { type CandidateOptions, campaignBy, leaderOf, type Rule, readLeader } from '../leadership.ts';

export function leaseElection(options: CandidateOptions): Election {
  const { bbs, clock, server } = options;
  const rule: Rule = {
    wait: (signal) => pause(clock, defaults.leaderLeaseMs / 6, signal),
    async mayClaim(signal) {
      const over = await readLeader(bbs, clock, signal);
      if (over !== undefined && leaderOf(over) !== server) return undefined;
      return { over, raftTerm: 0, leaseMs: defaults.leaderLeaseMs };
    },
  };
  return { campaign: (lead, { signal }) => campaignBy(rule, options, lead, signal) };
}
