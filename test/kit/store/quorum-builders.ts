/** Builds members and hosts for the quorum planner's tests. They are healthy by default. */
import type { HostView, MemberView } from '../../../src/scheduler/core/quorum.ts';

/** Builds a reachable voting member. h1 is the leader. */
export function buildMember(server: string, more: Partial<MemberView> = {}): MemberView {
  return { server, isLearner: false, isReachable: true, leads: server === 'h1', ...more };
}

/** Builds a long-standing host that is eligible to be a server. */
export function buildHost(name: string, more: Partial<HostView> = {}): HostView {
  return {
    name,
    zone: 'z',
    canServe: true,
    serves: false,
    isCordoned: false,
    version: '1',
    seenSince: 0,
    registeredAt: 0,
    ...more,
  };
}
