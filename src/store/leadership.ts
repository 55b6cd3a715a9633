/**
 * The election code shared by all adapters: a candidate writes the leader record under a lease, leads while both exist,
 * and then releases them. The adapters in etcd/ only decide who may try, and when.
 */
import { type Clock, pause, toNextBeat, whenAborted, withDeadline } from '../base/clock.ts';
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
  /** The record to replace. It must be unchanged at commit time. */
  readonly over: StoredRecord | undefined;
  /** The Raft term, or 0 with an external etcd. */
  readonly raftTerm: number;
  /** How long the record outlives an unresponsive leader. */
  readonly leaseMs: number;
  /** True while it is certain that no other server has taken the record. Then the record is read less often. */
  readonly isCertain?: () => boolean;
  /** Runs during the term. Returns why the permission was lost, or undefined when the signal aborts. */
  readonly lost?: (signal: AbortSignal) => Promise<string | undefined>;
}

/** Decides when a candidate may take the leadership. */
export interface Rule {
  /** Waits until the next attempt. */
  wait(signal: AbortSignal): Promise<unknown>;
  /** Returns undefined if the candidate must not claim now. Throws if that cannot be determined. */
  mayClaim(signal: AbortSignal): Promise<Right | undefined>;
}

type Lead = (term: LeaderTerm) => Promise<void>;

/** Repeatedly claims leadership and runs `lead` until the signal aborts. Never throws store errors. */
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

/** Backoff before restarting a brain that exited or failed. */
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

  // If the response is lost, the record may exist. Its lease is never renewed, and the next claim replaces it.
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
 * Waits for `lead` to return, logging every few seconds. A hung brain blocks this candidate from leading again, because
 * two brains would be worse. Only agent shutdown ends the wait.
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
  await Promise.race([done, whenAborted(term)]);
  while (!returned.signal.aborted) {
    if (!(await pause(clock, defaults.leadReturnMs, never))) break;
    log.error('election.lead_hangs', { waitedMs: defaults.leadReturnMs });
    if (outer.aborted) return;
  }
  await done;
}

/**
 * Renews the lease every third of its TTL, in whole seconds, and returns why it was lost. Late responses still count,
 * so requests may overlap. After a process pause, timers fire before responses are read, so a timeout must be seen
 * twice.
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

/** Resolves when the leader record changes. Keeps waiting if the store does not respond. */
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

/** Reads the leader record. Throws `Unavailable` if no quorum responds within a second. */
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
    // The lease will expire instead, which only delays the next leader.
    log.debug('election.not_released', { reason: messageOf(error) });
  }
}
