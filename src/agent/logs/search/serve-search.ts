/** Serves log search requests. The agent only relays bytes, so searches do not delay its other work. */
import type { StreamRequest } from '../../../api/cells/cell-protocol.ts';
import { packFrame } from '../../../api/cells/stream-frames.ts';
import { isNamed, logName } from '../../../api/logs/log-filter.ts';
import type { LogMessage, LogSearch, MissingLogs } from '../../../api/logs/log-search.ts';
import { type Clock, pause } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { plural } from '../../../base/core/text.ts';
import type { Socket } from '../../../base/socket.ts';
import { limit } from '../../limit.ts';
import { drain, sendControl } from '../../links/send.ts';
import { hasOwner, type StoredLog } from '../core/stored-log.ts';
import { type DeletedLog, readDeleted } from '../deleted-logs.ts';
import type { LateLog, LogStore } from '../log-store.ts';
import type { SearchedLog, SearchJob } from './search-files.ts';
import { type RunSearch, searchInProcess } from './search-process.ts';

export const searchLimits = {
  atOnce: 4,
  /** Maximum wait for a free slot. */
  waitMs: 20_000,
  /** Excludes time spent waiting for the client to read. */
  workMs: 120_000,
  /** A pager left open must not hold a slot forever. */
  stalledMs: 300_000,
};
const unsavedText = 'the host could not write the lines to disk before its agent stopped';
const beatMs = 2_000;
/** A line from further in the future shows that the clock was set back. */
const clockSlackMs = 60_000;

export interface SearchOptions {
  readonly store: Pick<LogStore, 'directory' | 'keptMs' | 'lost' | 'list' | 'flush' | 'unsaved'>;
  readonly clock: Clock;
  readonly cellId: string;
}

type Request = Extract<StreamRequest, { kind: 'logSearch' }>;
export type ServeSearch = (socket: Socket, request: Request, signal: AbortSignal) => Promise<void>;

export function searchService(options: SearchOptions, search: RunSearch = searchInProcess): ServeSearch {
  const { clock } = options;
  const places = limit(searchLimits.atOnce);
  return async (socket, request, signal) => {
    const ending = new AbortController();
    const either = AbortSignal.any([signal, ending.signal]);
    const run: Run = { phase: 'waiting', ms: { waiting: 0, working: 0, stalled: 0 } };
    void drain(socket);
    watch(clock, run, socket, either).catch((error: unknown) => ending.abort(error));
    const send = (message: LogMessage): Promise<void> =>
      socket.send(packFrame('stdout', Buffer.from(`${JSON.stringify(message)}\n`)));
    const onOutput = async (chunk: Buffer): Promise<void> => {
      run.phase = 'stalled';
      await socket.send(packFrame('stdout', chunk));
      run.phase = 'working';
      run.ms.stalled = 0;
    };
    const work = (job: SearchJob): Promise<void> => {
      run.phase = 'working';
      return search(job, { clock, signal: either, onOutput });
    };
    try {
      const { job, missing } = await jobOf(options, request);
      if (job.logs.length + job.deleted.length === 0)
        await send({ type: 'begun', present: [], hasContext: true });
      else await places.run(() => work(job), either);
      for (const each of missing) await send({ type: 'missing', missing: each });
      await send({ type: 'end' });
    } finally {
      ending.abort();
    }
  };
}

interface Run {
  phase: 'waiting' | 'working' | 'stalled';
  readonly ms: Record<Run['phase'], number>;
}

/** Sends keepalives to the server, and throws when the search exceeds a time limit. */
async function watch(clock: Clock, run: Run, socket: Socket, signal: AbortSignal): Promise<void> {
  const { atOnce, waitMs, workMs, stalledMs } = searchLimits;
  while (await pause(clock, beatMs, signal)) {
    run.ms[run.phase] += beatMs;
    if (run.ms.waiting >= waitMs)
      throw new SkepError('Busy', `the host is already running ${atOnce} searches: try again later`);
    if (run.ms.working >= workMs)
      throw new SkepError(
        'Timeout',
        `the search took over ${workMs / 1_000} s: use a shorter time range or a simpler expression`,
      );
    if (run.ms.stalled >= stalledMs) {
      // Closing the socket is the only way to unblock a pending send.
      socket.close(1000, 'the client stopped reading');
      throw new SkepError('Timeout', 'the client stopped reading the results');
    }
    if (run.phase !== 'stalled') sendControl(socket, { kind: 'opened' }).catch(() => undefined);
  }
}

/** Extracts the definition number from the stored `EPOCH/NUMBER`. */
function definitionOf({ definition }: StoredLog): number | undefined {
  const number = Number(definition?.split('/').at(-1));
  return Number.isInteger(number) ? number : undefined;
}

function isAsked(query: LogSearch, log: StoredLog): boolean {
  const { application, instanceGuid, sidecar = '' } = log;
  const own = { application, instanceGuid, sidecar, definition: definitionOf(log) };
  const fits = (field: keyof typeof own): boolean =>
    query[field] === undefined || query[field] === own[field];
  return (
    isNamed(query, log) &&
    fits('application') &&
    fits('instanceGuid') &&
    fits('sidecar') &&
    fits('definition')
  );
}

/** Reports a query that reaches beyond the retention period, since expired logs leave no record. */
function expiredOf({ since, until }: LogSearch, cellId: string, keptMs: number, now: number): MissingLogs[] {
  if ((since ?? until ?? now) >= now - keptMs) return [];
  const text = `the host keeps logs for ${plural(Math.round(keptMs / 86_400_000), 'day')}`;
  return [{ reason: 'limit', cellId, to: now - keptMs, text }];
}

function ownerlessOf(query: LogSearch, cellId: string, logs: readonly StoredLog[]): MissingLogs[] {
  const { since = -Infinity, until = Infinity } = query;
  const text = `cannot determine which container a damaged log belongs to. To view the host's logs: skep logs --host ${cellId}`;
  return logs
    .filter((log) => !hasOwner(log) && !isAsked(query, log) && log.firstAt <= until && log.lastAt >= since)
    .map(({ firstAt: from, lastAt: to }) => ({ reason: 'damaged', cellId, from, to, text }));
}

/** Returns matching deleted logs. Their records do not identify containers, so an instance GUID matches none. */
async function goneOf(directory: string, query: LogSearch): Promise<DeletedLog[]> {
  const { application, instanceGuid } = query;
  const all = instanceGuid === undefined ? await readDeleted(directory) : [];
  return all.filter((log) => isNamed(query, log) && (application ?? log.application) === log.application);
}

async function jobOf(
  { store, clock, cellId }: SearchOptions,
  { query, present }: Request,
): Promise<{ job: SearchJob; missing: MissingLogs[] }> {
  const { since = -Infinity, until = Infinity } = query;
  const list = async (): Promise<StoredLog[]> => (await store.list()).filter((log) => isAsked(query, log));
  const keys = (await list()).map(({ key }) => key);
  const late = new Map<string, LateLog>((await store.flush(keys)).map((log) => [log.key, log]));
  const named = new Set(present);
  const deleted = await goneOf(store.directory, query);
  const logs: SearchedLog[] = [];
  const missing = expiredOf(query, cellId, store.keptMs, clock.now());
  missing.push(...ownerlessOf(query, cellId, await store.list()));
  for (const { from, to } of store.lost)
    if (from <= until && to >= since)
      missing.push({ reason: 'unsaved', cellId, from, to, text: unsavedText });
  for (const log of await list()) {
    const { key, kind, guid, index, instanceGuid, sidecar, firstAt, lastAt, deletedBefore } = log;
    const isPresent = named.has(instanceGuid);
    const unsaved = late.has(key) ? store.unsaved(key) : undefined;
    const isLate = late.has(key) && !log.isEnded;
    const { since: storedAt = Infinity, reason: text = '' } = late.get(key) ?? {};
    const from = unsaved?.to ?? storedAt;
    if (isLate && from <= until) missing.push({ reason: 'late', cellId, name: logName(log), from, text });
    if (deletedBefore !== undefined) deleted.push({ ...log, lastAt: deletedBefore });
    if (!isPresent && (lastAt < since || firstAt > until)) continue;
    if (lastAt > clock.now() + clockSlackMs && !missing.some(({ reason }) => reason === 'clock'))
      missing.push({ reason: 'clock', cellId, to: lastAt, text: "the host's clock was set back" });
    const found = { id: logs.length, kind, guid, index, instanceGuid, cellId, sidecar };
    logs.push({
      key,
      firstAt,
      lastAt,
      unsaved,
      found: { ...found, definition: definitionOf(log) },
      present: isPresent ? { instanceGuid, sidecar, isLate } : undefined,
    });
  }
  return { job: { directory: store.directory, query, logs, deleted, cellId }, missing };
}
