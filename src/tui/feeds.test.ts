import { describe, expect, test } from 'vitest';
import { fakeClient, wantOf } from '../../test/kit/fake-client.ts';
import { clusterStatus, viewData } from '../../test/kit/tui/tui-data.ts';
import { detailData } from '../../test/kit/tui/tui-details-data.ts';
import { sampleOf } from '../../test/kit/tui/tui-samples.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import type { ViewKind, ViewMessage } from '../api/views/view-shapes.ts';
import { viewKinds } from '../api/views/view-shapes.ts';
import { SkepError } from '../base/core/errors.ts';
import { seededRng } from '../base/core/rng.ts';
import { startConnection } from './connection.ts';
import type { PageWant } from './core/app/app-model.ts';
import type { LogLine } from './core/log-buffer.ts';
import type { Data, Want } from './core/page.ts';
import { createFeeds } from './feeds.ts';

const line: LogLine = { at: 1, source: 'web/0', cell: 'host-01', stream: 'stdout', text: 'hello' };

function world() {
  const clock = virtualClock();
  const stop = new AbortController();
  let refusal: Error | undefined;
  const client = fakeClient({
    clock,
    address: 'host-01:7400',
    rows: (kind) => viewData[kind],
    data: (want) =>
      want.kind === 'stats' ? [{ kind: 'stats', sample: sampleOf(1, true) }] : detailData(want),
    answer() {
      if (refusal !== undefined) throw refusal;
    },
  });
  client.status = clusterStatus;
  const connection = startConnection({
    first: client,
    connect: () => client,
    clock,
    rng: seededRng(1),
    signal: stop.signal,
    onStatus: () => undefined,
    onConnection: () => undefined,
    onMoved: () => undefined,
  });
  let logsOpen = 0;
  const got: { readonly page: string; readonly want: string; readonly data: Data }[] = [];
  const feeds = createFeeds({
    connection,
    clock,
    rng: seededRng(2),
    async *openLogs(_connection, request, signal) {
      logsOpen += 1;
      try {
        if (request.isBrief === true) yield Array.from({ length: 1_500 }, () => line);
        yield [line];
        yield [line, line];
        if (signal.aborted) return;
        await new Promise<void>((resolve) =>
          signal.addEventListener('abort', () => resolve(), { once: true }),
        );
      } finally {
        logsOpen -= 1;
      }
    },
    ownConsoles: () => [],
    deliver: (page, want, data) => got.push({ page, want, data }),
  });
  const kinds = (): readonly string[] => got.splice(0).map(({ data }) => data.kind);
  return {
    clock,
    stop,
    client,
    feeds,
    got,
    kinds,
    logsOpen: () => logsOpen,
    refuse: (next: Error | undefined) => (refusal = next),
  };
}

const view = (kind: ViewKind, start = 0, id = 'rows'): Want => ({
  kind: 'view',
  id,
  query: { kind, window: { start, count: 20 } },
});
const cellPoll: Want = {
  kind: 'poll',
  id: 'cell',
  route: 'getCell',
  input: { params: { id: 'host-05' } },
  everyMs: 5_000,
};
const one = (want: Want): readonly PageWant[] => [wantOf('p0', want)];

test('opens new feeds, closes removed ones and leaves unchanged ones open', async () => {
  const { clock, feeds, client } = world();
  feeds.sync(one(view('cells')));
  await clock.settle();
  for (let times = 0; times < 10; times += 1) feeds.sync(one(view('cells')));
  await clock.settle();
  expect(client.calls.filter((call) => call.startsWith('view'))).toEqual(['view cells 0']);
  feeds.sync(one(view('lrps')));
  await clock.settle();
  expect(client.open).toBe(1);
  feeds.sync([]);
  await clock.settle();
  expect(client.open).toBe(0);
});

test('refreshes the cluster status as soon as rows become stale', async () => {
  const { clock, feeds, client } = world();
  const open = client.view;
  const old = async function* (messages: AsyncIterable<ViewMessage>) {
    for await (const message of messages) yield { ...message, stale: 'no quorum' };
  };
  Object.assign(client, {
    view: async (...asked: Parameters<typeof open>) => {
      const feed = await open(...asked);
      return { ...feed, messages: old(feed.messages) };
    },
  });
  await clock.settle();
  const asked = (): number => client.calls.filter((call) => call === 'status').length;
  const before = asked();
  feeds.sync(one(view('cells')));
  await clock.settle();
  expect(asked()).toBe(before + 1);
});

test('reuses the view when its window moves, even while it is still opening', async () => {
  const { clock, feeds, client, got } = world();
  feeds.sync(one(view('instances')));
  feeds.sync(one(view('instances', 100)));
  await clock.settle();
  feeds.sync(one(view('instances', 200)));
  await clock.settle();
  expect(client.calls.filter((call) => call.startsWith('view'))).toEqual([
    'view instances 0',
    'view instances 100',
    'view instances 200',
  ]);
  expect(client.open).toBe(1);
  const last = got.at(-1)?.data;
  expect(last?.kind === 'view' && last.message.type === 'rows' && last.message.start).toBe(200);
});

test('polls immediately, then at each interval, until the feed is removed', async () => {
  const { clock, feeds, client } = world();
  feeds.sync(one(cellPoll));
  await clock.advance(10_000);
  const asked = (): number => client.calls.filter((call) => call === 'getCell').length;
  expect(asked()).toBe(3);
  feeds.sync([]);
  await clock.advance(60_000);
  expect(asked()).toBe(3);
});

test('samples logs periodically if they are too fast for a pane', async () => {
  const { clock, feeds, got, logsOpen } = world();
  const request = { target: { lrp: 'web' }, tail: 50, previous: false, isBrief: true } as const;
  feeds.sync(one({ kind: 'logs', id: 'lines', request }));
  await clock.settle();
  expect(logsOpen()).toBe(0);
  const before = got.length;
  await clock.advance(2_000);
  expect(got[before]?.data).toMatchObject({ kind: 'logs', anew: true });
});

test('sets anew only on the first batch of log lines', async () => {
  const { clock, feeds, got } = world();
  feeds.sync(one({ kind: 'logs', id: 'lines', request: { subject: { kind: 'lrp', guid: 'web' } } as never }));
  await clock.settle();
  expect(got.map(({ data }) => data.kind === 'logs' && data.anew)).toEqual([true, false]);
});

describe('feed errors', () => {
  const wants: readonly (readonly [string, Want])[] = [
    ['a view', view('cells')],
    ['measurements', { kind: 'stats', id: 'load', target: { cell: 'host-05' } }],
    ['the journal', { kind: 'events', id: 'events' }],
  ];
  test.each(wants)('%s: reports the error and reconnects', async (_, want) => {
    const { clock, feeds, client, kinds } = world();
    feeds.sync(one(want));
    await clock.settle();
    expect(kinds()).toEqual([want.kind]);
    client.cut();
    await clock.settle();
    expect(kinds()).toEqual(['broken']);
    expect(client.open).toBe(0);
    await clock.advance(3_000);
    expect(kinds()).toEqual([want.kind]);
    expect(client.open).toBe(1);
  });

  test('a failing poll reports the error, retries with backoff and recovers', async () => {
    const { clock, feeds, refuse, got, kinds } = world();
    refuse(new SkepError('ResourceNotFound', 'there is no cell host-05'));
    feeds.sync(one(cellPoll));
    await clock.advance(600_000);
    expect(got.every(({ data }) => data.kind === 'broken')).toBe(true);
    expect(got[0]?.data).toMatchObject({ error: { message: 'there is no cell host-05' } });
    expect(got.length).toBeGreaterThan(200);
    expect(got.length).toBeLessThan(500);
    got.splice(0);
    refuse(undefined);
    await clock.advance(3_000);
    expect(kinds()).toEqual(['answer']);
  });

  test('a removed feed reports no errors', async () => {
    const { clock, feeds, client, got } = world();
    feeds.sync(one(view('cells')));
    await clock.settle();
    got.splice(0);
    client.cut();
    feeds.sync([]);
    await clock.advance(10_000);
    expect(got).toEqual([]);
  });
});

test('refresh restarts every feed', async () => {
  const { clock, feeds, client, kinds } = world();
  feeds.sync([wantOf('p0', view('cells')), wantOf('p0', cellPoll)]);
  await clock.settle();
  kinds();
  feeds.refresh();
  await clock.settle();
  expect([...kinds()].sort()).toEqual(['answer', 'view']);
  expect(client.open).toBe(1);
});

test('a thousand page changes leak no feeds or timers', async () => {
  const { clock, stop, feeds, client, logsOpen, got } = world();
  await clock.settle();
  for (let page = 0; page < 1_000; page += 1) {
    const kind = viewKinds[page % viewKinds.length] ?? 'cells';
    const wants: readonly Want[] = [
      view(kind, page),
      { ...cellPoll, id: 'record' },
      { kind: 'stats', id: 'load', target: { cell: `host-${page}` } },
      { kind: 'events', id: 'events', subject: 'web' },
      { kind: 'logs', id: 'lines', request: {} as never },
    ];
    feeds.sync(wants.slice(page % 5).map((want) => wantOf(`p${page}`, want)));
    // Remove some feeds before they have opened.
    if (page % 3 !== 0) await clock.advance(page % 7);
    got.splice(0);
  }
  feeds.stop();
  await clock.settle();
  expect(client.open).toBe(0);
  expect(logsOpen()).toBe(0);
  stop.abort();
  await clock.settle();
  expect(clock.pendingTimers).toBe(0);
  await clock.advance(60_000);
  expect(got).toEqual([]);
});
