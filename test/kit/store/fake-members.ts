/** Fake etcd membership. Tests control the members, the leader and which members respond. */
import { SkepError } from '../../../src/base/core/errors.ts';
import type { Member, MemberStatus, Members } from '../../../src/store/members.ts';

export interface FakeMembers extends Members {
  /** The names of unresponsive servers. */
  readonly silent: Set<string>;
  /** Servers that respond but do not keep up with the leader. */
  readonly behind: Set<string>;
  leader: string;
  /** Recorded calls, such as `remove h2` or `handOver h1 h2`. */
  readonly calls: string[];
  join(server: string, learner?: boolean): void;
  promoteNow(server: string): void;
  statuses(): Promise<ReadonlyMap<string, MemberStatus>>;
}

export function fakeMembers(...servers: readonly string[]): FakeMembers {
  let members: Member[] = [];
  const silent = new Set<string>();
  const behind = new Set<string>();
  const calls: string[] = [];
  const join = (server: string, learner = false): void => {
    const urls = { peerUrls: [`http://${server}:7402`], clientUrls: [`http://${server}:7401`] };
    members = [...members, { id: `id-${server}`, server, learner, ...urls }];
  };
  for (const server of servers) join(server);
  const fake: FakeMembers = {
    silent,
    behind,
    leader: servers[0] ?? '',
    calls,
    join,
    promoteNow(server) {
      members = members.map((member) => (member.server === server ? { ...member, learner: false } : member));
    },
    list: async () => members,
    add: async () => '',
    promote: async (server) => fake.promoteNow(server),
    async remove(server, { isUnreachable }) {
      calls.push(`remove ${isUnreachable === true ? 'unreachable ' : ''}${server}`);
      if (!members.some((member) => member.server === server))
        throw new SkepError('ResourceNotFound', `there is no server ${server}`);
      members = members.filter((member) => member.server !== server);
    },
    async handOver(from, to) {
      calls.push(`handOver ${from} ${to}`);
      fake.leader = to;
    },
    async defragment(server) {
      calls.push(`defragment ${server}`);
      return { beforeBytes: 3 * 2 ** 30, afterBytes: 2 ** 20 };
    },
    statuses: async () =>
      new Map(
        members
          .filter(({ server }) => !silent.has(server))
          .map(({ id, server, learner }): [string, MemberStatus] => [
            id,
            {
              memberId: id,
              leaderId: `id-${fake.leader}`,
              raftTerm: 7,
              learner,
              dbSizeBytes: 2 ** 20,
              raftIndex: learner ? 90 : 100,
              keepsUp: !behind.has(server),
            },
          ]),
      ),
  };
  return fake;
}
