/**
 * Keeps open exactly the feeds that pages request. A failed feed reports its error and reconnects while it is still
 * needed.
 */

import { statsSampleSchema } from '../api/cells/stats-shapes.ts';
import { type RouteInput, type RouteName } from '../api/endpoints.ts';
import { type Clock, closeOnAbort, pause } from '../base/clock.ts';
import { backoffMs } from '../base/core/backoff.ts';
import { errorBodyOf, SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Client } from '../client/client.ts';
import { readStream } from '../client/stream.ts';
import type { StreamOptions } from '../client/urls.ts';
import type { ViewFeed } from '../client/view-feed.ts';
import type { CellId } from '../model/ids.ts';
import type { ClusterConnection } from './connection.ts';
import { findConsoles } from './console-list.ts';
import type { Subject } from './core/actions/subject.ts';
import type { PageKey, PageWant } from './core/app/app-model.ts';
import type { LogLine } from './core/log-buffer.ts';
import type { LogRequest } from './core/log-request.ts';
import type { Data, StatsTarget, Want } from './core/page.ts';
import type { Forwards } from './forwards.ts';
import { mergedLogs, type OpenLogs } from './merged-logs.ts';
import { storedPage } from './stored-logs.ts';

const retry = { firstMs: 200, maxMs: 3_000 };
/** A feed that ran this long before failing was working, so its backoff is reset. */
const settledMs = 5_000;
/** Each poll queries every cell. */
const consolesEveryMs = 3_000;
const forwardsEveryMs = 500;
/** A pane stays subscribed to its stored lines, but they rarely change. */
const storedEveryMs = 60_000;
/** Number of past events that a page loads initially. */
const firstEvents = 50;

export interface FeedsOptions {
  readonly connection: ClusterConnection;
  readonly clock: Clock;
  readonly rng: Rng;
  /** Streams batches of instance log lines until the signal aborts. */
  openLogs(
    connection: ClusterConnection,
    request: LogRequest,
    signal: AbortSignal,
  ): AsyncIterable<readonly LogLine[]>;
  /** Returns the console sessions that are open in panes. */
  ownConsoles(): readonly string[];
  /** Omit if there are no port forwards. */
  readonly forwards?: Pick<Forwards, 'list'>;
  deliver(page: PageKey, want: string, data: Data): void;
}

export interface Feeds {
  /** Opens and closes feeds to match `wants`. Cheap when nothing has changed. */
  sync(wants: readonly PageWant[]): void;
  /** Restarts every feed. */
  refresh(): void;
  stop(): void;
}

interface Feed {
  readonly page: PageKey;
  want: Want;
  readonly stop: AbortController;
  /** Set while a view is open, so its query can be changed. */
  view?: ViewFeed | undefined;
}

export function createFeeds(options: FeedsOptions): Feeds {
  const feeds = new Map<string, Feed>();

  function begin(key: string, page: PageKey, want: Want): void {
    const feed: Feed = { page, want, stop: new AbortController() };
    feeds.set(key, feed);
    void keepOpen(options, feed);
  }

  function end(key: string): void {
    feeds.get(key)?.stop.abort();
    feeds.delete(key);
  }

  function adapt(key: string, feed: Feed, want: Want): void {
    if (feed.want === want || JSON.stringify(feed.want) === JSON.stringify(want)) return;
    const before = feed.want;
    if (want.kind === 'view' && before.kind === 'view' && want.query.kind === before.query.kind) {
      feed.want = want;
      feed.view?.change(want.query);
      return;
    }
    end(key);
    begin(key, feed.page, want);
  }

  return {
    sync(wants) {
      const keys = new Set<string>();
      for (const { page, want } of wants) {
        const key = `${page} ${want.id}`;
        keys.add(key);
        const feed = feeds.get(key);
        if (feed === undefined) begin(key, page, want);
        else adapt(key, feed, want);
      }
      for (const key of feeds.keys()) if (!keys.has(key)) end(key);
    },
    refresh() {
      // Iterate over a copy: restarted feeds are appended to the map, which would loop forever.
      for (const [key, { page, want }] of Array.from(feeds)) {
        end(key);
        begin(key, page, want);
      }
    },
    stop() {
      for (const key of feeds.keys()) end(key);
    },
  };
}

async function keepOpen(options: FeedsOptions, feed: Feed): Promise<void> {
  const { connection, clock, rng } = options;
  const { signal } = feed.stop;
  let failures = 0;
  while (!signal.aborted) {
    const openedAt = clock.monotonic();
    try {
      await runFeed(options, feed, connection.client);
    } catch (error) {
      if (signal.aborted) return;
      if (clock.monotonic() - openedAt > settledMs) failures = 0;
      failures += 1;
      if (error instanceof SkepError && error.retryable) connection.suspect();
      options.deliver(feed.page, feed.want.id, { kind: 'broken', error: errorBodyOf(error) });
    }
    if (signal.aborted) return;
    await connection.change(backoffMs(retry, Math.max(1, failures), rng), signal);
  }
}

/** Delivers data until the signal aborts. Throws if the feed fails. */
async function runFeed(options: FeedsOptions, feed: Feed, client: Client): Promise<void> {
  const { want } = feed;
  const { signal } = feed.stop;
  const deliver = (data: Data): void => {
    if (!signal.aborted) options.deliver(feed.page, want.id, data);
  };
  switch (want.kind) {
    case 'view':
      return await runView(feed, options.connection, deliver);
    case 'poll':
      return await poll(options.clock, client, want, signal, deliver);
    case 'stats':
      for await (const sample of statsOf(client, want.target, signal)) deliver({ kind: 'stats', sample });
      return;
    case 'logs':
      await followLogs(options, want.request, signal, deliver);
      return;
    case 'storedLogs':
      deliver({ kind: 'storedLogs', answer: await storedPage(client, want.ask, signal) });
      await pause(options.clock, storedEveryMs, signal);
      return;
    case 'events':
      return await follow(client, want, signal, deliver);
    case 'forwards':
      do deliver({ kind: 'answer', value: options.forwards?.list() ?? [] });
      while (await pause(options.clock, forwardsEveryMs, signal));
      return;
    case 'consoles':
      return await askForConsoles(options, want.subject, signal, deliver);
  }
}

async function askForConsoles(
  { connection, clock, ownConsoles }: FeedsOptions,
  subject: Subject | undefined,
  signal: AbortSignal,
  deliver: (data: Data) => void,
): Promise<void> {
  while (!signal.aborted) {
    const { client } = connection;
    const answer = await findConsoles({ client, clock, signal }, subject);
    deliver({ kind: 'consoles', ...answer, own: ownConsoles() });
    await clock.sleep(consolesEveryMs, signal);
  }
}

async function followLogs(
  options: FeedsOptions,
  request: LogRequest,
  signal: AbortSignal,
  deliver: (data: Data) => void,
): Promise<void> {
  const { connection, openLogs, clock } = options;
  const open: OpenLogs = (each, ends) => openLogs(connection, each, ends);
  while (!signal.aborted) {
    const turn = new AbortController();
    const openedAt = clock.monotonic();
    let count = 0;
    for await (const lines of mergedLogs(request, open, clock, AbortSignal.any([signal, turn.signal]))) {
      deliver({ kind: 'logs', lines, anew: count === 0 });
      count += lines.length;
      if (request.isBrief === true && isFlood(count, clock.monotonic() - openedAt)) turn.abort();
    }
    if (!turn.signal.aborted) return;
    await pause(clock, floodPauseMs, signal);
  }
}

// A log flood is unreadable in a pane and would delay the list on a slow connection, so its latest lines are sampled at
// this interval instead.

const floodPauseMs = 2_000;
const floodLines = 1_000;
const floodLinesPerS = 100;
const isFlood = (lines: number, ms: number): boolean => lines > floodLines + (ms / 1_000) * floodLinesPerS;

async function runView(
  feed: Feed,
  connection: ClusterConnection,
  deliver: (data: Data) => void,
): Promise<void> {
  if (feed.want.kind !== 'view') return;
  const asked: Want = feed.want;
  const opened = await connection.client.view(asked.query, { signal: feed.stop.signal });
  feed.view = opened;
  try {
    // The query may have changed while the view was opening.
    const now: Want = feed.want;
    if (now !== asked && now.kind === 'view') opened.change(now.query);
    let wasOld = false;
    for await (const message of opened.messages) {
      deliver({ kind: 'view', message });
      if (message.type !== 'rows' || (message.stale !== '') === wasOld) continue;
      wasOld = message.stale !== '';
      // Refresh the cluster status now, so the header agrees with the list.
      connection.suspect();
    }
  } finally {
    feed.view = undefined;
    opened.close();
  }
}

async function poll(
  clock: Clock,
  client: Client,
  want: Extract<Want, { kind: 'poll' }>,
  signal: AbortSignal,
  deliver: (data: Data) => void,
): Promise<void> {
  while (!signal.aborted) {
    // `poll` in core/page.ts has already type-checked the input against the route.
    const value = await client.call(want.route, want.input as RouteInput<RouteName>, { signal });
    deliver({ kind: 'answer', value });
    await clock.sleep(want.everyMs, signal);
  }
}

async function* statsOf(client: Client, target: StatsTarget, signal: AbortSignal) {
  const socket = await client.openStream({ kind: 'stats', ...statsQuery(target) }, { signal });
  const close = closeOnAbort(signal, () => socket.close());
  try {
    const decoder = new TextDecoder();
    for await (const message of readStream(socket)) {
      if (message.kind === 'data') yield statsSampleSchema.parse(JSON.parse(decoder.decode(message.payload)));
      else if (message.control.kind === 'error') throw streamError(message.control);
    }
    throw new SkepError('Unavailable', 'the host closed the metrics stream');
  } finally {
    close();
  }
}

function statsQuery(target: StatsTarget): Partial<StreamOptions> {
  if ('cell' in target) return { cell: target.cell as CellId };
  return 'instance' in target ? { target: target.instance } : { target: target.task, task: true };
}

function streamError({ message, hint }: { message: string; hint?: string | undefined }): SkepError {
  return new SkepError('Unavailable', message, { hint });
}

async function follow(
  client: Client,
  want: Extract<Want, { kind: 'events' }>,
  signal: AbortSignal,
  deliver: (data: Data) => void,
): Promise<void> {
  const { subject } = want;
  const query = { limit: firstEvents, ...(subject === undefined ? {} : { subject }) };
  const { rows } = await client.call('listEvents', { query }, { signal });
  deliver({ kind: 'events', events: rows });
  const since = rows
    .map(({ id }) => id)
    .sort()
    .at(-1);
  for await (const event of client.events({ since: since ?? '', subject }, { signal }))
    deliver({ kind: 'events', events: [event] });
}
