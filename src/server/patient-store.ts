/**
 * Store calls for making a change. They wait for a slow store and determine the outcome of a write whose response was
 * lost. They give up early only when this server knows it has no quorum.
 */

import { pause, withDeadline } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { defaults } from '../model/defaults.ts';
import { majorityOf } from '../model/quorum.ts';
import type { Mutation, ReadResult } from '../store/bbs.ts';
import { StoreFailure } from '../store/core/failure.ts';
import { eventPrefix } from '../store/core/keys.ts';
import { firstHostProblem } from '../wording/status/status-text.ts';
import type { ApiContext } from './context.ts';

/** A partitioned member holds a read for seconds but rejects the next one, so early attempts use a short timeout. */
const firstTryMs = 500;
/**
 * A write that was forwarded to a failing leader gets no response, so it is retried early. This allows for an election,
 * and for the client of an external etcd to try another member first.
 */
const firstCommitMs = 2_000;
const againAfterMs = 100;
/** Long enough for an election or an etcd restart. */
const graceMs = 1_200;

const seconds = defaults.changeDeadlineMs / 1_000;
const seeStatus = "run 'skep status' to see which servers are down or unreachable";

const slow = () => new StoreFailure('lost', 'Unavailable', 'etcd is responding slowly');

const isPassing = (error: unknown): error is StoreFailure =>
  error instanceof StoreFailure && (error.kind === 'lost' || error.kind === 'refused');

/** Performs a quorum read. Its `Unavailable` error states that nothing was changed. */
export function readPatiently(
  context: ApiContext,
  keys: readonly string[],
  signal: AbortSignal,
): Promise<ReadResult> {
  const { bbs, clock, replica } = context;
  const refuseAt = clock.monotonic() + ((replica.staleReason ?? '') === '' ? graceMs : 0);
  const late = () => unchanged(context, `etcd did not respond within ${seconds} s`);
  return withDeadline(clock, defaults.changeDeadlineMs, signal, late, async (within) => {
    for (let tryMs = firstTryMs; ; ) {
      try {
        const read = (inner: AbortSignal) => bbs.read(keys, { signal: inner, isImpatient: true });
        return await withDeadline(clock, tryMs, within, slow, read);
      } catch (error) {
        if (!isPassing(error)) throw error;
        if (error.kind === 'lost') tryMs = Math.min(2 * tryMs, defaults.storeDeadlineMs);
        else if (clock.monotonic() >= refuseAt && !(await mayElect(context, within)))
          throw unchanged(context, 'this server cannot reach a quorum', error.message);
        await clock.sleep(againAfterMs, within);
      }
    }
  });
}

/** Whether this server's etcd and a quorum of members respond, in which case they will soon elect a leader. */
async function mayElect(
  { memberStatuses, replica, server }: ApiContext,
  signal: AbortSignal,
): Promise<boolean> {
  const statuses = await memberStatuses?.({ signal }).catch(() => undefined);
  const { servers } = replica.state;
  if (statuses?.has(servers.get(server)?.value.memberId ?? '') !== true) return false;
  return [...statuses.values()].filter(({ learner }) => !learner).length >= majorityOf(servers.size);
}

function unchanged({ server, troubledHosts }: ApiContext, why: string, detail?: string): SkepError {
  const lack = firstHostProblem(server, troubledHosts());
  const cause = lack?.what ?? detail;
  return new SkepError('Unavailable', `nothing was changed, because ${why}${cause ? `: ${cause}` : ''}`, {
    hint: lack?.remedy ?? `use another server, or try again later: ${seeStatus}`,
  });
}

/**
 * Writes at most once. Returns the revision, or undefined when a compared record has changed. Throws `Unavailable`
 * only when the store has confirmed nothing for the whole deadline.
 */
export function commitPatiently(
  context: ApiContext,
  mutation: Mutation,
  signal: AbortSignal,
): Promise<number | undefined> {
  const { bbs, clock } = context;
  const late = () =>
    new SkepError(
      'Unavailable',
      `etcd did not confirm the change within ${seconds} s, so it may or may not have been applied`,
      {
        hint: `check whether the change was applied before retrying; ${seeStatus}`,
      },
    );
  // An event's key is unique, so it both blocks a duplicate write and proves that the first one committed.
  const events = mutation.puts.filter(({ key }) => key.startsWith(eventPrefix)).slice(0, 1);
  const once = {
    ...mutation,
    compare: [...mutation.compare, ...events.map(({ key }) => ({ key, revision: 0 }))],
  };
  const proof = events.length > 0 ? { compare: [], puts: events } : mutation;
  return withDeadline(clock, defaults.changeDeadlineMs, signal, late, async (within) => {
    const commit = (inner: AbortSignal) => bbs.commit([once], { signal: inner });
    for (let isAgain = false, tryMs = firstCommitMs; ; isAgain = true) {
      try {
        const [outcome] = await withDeadline(clock, tryMs, within, slow, commit);
        if (outcome?.committed) return outcome.revision;
        // The store adapter may also have sent the write twice.
        return isAgain || events.length > 0 ? await revisionIfStored(context, proof, within) : undefined;
      } catch (error) {
        if (!isPassing(error) || !(await pause(clock, againAfterMs, within))) throw error;
        tryMs = Math.min(2 * tryMs, defaults.storeDeadlineMs);
        context.log.info('api.write_again', { reason: error.message });
      }
    }
  });
}

async function revisionIfStored(
  { bbs }: ApiContext,
  { puts, deletes = [] }: Mutation,
  signal: AbortSignal,
): Promise<number | undefined> {
  const { records, revision } = await bbs.read([...puts.map(({ key }) => key), ...deletes], { signal });
  if (!records.every((record, at) => record?.value === puts[at]?.value)) return undefined;
  return records[0]?.revision ?? revision;
}
