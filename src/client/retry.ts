/** Feeds that reconnect after a lost connection. */

import type { WatchQuery } from '../api/endpoints.ts';
import { type Clock, pause } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Client } from './client.ts';

const firstWaitMs = 200;
const maxWaitMs = 3_000;
/** Long enough to outlast an election or a server restart. */
const defaultPatienceMs = 60_000;

export interface Retry {
  /** Read on every attempt, because the server may have changed. */
  readonly client: Client;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Reports disconnects, reconnects and stale data. */
  note(text: string): void;
  /** A server has responded before, so a failed first attempt does not indicate a wrong address. */
  readonly hasAnswered?: boolean;
  /** How long to keep retrying. Defaults to one minute. */
  readonly patienceMs?: number;
  /** Overrides the exponential backoff between attempts. */
  readonly wait?: () => Promise<void>;
}

/**
 * Reopens a feed when its connection is lost, reporting each outage once. Ends on abort. Throws non-retryable errors,
 * and the last error after `patienceMs`.
 */
export async function* retried<T>(retry: Retry, open: () => AsyncIterable<T>): AsyncGenerator<T> {
  const { clock, signal, patienceMs = defaultPatienceMs } = retry;
  let hasAnswered = retry.hasAnswered === true;
  let lostAt: number | undefined;
  let waitMs = firstWaitMs;
  while (!signal.aborted) {
    try {
      for await (const message of open()) {
        if (lostAt !== undefined) retry.note('-- reconnected --');
        hasAnswered = true;
        lostAt = undefined;
        waitMs = firstWaitMs;
        yield message;
      }
      return;
    } catch (error) {
      if (signal.aborted) return;
      if (!hasAnswered || !(error instanceof SkepError && error.retryable)) throw error;
      if (lostAt === undefined) retry.note(`-- ${error.message}; retrying --`);
      lostAt ??= clock.monotonic();
      if (clock.monotonic() - lostAt > patienceMs) throw error;
    }
    await (retry.wait?.() ?? pause(clock, waitMs, signal));
    waitMs = Math.min(waitMs * 2, maxWaitMs);
  }
}

/** Yields all rows by key, as the same map, after each change. Ends when the signal aborts. */
export async function* watchRows<T>(retry: Retry, query: WatchQuery): AsyncGenerator<ReadonlyMap<string, T>> {
  const rows = new Map<string, T>();
  let wasStale = false;
  for await (const message of retried(retry, () => retry.client.watch(query, { signal: retry.signal }))) {
    if (message.type === 'stale') {
      if (message.reason !== '') retry.note(`-- output may be stale: ${message.reason} --`);
      else if (wasStale) retry.note('-- output is up to date again --');
      wasStale = message.reason !== '';
      continue;
    }
    if (message.type === 'snapshot') rows.clear();
    for (const { key, row } of message.rows) {
      if (row === undefined || row === null) rows.delete(key);
      else rows.set(key, row as T);
    }
    yield rows;
  }
}
