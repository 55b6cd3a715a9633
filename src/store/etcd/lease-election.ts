/**
 * The election for an outside etcd, where Skep cannot follow Raft's leader. A server that finds no leader's record
 * writes its own, under a lease. A record with its own name is from before a restart, so it replaces that record at
 * once.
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
