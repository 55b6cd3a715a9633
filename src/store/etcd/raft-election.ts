/**
 * Leader election for Skep's own etcd: the brain runs on the server whose member is the Raft leader. Each agent polls
 * its member twice a second, and whenever the member logs something, as it does in an election. The Raft leader's agent
 * takes over the leader record without waiting for its lease to expire.
 *
 * If that agent dies while its etcd keeps running, the record expires. Any other voting server then stands in until the
 * Raft leader has an agent again.
 */
import { type Clock, pause, toNextBeat, wakeableSleep } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import type { Election } from '../election.ts';
import { type CandidateOptions, campaignBy, type Right, type Rule, readLeader } from '../leadership.ts';
import type { MemberStatus } from '../members.ts';

export interface RaftElectionOptions extends CandidateOptions {
  /** Reads the status of this server's own member. */
  readonly status: (signal: AbortSignal) => Promise<MemberStatus>;
  /** Calls `stir` whenever the status may have changed, until the signal aborts. */
  readonly watch?: (stir: () => void, signal: AbortSignal) => void;
}

/** How long a new leader waits for the first commit of its term. */
const firstCommitMs = 1_000;

const leads = (status: MemberStatus): boolean => status.leaderId === status.memberId;

export function raftElection(options: RaftElectionOptions): Election {
  return {
    campaign: (lead, { signal }) => campaignBy(ruleOf(options, signal), options, lead, signal),
  };
}

/** Polls rapidly after each sign of a change, because etcd logs a change before its status reflects it. */
function pollWaits({ clock, watch }: RaftElectionOptions, longMs: number, until: AbortSignal): Rule['wait'] {
  const shortMs = defaults.raftStirredPollMs;
  const rest = wakeableSleep(clock, until);
  let waitMs: number = shortMs;
  let isStirred = false;
  watch?.(() => {
    isStirred = true;
    rest.end();
  }, until);

  return async (signal) => {
    if (!isStirred) await rest.take(waitMs < longMs ? waitMs : toNextBeat(clock, longMs));
    waitMs = isStirred ? shortMs : Math.min(2 * waitMs, longMs);
    if (!isStirred) return;
    await pause(clock, shortMs, signal);
    isStirred = false;
  };
}

function ruleOf(options: RaftElectionOptions, until: AbortSignal): Rule {
  const { bbs, clock } = options;
  const vacancy = vacancyWatch(options);
  /** The last poll at which the member was a follower. */
  let followed = { raftTerm: -1, atMs: 0 };
  return {
    wait: pollWaits(options, defaults.raftStatusPollMs, until),
    async mayClaim(signal) {
      const status = await options.status(signal);
      if (leads(status)) {
        vacancy.reset();
        // The status shows the new term after its first commit. A read before that would hang in etcd 3.4.
        const isEarly =
          status.raftTerm === followed.raftTerm && clock.monotonic() - followed.atMs < firstCommitMs;
        if (isEarly) return undefined;
        const over = await readLeader(bbs, clock, signal);
        const { raftTerm } = status;
        const leaseMs = defaults.raftLeaderLeaseMs;
        return { over, raftTerm, leaseMs, ...raftWatch(options, raftTerm) };
      }

      followed = { raftTerm: status.raftTerm, atMs: clock.monotonic() };
      const mayStandIn = !status.learner && status.leaderId !== '0';
      return mayStandIn && (await vacancy.lasts(signal)) ? standIn(status) : undefined;
    },
  };
}

const standIn = (status: MemberStatus): Right => ({
  over: undefined,
  raftTerm: status.raftTerm,
  leaseMs: defaults.leaderLeaseMs,
});

interface VacancyWatch {
  /** Checks at most once a second. True when the leader's record was missing twice in a row. */
  lasts(signal: AbortSignal): Promise<boolean>;
  reset(): void;
}

function vacancyWatch({ bbs, clock, rng }: RaftElectionOptions): VacancyWatch {
  let vacantSinceMs: number | undefined;
  let lookAtMs = 0;
  return {
    reset() {
      vacantSinceMs = undefined;
    },
    async lasts(signal) {
      if (clock.monotonic() < lookAtMs) return false;
      // A random wait, so that not all servers try at the same moment.
      lookAtMs = clock.monotonic() + Math.round(defaults.leaderKeyPollMs * (0.75 + rng.next() / 2));

      const record = await readLeader(bbs, clock, signal);
      if (record !== undefined) {
        vacantSinceMs = undefined;
        return false;
      }

      const vacantBefore = vacantSinceMs !== undefined;
      vacantSinceMs ??= clock.monotonic();
      return vacantBefore;
    },
  };
}

/**
 * While this server's member leads in the same Raft term, no other server can have taken the record. Only the lease can
 * end it. So the leader rarely needs to read the record.
 */
function raftWatch(options: RaftElectionOptions, raftTerm: number): Pick<Right, 'isCertain' | 'lost'> {
  let isCertain = true;
  const heard = (status: MemberStatus | undefined): void => {
    isCertain = status !== undefined && leads(status) && status.raftTerm === raftTerm;
  };
  return { isCertain: () => isCertain, lost: (term) => raftLost(options, heard, term) };
}

/**
 * Resolves when this server's member loses leadership or has been unresponsive for fifteen seconds. There is no hurry,
 * because the fence rejects a former leader's writes.
 * @param heard called with each status, or with undefined if the poll failed
 */
async function raftLost(
  options: RaftElectionOptions,
  heard: (status: MemberStatus | undefined) => void,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { clock, log } = options;
  let seenAtMs = clock.monotonic();
  const wait = pollWaits(options, defaults.raftLeadingPollMs, signal);
  for (await wait(signal); !signal.aborted; await wait(signal)) {
    try {
      const status = await options.status(signal);
      heard(status);
      if (!leads(status))
        return `this server's etcd member is no longer the Raft leader (${whoLeads(status)})`;
      seenAtMs = clock.monotonic();
    } catch (error) {
      if (signal.aborted) return undefined;
      heard(undefined);
      log.debug('election.status_unknown', { reason: messageOf(error) });
      if (clock.monotonic() - seenAtMs >= defaults.leaderBlindMs) return blind(clock, seenAtMs, error);
    }
  }
  return undefined;
}

const whoLeads = (status: MemberStatus): string =>
  status.leaderId === '0' ? 'there is no leader' : `the leader is member ${status.leaderId}`;

const blind = (clock: Clock, seenAtMs: number, error: unknown): string =>
  `its etcd member has not responded for ${clock.monotonic() - seenAtMs} ms (${messageOf(error)})`;
