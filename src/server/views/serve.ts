/**
 * The server side of a view. Handles only the client's latest query, sending rows immediately and then on change, at
 * most ten times a second. A slow client gets fewer messages instead of a backlog.
 */

import { validate } from '../../api/validation.ts';
import { type ViewMessage, type ViewRow, viewRequestSchema } from '../../api/views/view-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import type { ApiContext } from '../context.ts';
import type { ViewHub } from './hub.ts';
import type { CheckedQuery, Lease } from './window.ts';
import { Bell, type RowsMessage, staleOf, windowOf } from './window.ts';

/** The minimum interval between updates while the query is unchanged. */
const tellGapMs = 100;
/** Time between two queries, so that a client cannot flood the server. */
const queryGapMs = 15;
const staleCheckMs = 250;
/** How often to renew faster sampling for the visible rows. */
const lookCloserMs = 5_000;
/** Shorter delay after a query, which still avoids one request per query. */
const lookAfterQueryMs = 500;
/** The request size limit. A typical query has a few hundred characters. */
const requestMaxChars = 16_384;

interface Current {
  readonly seq: number;
  readonly query: CheckedQuery;
  readonly lease: Lease;
}

/** The state last sent to the client, used to skip unchanged data. */
interface Told {
  readonly seq: number;
  readonly stale: string;
  /** The last message without its rows. */
  readonly head: string;
  /** The keys in order, each with its row as it was sent. */
  readonly rows: ReadonlyMap<string, string>;
}

/** Serves one client until it disconnects. */
export async function serveView(context: ApiContext, hub: ViewHub, socket: Socket): Promise<void> {
  const served = new ServedView(context, hub, socket);
  const reading = served.read();
  try {
    await served.run();
  } finally {
    served.end();
  }
  await reading;
}

class ServedView {
  readonly #context: ApiContext;
  readonly #hub: ViewHub;
  readonly #socket: Socket;
  readonly #bell = new Bell();
  #ended = false;
  #request: string | undefined;
  #current: Current | undefined;
  #told: Told | undefined;
  #isDirty = false;
  #toldAt = -Infinity;
  #queriedAt = -Infinity;
  #lookedAt = -Infinity;

  constructor(context: ApiContext, hub: ViewHub, socket: Socket) {
    this.#context = context;
    this.#hub = hub;
    this.#socket = socket;
  }

  /** Reads the queries of the client and keeps the newest. */
  async read(): Promise<void> {
    try {
      for await (const message of this.#socket.messages) {
        this.#request = String(message);
        this.#bell.ring();
      }
    } finally {
      this.#ended = true;
      this.#bell.ring();
    }
  }

  async run(): Promise<void> {
    const { clock, replica } = this.#context;
    while (!this.#ended) {
      await replica.untilCurrent();
      const now = clock.monotonic();
      const message = this.#next(now);
      if (message !== undefined) await this.#send(message);
      else await this.#bell.wait(clock, this.#waitMs(now));
      this.#noteStale();
      this.#lookCloser(now);
    }
  }

  end(): void {
    this.#ended = true;
    this.#current?.lease.release();
    this.#current = undefined;
  }

  /** Returns the next message, or undefined if there is nothing to send. */
  #next(now: number): string | undefined {
    if (this.#request !== undefined && now >= this.#queriedAt + queryGapMs) {
      const request = this.#request;
      this.#request = undefined;
      this.#queriedAt = now;
      const refusal = this.#take(request);
      if (refusal !== undefined) return JSON.stringify(refusal);
      return this.#tell(now);
    }
    if (this.#isDirty && now >= this.#toldAt + tellGapMs) return this.#tell(now);
    return undefined;
  }

  #waitMs(now: number): number {
    if (this.#request !== undefined) return this.#queriedAt + queryGapMs - now;
    return this.#isDirty ? this.#toldAt + tellGapMs - now : staleCheckMs;
  }

  /** Applies a new query, or returns a `refused` message. */
  #take(text: string): ViewMessage | undefined {
    let seq = this.#current?.seq ?? 0;
    try {
      const request = parseRequest(text);
      seq = seqOf(request) ?? seq;
      const { query } = validate(viewRequestSchema, request, 'query');
      const lease = this.#hub.acquire(query, () => {
        this.#isDirty = true;
        this.#bell.ring();
      });
      this.#current?.lease.release();
      this.#current = { seq, query, lease };
      // Different rows may be visible now.
      this.#lookedAt = Math.min(this.#lookedAt, this.#queriedAt + lookAfterQueryMs - lookCloserMs);
      return undefined;
    } catch (error) {
      if (!(error instanceof SkepError)) throw error;
      const hint = error.hint === undefined ? {} : { hint: error.hint };
      return { type: 'refused', seq, message: error.message, ...hint };
    }
  }

  /** Returns the rows or the build progress, or undefined if the client is up to date. */
  #tell(now: number): string | undefined {
    this.#isDirty = false;
    if (this.#current === undefined) return undefined;
    const { seq, query, lease } = this.#current;
    const progress = lease.population.progress(lease.order);
    this.#toldAt = now;
    if (progress !== undefined) {
      return JSON.stringify({ type: 'building', seq, ...progress } satisfies ViewMessage);
    }
    return this.#rows(windowOf(lease, query, seq, this.#context.replica));
  }

  #rows(message: RowsMessage): string | undefined {
    const { rows, ...rest } = message;
    // Ignore the revision, which alone does not justify a message.
    const head = JSON.stringify({ ...rest, revision: 0 });
    const known = this.#told?.seq === message.seq ? this.#told : undefined;
    const made = new Map(rows.map((row) => [row.key, JSON.stringify(row.values)]));
    const sent = rows.map((row): ViewRow | string =>
      known?.rows.get(row.key) === made.get(row.key) ? row.key : row,
    );
    this.#told = { seq: message.seq, stale: message.stale, head, rows: made };
    const isKnown =
      known?.head === head && known.rows.size === made.size && sent.every((row) => typeof row === 'string');
    // Skips the message only if the rows are also in the same order.
    if (isKnown && sameKeys(known.rows, made)) return undefined;
    return JSON.stringify({ ...message, rows: sent } satisfies ViewMessage);
  }

  async #send(text: string): Promise<void> {
    try {
      await this.#socket.send(text);
    } catch (error) {
      this.#context.log.debug('api.client_gone', { reason: messageOf(error) });
      this.#ended = true;
    }
  }

  #lookCloser(now: number): void {
    if (this.#current === undefined || this.#told === undefined || now < this.#lookedAt + lookCloserMs)
      return;
    this.#lookedAt = now;
    this.#hub.lookCloser(this.#current.lease, this.#told.rows.keys());
  }

  /** Polls for staleness, because the replica has no notification for it. */
  #noteStale(): void {
    if (this.#told !== undefined && this.#told.stale !== staleOf(this.#context.replica)) this.#isDirty = true;
  }
}

function sameKeys(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): boolean {
  const keys = b.keys();
  for (const key of a.keys()) if (key !== keys.next().value) return false;
  return true;
}

/** Throws `InvalidRequest` when the text is not JSON or is too long. */
function parseRequest(text: string): unknown {
  if (text.length > requestMaxChars) {
    throw new SkepError(
      'InvalidRequest',
      `the request has ${text.length} characters, but the maximum is ${requestMaxChars}`,
    );
  }
  try {
    return JSON.parse(text) as unknown;
  } catch (error) {
    throw new SkepError('InvalidRequest', `the request is not valid JSON: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

/** The `seq` of a query, even if the query is refused. */
function seqOf(request: unknown): number | undefined {
  if (typeof request !== 'object' || request === null || !('seq' in request)) return undefined;
  return typeof request.seq === 'number' ? request.seq : undefined;
}
