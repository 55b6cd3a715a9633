/**
 * The interface for electing the server that runs the brain. Implemented by `etcd/raft-election.ts` for Skep's own
 * etcd, `etcd/lease-election.ts` for an external etcd, and an in-memory fake.
 */
import type { Fence } from './bbs.ts';

export interface LeaderTerm {
  /** Sent with every brain write. The store rejects the write once another server is the leader. */
  readonly fence: Fence;
  /** Aborts when the leadership is lost, or when the candidate has to stop. */
  readonly signal: AbortSignal;
  readonly raftTerm: number;
}

export interface Election {
  /**
   * Calls `lead` each time this candidate becomes the leader, until the signal aborts. `lead` must return soon after
   * the signal of its term aborts. When the outer signal aborts, the candidate gives up the leadership.
   */
  campaign(
    lead: (term: LeaderTerm) => Promise<void>,
    options: { readonly signal: AbortSignal },
  ): Promise<void>;
}
