/** Tests how a server merges metric history from its cells. */
import { expect, test } from 'vitest';
import { buildCell, buildDesired, buildState } from '../../../test/kit/builders.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import { type HistoryQuery, minuteMs, type Point } from '../../api/metrics/history-shapes.ts';
import type { Socket } from '../../base/socket.ts';
import type { ClusterEvent } from '../../model/event.ts';
import type { CellId } from '../../model/ids.ts';
import { inlineDefinition } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { metricHistory } from './history.ts';

const now = Date.UTC(2026, 10, 2, 9, 0, 30);
const hourAgo = Date.UTC(2026, 10, 2, 8);
const minute = (count: number): number => hourAgo + count * minuteMs;
const has = (name: string, ...points: Point[]) => ({ series: [{ name, points }], more: 0, now, gaps: [] });

/** A cell whose answer is undefined never answers. */
async function ask(
  answers: Record<string, unknown>,
  query: Partial<HistoryQuery>,
  more: Partial<ClusterState> = {},
) {
  const clock = virtualClock(now);
  const asked: [string, StreamRequest][] = [];
  const openStream = async (cellId: CellId, request: StreamRequest, { signal }: { signal: AbortSignal }) => {
    asked.push([cellId, request]);
    if (answers[cellId] === undefined) await clock.sleep(1e9, signal);
    const messages = [packFrame('stdout', new TextEncoder().encode(JSON.stringify(answers[cellId])))];
    return { messages, close: () => undefined } as unknown as Socket;
  };
  const cells = Object.keys(answers).map((id) => buildCell(id));
  const built: ClusterState = buildState({ cells, desired: [buildDesired()] });
  const state = {
    ...built,
    events: new Map(),
    ...more,
  } as ClusterState;
  const { signal } = new AbortController();
  const [history] = await Promise.all([
    metricHistory(
      { clock, dispatcher: { openStream } },
      state,
      { kind: 'instance', since: hourAgo, ...query },
      signal,
    ),
    clock.advance(5_000),
  ]);
  return { ...history, asked };
}

test('merges a moved instance into one series, weighted by its minutes on each cell', async () => {
  const { series } = await ask(
    {
      a: has('web/0', { at: minute(0), minutes: 30, cpuPercent: 10, memoryBytes: 60, memoryLimitBytes: 64 }),
      b: has('web/0', { at: minute(0), minutes: 10, cpuPercent: 50, memoryBytes: 9, memoryLimitBytes: 512 }),
    },
    { points: 1 },
  );
  const point = { minutes: 40, cpuPercent: 20, cpuPeakPercent: 50, memoryBytes: 60, memoryLimitBytes: 64 };
  expect(series).toMatchObject([{ name: 'web/0', cells: ['a', 'b'], total: point, points: [point] }]);
});

test('sums the requests of all edge hosts', async () => {
  const at = minute(3);
  const { series } = await ask(
    {
      a: has('a.test', { at, minutes: 1, requests: 90, errors: 1, latencyMs: 10 }),
      b: has('a.test', { at, minutes: 1, requests: 10, errors: 2, latencyMs: 110 }),
    },
    { kind: 'route', points: 100 },
  );
  expect(series[0]?.points).toMatchObject([{ at, requests: 100, errors: 3, latencyMs: 20 }]);
});

test('reports cells that are offline, unresponsive, clock-skewed or missing data', async () => {
  const roster = {
    value: { v: 1, cells: { gone: { zone: 'z', lostAt: minute(5) } } },
  } as unknown as ClusterState['roster'];
  const { series, missing } = await ask(
    {
      ahead: {
        ...has('web/0', { at: minute(1), minutes: 1 }),
        now: now + 3_600_000,
        gaps: ['it cannot write'],
      },
      mute: undefined,
    },
    {},
    { roster },
  );
  expect(series).toHaveLength(1);
  expect(missing.map(({ code, text }) => `${code}: ${text}`)).toEqual([
    'away: gone has been down since 2026-11-02T08:05:00.000Z, so its metrics are unavailable',
    'silent: metrics from mute are missing: the host did not respond within 4 s',
    expect.stringMatching(
      /^clock: the clock on ahead is .* ahead, which skews the timestamps of its metrics$/,
    ),
    'gap: ahead: it cannot write',
  ]);
});

test('queries only the named host and rejects invalid queries', async () => {
  const answers = { a: has('a'), b: has('b') };
  expect((await ask(answers, { kind: 'host', name: 'b' })).asked.map(([cell]) => cell)).toEqual(['b']);
  await expect(ask(answers, { kind: 'host', name: 'c' })).rejects.toThrow('host "c" not found');
  await expect(ask(answers, { since: now + 3_600_000 })).rejects.toThrow('since is in the future');
  await expect(ask(answers, { since: 0, stepMinutes: 1 })).rejects.toThrow('the maximum is 1440');
  await expect(ask(answers, { until: hourAgo - 1 })).rejects.toThrow('since is after until');
});

test('aligns the steps of a period that ends now', async () => {
  const { since, until, stepMs } = await ask({}, { since: undefined, minutes: 1_440, points: 72 });
  expect([stepMs, until, until - since]).toEqual([20 * minuteMs, minute(80), 1_440 * minuteMs]);
});

test("marks only the LRP's own updates, crashes and lost hosts", async () => {
  const event = (type: ClusterEvent['type'], at: number, subject: string, cellId?: string) =>
    [`${at}`, { v: 1, type, at: minute(at), subject, message: '', cellId }] as [string, ClusterEvent];
  const events = new Map([
    event('instance.crashed', -5, 'web/0'),
    event('instance.crashed', 20, 'web/1'),
    event('instance.crashed', 21, 'web-2/0'),
    event('cell.lost', 30, 'a'),
    event('cell.lost', 31, 'other'),
    event('instance.suspect', 40, 'web/1', 'gone'),
  ]);
  const value = { ...inlineDefinition(buildDesired(), ''), number: 2, at: minute(10) };
  const definitions = new Map([['web', new Map([[2, { value }]])]]) as unknown as ClusterState['definitions'];
  const answers = { a: has('web/0', { at: minute(2), minutes: 1, restarts: 1 }) };
  const { marks } = await ask(answers, { name: 'web', points: 100 }, { events, definitions });
  expect(marks.map(({ at, kind, text }) => `${(at - hourAgo) / minuteMs} ${kind}: ${text}`)).toEqual([
    '2 crash: web/0 crashed',
    '10 update: web was updated to version 2',
    '20 crash: web/1 crashed',
    '30 lost: a went down',
    '40 lost: gone went down',
  ]);
});

test('reports a host that was lost during the period, even after it returns', async () => {
  const event = (type: ClusterEvent['type'], at: number) =>
    [`${at}`, { v: 1, type, at: minute(at), subject: 'a', message: '' }] as [string, ClusterEvent];
  const events = new Map([event('cell.lost', 10), event('cell.joined', 12)]);
  const missingAt = async (at: number) =>
    (await ask({ a: has('x') }, { kind: 'host', since: minute(at), until: minute(at) }, { events })).missing;
  expect(await missingAt(11)).toMatchObject([{ cell: 'a', code: 'lost' }]);
  expect(await missingAt(12)).toEqual([]);
});

test('marks a late-reported crash once, and ignores a host loss before the first data point', async () => {
  const event = (type: ClusterEvent['type'], at: number, subject: string, cause?: ClusterEvent['cause']) =>
    [`${at} ${type}`, { v: 1, type, at: minute(at), subject, message: '', cause }] as [string, ClusterEvent];
  const events = new Map([
    event('cell.lost', 1, 'a'),
    event('brain.elected', 9, 's'),
    event('instance.crashed', 9, 'web/0', { code: 'exited', endedAt: minute(5) }),
  ]);
  const answers = { a: has('web/0', { at: minute(5), minutes: 1, restarts: 1 }) };
  const { marks } = await ask(answers, { name: 'web', points: 100 }, { events });
  expect(marks).toMatchObject([{ at: minute(5), kind: 'crash' }]);
});

test('an empty result mentions a host that has since been forgotten', async () => {
  const forgotten: ClusterEvent = { v: 1, type: 'cell.forgotten', at: minute(50), subject: 'b', message: '' };
  const { missing } = await ask({}, { name: 'web' }, { events: new Map([['1', forgotten]]) });
  expect(missing).toMatchObject([{ cell: 'b', code: 'lost' }]);
});
