/** The lines of one container's log. With `follow` it reconnects when the connection is lost. */

import type { LogEnd } from '../api/cells/log-end.ts';
import { type LogFrame, logFrameSchema } from '../api/cells/stream-frames.ts';
import type { LastStored } from '../api/logs/log-search.ts';
import { type Clock, closeOnAbort, pause } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { parseJson } from '../base/core/read-json.ts';
import type { Client } from './client.ts';
import { LogJoin } from './core/log-join.ts';
import { readStream } from './stream.ts';
import type { StreamOptions } from './urls.ts';

/** The delay between attempts to open a log, for example while its container does not exist yet. */
const retryMs = 1_000;

export interface LogReader {
  /** Read on every attempt, because the server may have changed. */
  readonly client: Client;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export interface LogQuery {
  /** `NAME/INDEX`, or the name of a task. */
  readonly target: string;
  /** Selects among instances with that name. Defaults to the current one. */
  readonly instanceGuid?: string | undefined;
  /** Defaults to the main container. */
  readonly sidecar?: string | undefined;
  readonly task: boolean;
  readonly follow: boolean;
  /** The number of most recent lines to read, or undefined for all. */
  readonly tail: number | undefined;
  readonly since: number | undefined;
  readonly previous: boolean;
  /** Resumes after this stored line. Overrides `tail` and `since`. */
  readonly after?: LastStored | undefined;
}

/** The range that continues the stored lines of a container. */
export function rangeAfter(
  last: LastStored | undefined,
  since: number | undefined,
): Pick<LogQuery, 'tail' | 'since' | 'after'> {
  return { tail: undefined, since, after: last !== undefined && last.at >= (since ?? 0) ? last : undefined };
}

export interface LogListener {
  /** @param startedAt the container's start time, if its cell reports it */
  opened(startedAt?: number): void;
  /** The next line is read only after this resolves, so a slow reader slows the stream down. */
  line(frame: LogFrame, channel: 'stdout' | 'stderr'): Promise<void>;
}

/**
 * Resolves when the log ends, with the container's exit details from the cell.
 * @param isCurrent whether to retry after a failure to open the log or a lost connection
 */
export async function readLog(
  reader: LogReader,
  query: LogQuery,
  listener: LogListener,
  isCurrent: () => boolean,
): Promise<LogEnd> {
  const seen = new SeenLines();
  const join = query.after && new LogJoin(query.after);
  for (;;) {
    try {
      const end = await readOnce(reader, query, listener, seen, join);
      if (end === 'again') continue;
      // A log that ends without a status was cut off.
      const isCut = query.follow && !query.task && end.code === undefined && end.at === undefined;
      if (!isCut || reader.signal.aborted || !isCurrent()) return end;
    } catch (error) {
      const mayRetry = query.follow && error instanceof SkepError && error.retryable && isCurrent();
      if (reader.signal.aborted) return {};
      if (!mayRetry) throw error;
    }
    seen.resume();
    await pause(reader.clock, retryMs, reader.signal);
  }
}

async function readOnce(
  reader: LogReader,
  query: LogQuery,
  listener: LogListener,
  seen: SeenLines,
  join: LogJoin | undefined,
): Promise<LogEnd | 'again'> {
  const { client, signal } = reader;
  const { tail: _tail, since: _since, after: _after, instanceGuid, ...rest } = query;
  const { tail, since } = join?.range ?? query;
  const resumeAt = seen.lastAt ?? since;
  const options: StreamOptions = {
    kind: 'logs',
    ...rest,
    ...(instanceGuid === undefined ? {} : { instanceGuid }),
    ...(tail === undefined || seen.lastAt !== undefined ? {} : { tail }),
    ...(resumeAt === undefined ? {} : { since: resumeAt }),
  };
  const socket = await client.openStream(options, { signal });
  const close = closeOnAbort(signal, () => socket.close());
  try {
    for await (const message of readStream(socket)) {
      if (message.kind === 'data') {
        if (message.channel === 'stdin') continue;
        const frame = frameOf(message.payload);
        if (join?.isTooLate(frame) === true) return 'again';
        const fresh = seen.add(frame) && (join === undefined ? frame : join.take(frame));
        if (fresh) await listener.line(fresh, message.channel);
      } else if (message.control.kind === 'opened') {
        listener.opened(message.control.startedAt);
      } else if (message.control.kind === 'exit') {
        const { code, end } = message.control;
        return { code, ...end };
      } else if (message.control.kind === 'error') {
        throw new SkepError('NotRunning', message.control.message, { hint: message.control.hint });
      }
    }
  } finally {
    close();
  }
  if (signal.aborted) return {};
  const end = await socket.closed;
  // Without `follow` a log may simply end. With it, an exit frame comes last.
  if (!query.follow && end.code === 1000) return {};
  const why = end.reason || `closed unexpectedly by the server or host (code ${end.code})`;
  throw new SkepError('Unavailable', `lost the log stream of ${query.target}: ${why}`, {
    hint: "try again, or check the cluster with 'skep status'",
  });
}

function frameOf(payload: Uint8Array): LogFrame {
  const parsed = logFrameSchema.safeParse(parseJson(new TextDecoder().decode(payload)));
  if (!parsed.success) throw new SkepError('Unavailable', 'the host sent a malformed log line');
  return parsed.data;
}

/** Tracks the newest lines, so that resuming a log from their timestamp produces no duplicates. */
class SeenLines {
  lastAt: number | undefined;
  /** How often each line appeared at the latest timestamp. A workload may repeat a line. */
  #atLast = new Map<string, number>();
  #resumed = new Map<string, number>();
  #resumedAt = 0;

  /** Returns false if the line was already received before reconnecting. */
  add(frame: LogFrame): boolean {
    const { at, text } = frame;
    if (this.lastAt !== undefined && at < this.lastAt && at <= this.#resumedAt) return false;
    const left = at === this.#resumedAt ? (this.#resumed.get(text) ?? 0) : 0;
    if (left > 0) {
      this.#resumed.set(text, left - 1);
      return false;
    }
    if (at !== this.lastAt) this.#atLast.clear();
    this.#atLast.set(text, (this.#atLast.get(text) ?? 0) + 1);
    this.lastAt = at;
    return true;
  }

  /** Call before reconnecting, which resends the lines at the latest timestamp. */
  resume(): void {
    this.#resumed = new Map(this.#atLast);
    this.#resumedAt = this.lastAt ?? 0;
  }
}
