/** Queries the status of all etcd members. */
import { withDeadline } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { leaderKey } from '../store/core/keys.ts';
import { type EtcdBbs, etcdBbs } from '../store/etcd/etcd-bbs.ts';
import { type MemberStatusReader, memberStatus } from '../store/etcd/member-client.ts';
import type { AskingStatuses, MemberStatus, Members } from '../store/members.ts';
import type { AgentContext } from './context.ts';

export interface MemberStatuses {
  /** Caches the member list, in case the local etcd stops responding. */
  learn(signal: AbortSignal): Promise<void>;
  read(options: AskingStatuses): Promise<ReadonlyMap<string, MemberStatus>>;
  close(): void;
}

/** These timeouts add up to less than the timeout of `skep status`. */
const listDeadlineMs = 300;
const readDeadlineMs = 500;
const voteDeadlineMs = 1_000;

/** The connections to one member. */
interface MemberAccess {
  readonly clientUrl: string;
  readonly status: MemberStatusReader;
  readonly bbs: EtcdBbs;
}

/**
 * Queries all members in parallel and omits those that time out. If the local member is unresponsive, uses the last
 * known member list.
 * @param own this server's member, which the caller closes
 */
export function memberStatuses(
  members: Members,
  own: MemberAccess,
  { clock, log, rng, certificates }: Pick<AgentContext, 'clock' | 'log' | 'rng' | 'certificates'>,
): MemberStatuses {
  const credentials = certificates?.storeCredentials;
  const accesses = new Map<string, MemberAccess>([[own.clientUrl, own]]);
  const accessTo = (clientUrl: string): MemberAccess => {
    const access = accesses.get(clientUrl) ?? {
      clientUrl,
      status: memberStatus({ clientUrl, credentials, isRemote: true, clock }),
      bbs: etcdBbs({ endpoints: [new URL(clientUrl).host], credentials, clock, log, rng }),
    };
    accesses.set(clientUrl, access);
    return access;
  };
  const keepsUp = async ({ bbs }: MemberAccess, signal: AbortSignal): Promise<boolean> => {
    const read = withDeadline(clock, voteDeadlineMs, signal, late, (inner) =>
      bbs.read([leaderKey], { signal: inner }),
    );
    return await read.then(
      () => true,
      () => false,
    );
  };
  let known: readonly string[] = [];
  const late = (): SkepError => new SkepError('Timeout', 'the local etcd member is not responding');
  const list = async (signal: AbortSignal, maxAgeMs = 0): Promise<readonly string[]> => {
    try {
      const listed = await withDeadline(clock, listDeadlineMs, signal, late, (inner) =>
        members.list({ signal: inner, maxAgeMs }),
      );
      return listed.flatMap((member) => member.clientUrls.slice(0, 1));
    } catch (error) {
      if (signal.aborted || known.length === 0) throw error;
      return known;
    }
  };
  return {
    async learn(signal) {
      const urls = await list(signal).catch((error: unknown) => {
        signal.throwIfAborted();
        log.info('server.members_unknown', { reason: messageOf(error) });
        return known;
      });
      known = urls;
    },
    async read({ signal, maxAgeMs, checksVotes = false }) {
      known = await list(signal, maxAgeMs);
      const ask = async (access: MemberAccess): Promise<MemberStatus> => {
        const status = await withDeadline(clock, readDeadlineMs, signal, late, (inner) =>
          access.status.read(inner, maxAgeMs),
        );
        // A learner has no vote, so it does not affect quorum.
        if (!checksVotes || status.learner) return status;
        return { ...status, keepsUp: await keepsUp(access, signal) };
      };
      const answers = await Promise.allSettled(known.map((url) => ask(accessTo(url))));
      const answered = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
      return new Map(answered.map((status) => [status.memberId, status]));
    },
    close() {
      for (const access of accesses.values()) {
        if (access === own) continue;
        access.status.close();
        access.bbs.close();
      }
    },
  };
}
