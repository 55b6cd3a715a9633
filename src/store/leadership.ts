/**
 * The common part of the elections: a candidate writes the leader's record under a lease, leads while both exist, and
 * then gives them up. The elections in etcd/ only decide who may try, and when.
 */
import { type Clock, pause, toNextBeat, withDeadline } from '../base/clock.ts';
import { backoffMs } from '../base/core/backoff.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import type { Leader } from '../model/cell.ts';
import { defaults } from '../model/defaults.ts';
import type { Bbs, Fence, StoredRecord } from './bbs.ts';
import { decode, encode } from './core/codec.ts';
import { leaderKey } from './core/keys.ts';
import type { LeaderTerm } from './election.ts';

export interface CandidateOptions {
  readonly bbs: Bbs;
  /** This server's name. */
  readonly server: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly rng: Rng;
}

/** The permission to take the leadership now. */
export interface Right {
  /** The record that is replaced. It must be unchanged at the commit. */
  readonly over: StoredRecord | undefined;
  /** Raft's term. 0 with an outside etcd. */
  readonly raftTerm: number;
  /** How long the record stays after the leader has gone silent. */
  readonly leaseMs: number;
  /** True while it is certain that no other server has taken the record. Then the record is read less often. */
  readonly isCertain?: () => boolean;
  /** Runs during the term. Returns why the permission was lost, or undefined when the signal aborts. */
  readonly lost?: (signal: AbortSignal) => Promise<string | undefined>;
}

/** Decides when a candidate may take the leadership. */
export interface Rule {
  /** Waits until the next try. */
  wait(signal: AbortSignal): Promise<unknown>;
  /** Undefined: not now. An error means that it cannot be known now. */
  mayClaim(signal: AbortSignal): Promise<Right | undefined>;
}

type Lead = (term: LeaderTerm) => Promise<void>;

/** Takes the leadership and leads, again and again, until the signal aborts. Errors of the store are never thrown. */
export async function campaignBy(
  rule: Rule,
  options: CandidateOptions,
  lead: Lead,
  signal: AbortSignal,
): Promise<void> {
  let failures = 0;
  while (!signal.aborted) {
    const claim = await tryClaim(rule, options, signal);
    if (claim) {
      const ended = await runTerm(claim, options, lead, signal);
      failures = ended === 'lost' ? 0 : failures + 1;
    }
    if (claim && failures > 0)
      await pause(options.clock, backoffMs(leadBackoff, failures, options.rng), signal);
    else await rule.wait(signal);
  }
}

/** The waits before a brain that fails at once is started again. */
const leadBackoff = { firstMs: 200, maxMs: 10_000 };

interface Claim {
  readonly fence: Fence;
  readonly leaseId: string;
  readonly right: Right;
}

async function tryClaim(
  rule: Rule,
  options: CandidateOptions,
  signal: AbortSignal,
): Promise<Claim | undefined> {
  try {
    const right = await rule.mayClaim(signal);
    return right && (await claimBy(right, options, signal));
  } catch (error) {
    if (!signal.aborted) options.log.debug('election.not_now', { reason: messageOf(error) });
    return undefined;
  }
}

async function claimBy(
  right: Right,
  options: CandidateOptions,
  signal: AbortSignal,
): Promise<Claim | undefined> {
  const { bbs, server, clock, log } = options;
  const leaseId = await bbs.grantLease(right.leaseMs, { signal });
  const leader: Leader = { v: 1, server, raftTerm: right.raftTerm, since: clock.now() };
  const compare = [{ key: leaderKey, revision: right.over?.revision ?? 0 }];
  const puts = [{ key: leaderKey, value: encode('leader', leader), leaseId }];

  // If the answer is lost, the record may exist. Nobody extends its lease, and the next claim replaces it.
  const [outcome] = await bbs.commit([{ compare, puts }], { signal });
  if (outcome?.committed) {
    log.info('election.won', { server, raftTerm: right.raftTerm, revision: outcome.revision });
    return { fence: { key: leaderKey, revision: outcome.revision }, leaseId, right };
  }
  await release(leaseId, options);
  return undefined;
}

/** `lost`: another server has the leadership, or the lease ended. `returned`: `lead` returned or failed by itself. */
type TermEnd = 'lost' | 'stopped' | 'returned';

async function runTerm(
  claim: Claim,
  options: CandidateOptions,
  lead: Lead,
  outer: AbortSignal,
): Promise<TermEnd> {
  const ending = new AbortController();
  const signal = AbortSignal.any([outer, ending.signal]);
  let lost = false;
  const watch = async (watcher: Promise<string | undefined>): Promise<void> => {
    const reason = await watcher.catch(
      (error: unknown) => `cannot monitor the leader status: ${messageOf(error)}`,
    );
    if (reason === undefined || signal.aborted) return;
    lost = true;
    options.log.warn('election.lost', { reason });
    ending.abort(new SkepError('Fenced', `this server is no longer the leader: ${reason}`));
  };
  const watchers = [keepLease(claim, options, signal), watchKey(claim, options, signal)];
  if (claim.right.lost) watchers.push(claim.right.lost(signal));
  const watching = Promise.all(watchers.map(watch));
  const term = { fence: claim.fence, signal, raftTerm: claim.right.raftTerm };
  await untilReturned(runLead(lead, term, options), options, signal, outer);
  ending.abort(new SkepError('Cancelled', 'the leadership term has ended'));
  await watching;
  await release(claim.leaseId, options);
  if (outer.aborted) return 'stopped';
  return lost ? 'lost' : 'returned';
}

async function runLead(lead: Lead, term: LeaderTerm, { log }: CandidateOptions): Promise<void> {
  try {
    await lead(term);
    if (!term.signal.aborted) log.warn('election.lead_returned', {});
  } catch (error) {
    if (!term.signal.aborted) log.error('election.lead_failed', { reason: messageOf(error) });
  }
}

/**
 * Waits until `lead` has returned. If the brain does not stop, this candidate does not lead again, because two brains
 * at once would be worse. It logs this every few seconds. Only the end of the agent does not wait.
 */
async function untilReturned(
  leading: Promise<void>,
  { clock, log }: CandidateOptions,
  term: AbortSignal,
  outer: AbortSignal,
): Promise<void> {
  const returned = new AbortController();
  const done = leading.finally(() => returned.abort());
  const never = AbortSignal.any([returned.signal]);
  await Promise.race([done, aborted(term)]);
  while (!returned.signal.aborted) {
    if (!(await pause(clock, defaults.leadReturnMs, never))) break;
    log.error('election.lead_hangs', { waitedMs: defaults.leadReturnMs });
    if (outer.aborted) return;
  }
  await done;
}

function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
}

/**
 * Extends the lease at every third of its length, in whole seconds. Returns why the lease no longer holds. A late answer
 * counts too, so the next request does not cancel the one before. After a pause of this process the timers run before
 * answers are read, so silence counts only when it is found twice.
 */
async function keepLease(
  claim: Claim,
  { bbs, clock, log }: CandidateOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { leaseMs } = claim.right;
  let heldAtMs = clock.monotonic();
  const ranOut = new AbortController();
  const either = AbortSignal.any([signal, ranOut.signal]);
  const ask = async (askedAtMs: number): Promise<void> => {
    try {
      const keep = (inner: AbortSignal): Promise<boolean> => bbs.keepAlive(claim.leaseId, { signal: inner });
      if (await withDeadline(clock, leaseMs, signal, late, keep)) heldAtMs = Math.max(heldAtMs, askedAtMs);
      else ranOut.abort();
    } catch (error) {
      if (!signal.aborted) log.debug('election.lease_not_kept', { reason: messageOf(error) });
    }
  };
  let wasSilent = false;
  const everyMs = 1_000 * Math.round(leaseMs / 3_000);
  while (await pause(clock, toNextBeat(clock, everyMs), either)) {
    const isSilent = clock.monotonic() - heldAtMs >= leaseMs;
    if (isSilent && wasSilent) return 'etcd did not respond before the lease expired';
    wasSilent = isSilent;
    void ask(clock.monotonic());
  }
  return signal.aborted ? undefined : 'its leadership lease expired';
}

/** Returns when the leader's record has changed. Without an answer from the store it keeps waiting. */
async function watchKey(
  { fence, right }: Claim,
  { bbs, clock, log }: CandidateOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  let readAtMs = clock.monotonic();
  const isCertain = (): boolean => right.isCertain?.() === true;
  const everyMs = (): number => (isCertain() ? defaults.raftLeadingPollMs : defaults.leaderKeyPollMs);
  while (await pause(clock, toNextBeat(clock, everyMs()), signal)) {
    if (isCertain() && clock.monotonic() - readAtMs < defaults.leaderKeySweepMs) continue;
    readAtMs = clock.monotonic();
    try {
      const record = await readLeader(bbs, clock, signal);
      if (record?.revision !== fence.revision) return `${leaderOf(record) ?? 'nobody'} is the leader now`;
    } catch (error) {
      if (!signal.aborted) log.debug('election.record_not_read', { reason: messageOf(error) });
    }
  }
  return undefined;
}

/** Reads the leader's record. Throws `Unavailable` when no majority answers within a second. */
export async function readLeader(
  bbs: Bbs,
  clock: Clock,
  signal: AbortSignal,
): Promise<StoredRecord | undefined> {
  const read = (inner: AbortSignal): ReturnType<Bbs['read']> => bbs.read([leaderKey], { signal: inner });
  return (await withDeadline(clock, defaults.leaderKeyPollMs, signal, late, read)).records[0];
}

/** The server in a leader's record. Undefined when there is no record or it cannot be read. */
export function leaderOf(record: StoredRecord | undefined): string | undefined {
  if (record === undefined) return undefined;
  const leader = decode('leader', record.value);
  return leader.ok ? leader.value.server : undefined;
}

const late = (): SkepError => new SkepError('Unavailable', 'etcd did not respond in time');

/** Ends the lease, which deletes the record, so that the next leader need not wait. */
async function release(leaseId: string, { bbs, clock, log }: CandidateOptions): Promise<void> {
  const forever = new AbortController().signal;
  try {
    await withDeadline(clock, defaults.leaderKeyPollMs, forever, late, (signal) =>
      bbs.revokeLease(leaseId, { signal }),
    );
  } catch (error) {
    // The lease then ends by itself, and the next leader starts that much later.
    log.debug('election.not_released', { reason: messageOf(error) });
  }
}
