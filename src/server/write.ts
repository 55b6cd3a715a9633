/**
 * The API's write path: read from a quorum, decide, then compare-and-swap, retrying on conflict. Returns once the
 * change is stored and visible in this server's replica.
 */

import { messageOf, SkepError } from '../base/core/errors.ts';
import { defaults } from '../model/defaults.ts';
import type { EventType } from '../model/event.ts';
import type { EventFacts } from '../model/event-facts.ts';
import { currentFormat } from '../model/release.ts';
import type { Mutation, Put, StoredRecord } from '../store/bbs.ts';
import { decode, encodeAt, type RecordValue } from '../store/core/codec.ts';
import { type Key, leaderKey, parseKey, turnKey } from '../store/core/keys.ts';
import type { ClusterState } from '../store/core/state.ts';
import { outdatedMember, outdatedServer, refuseOutdated } from '../store/core/version-gate.ts';
import { newEventKey } from '../store/new-event-key.ts';
import type { ApiContext, Call } from './context.ts';
import { commitPatiently, readPatiently } from './patient-store.ts';

const maxTries = 5;

/** The writes to make. If there are none, the result has the revision that was read. */
export interface Decision<T> {
  readonly puts?: readonly Put[] | undefined;
  readonly deletes?: readonly string[] | undefined;
  readonly result: T;
}

/** A value that must be unique across the cluster, such as a published port. */
export interface Unique {
  readonly unique: string;
}

export interface Written<T> {
  readonly revision: number;
  readonly result: T;
}

/**
 * Reads `keys`, calls `decide` and commits its writes. Makes up to five attempts if a record changes in between.
 *
 * Throws errors from `decide`, `ResourceConflict` after the last attempt, `Fenced` if the call's term has ended, and
 * `Unavailable` without quorum. After `Unavailable` the change may have been applied, unless the message says
 * otherwise.
 *
 * `Unique` keys go last. With one, `decide` can trust the replica about who owns that value.
 */
export async function write<T>(
  context: ApiContext,
  call: Call,
  keys: readonly (string | Unique)[],
  decide: (records: readonly (StoredRecord | undefined)[]) => Decision<T>,
): Promise<Written<T>> {
  await context.replica.untilCurrent();
  const written = await tryWrite(context, keys, decide, call);
  await showWrite(context, written.revision, call.signal);
  return written;
}

export class DryRunPassed extends Error {}

/** `write` calls this. A handler that first changes something outside the store must call it too. */
export function endDryRun({ isDryRun }: Call): void {
  if (isDryRun) throw new DryRunPassed();
}

async function tryWrite<T>(
  context: ApiContext,
  wanted: readonly (string | Unique)[],
  decide: (records: readonly (StoredRecord | undefined)[]) => Decision<T>,
  call: Call,
): Promise<Written<T>> {
  const { signal, guards = [], fence } = call;
  const own = wanted.filter((key) => typeof key === 'string');
  const turns = [...new Set(wanted.flatMap((key) => (typeof key === 'string' ? [] : turnKey(key.unique))))];
  const keys = [...own, ...turns, ...(fence === undefined ? [] : [fence.key])];
  for (let attempt = 1; attempt <= maxTries; attempt++) {
    const { records, revision } = await readPatiently(context, keys, signal);
    // The commit compares the fence along with the other keys. If that fails, the retry stops here.
    if (fence !== undefined && records.at(-1)?.revision !== fence.revision)
      throw new SkepError('Fenced', `server ${context.server} is no longer the leader`);
    const taken = records.slice(own.length, own.length + turns.length);
    const lastTurn = Math.max(0, ...taken.map((record) => record?.revision ?? 0));
    if (lastTurn > 0) await catchUp(context, lastTurn, signal);
    const { puts = [], deletes = [], result } = decide(records.slice(0, own.length));
    refuseNewFormat(context.replica.state, puts, records);
    endDryRun(call);
    if (puts.length === 0 && deletes.length === 0) return { revision, result };
    const compare = keys.map((key, i) => ({ key, revision: records[i]?.revision ?? 0 }));
    const mutation: Mutation = {
      compare: [...compare, ...guards],
      puts: [...puts, ...turns.map((key) => ({ key, value: '{}' }))],
      deletes,
    };
    const written = await commitPatiently(context, mutation, signal);
    if (written !== undefined) return { revision: written, result };
    context.log.debug('api.write_conflict', { keys, attempt });
  }
  throw new SkepError(
    'ResourceConflict',
    `write failed after ${maxTries} attempts because of concurrent changes`,
    {
      hint: 'try again',
    },
  );
}

const isInNewFormat = ({ key, value }: Put): boolean =>
  parseKey(key) !== undefined && (JSON.parse(value) as { v?: number }).v === currentFormat;

/** The version gate. A record that already has the new format stays writable, in case a host was rolled back. */
function refuseNewFormat(
  state: ClusterState,
  puts: readonly Put[],
  before: readonly (StoredRecord | undefined)[],
): void {
  const member = outdatedMember(state);
  if (member === undefined) return;

  for (const { key } of puts.filter(isInNewFormat)) {
    if (before.some((record) => record?.key === key && isInNewFormat(record))) continue;
    // Only servers read a host's settings, and it must be possible to drain an outdated host.
    refuseOutdated(parseKey(key)?.kind === 'cellSpec' ? outdatedServer(state) : member);
  }
}

/** Reads a record that a change depends on. Without quorum, it fails as fast as the write would. */
export async function readBeforeWrite(
  context: ApiContext,
  key: string,
  signal: AbortSignal,
): Promise<StoredRecord | undefined> {
  await context.replica.untilCurrent();
  return (await readPatiently(context, [key], signal)).records[0];
}

/**
 * Returns the replica's state once it includes everything stored before the call. Needed for irreversible changes that
 * depend on records they do not compare.
 */
export async function latestState(context: ApiContext, signal: AbortSignal): Promise<ClusterState> {
  await context.replica.untilCurrent();
  const { revision } = await readPatiently(context, [leaderKey], signal);
  await catchUp(context, revision, signal);
  return context.replica.state;
}

/** Waits for the replica to reach a revision that a change depends on. */
export async function catchUp(context: ApiContext, revision: number, signal: AbortSignal): Promise<void> {
  try {
    await context.replica.waitFor(revision, defaults.apiDeadlineMs, signal);
  } catch (error) {
    signal.throwIfAborted();
    const message = `nothing was changed, because server ${context.server} does not have the latest cluster state`;
    const hint =
      "try again, or use another server; run 'skep status' to see which servers are down or unreachable";
    throw new SkepError('Unavailable', message, { hint, cause: error });
  }
}

/** The change is already stored, so replica lag is only logged. */
async function showWrite(context: ApiContext, revision: number, signal: AbortSignal): Promise<void> {
  try {
    await context.replica.waitFor(revision, defaults.apiDeadlineMs, signal);
  } catch (error) {
    if (!signal.aborted) context.log.warn('api.copy_lags', { revision, reason: messageOf(error) });
  }
}

/**
 * Decodes a record, or returns undefined if it is missing. Throws `Internal` if it is unreadable, so that no decision
 * is based on it.
 */
export function decodeRecord<K extends Key['kind']>(
  kind: K,
  record: StoredRecord | undefined,
): RecordValue<K> | undefined {
  if (record === undefined) return undefined;
  const decoded = decode(kind, record.value);
  if (decoded.ok) return decoded.value;
  throw new SkepError('Internal', `record ${record.key} cannot be read: ${decoded.reason}`, {
    hint: `'skep status' lists unreadable records. To discard this one: etcdctl del ${record.key} (see docs/reference/hosts.md, Servers)`,
  });
}

export function put(key: string, record: RecordValue, leaseId?: string): Put {
  return { key, value: encodeAt(key, record), ...(leaseId === undefined ? {} : { leaseId }) };
}

/** Builds the put for an event. Commit it together with the change that it describes. */
export function putEvent(
  context: Pick<ApiContext, 'clock' | 'rng'>,
  call: Partial<Pick<Call, 'actor' | 'requestId'>>,
  event: {
    readonly type: EventType;
    readonly subject: string;
    readonly message: string;
    readonly cellId?: string;
    readonly cause?: (EventFacts & { readonly code: string }) | undefined;
  },
): Put {
  const at = context.clock.now();
  const { actor, requestId } = call;
  const line = { v: 1, at, ...event, actor, ...(requestId && { requestId }) } as const;
  return put(newEventKey(at, context.rng), line);
}
