/** Tests the metrics history files and their failure modes. */
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fakeMetricFiles } from '../../../test/kit/metrics/fake-metric-files.ts';
import { recordingLog } from '../../../test/kit/recording-log.ts';
import { type HistoryAsk, minuteMs, type SeriesKind } from '../../api/metrics/history-shapes.ts';
import { metricFiles } from '../host/metric-files.ts';
import { blockBytes, budgetOf } from './core/retention.ts';
import { dayMs, dayOf, encodeRow, pathOf, type Row, rowBytes } from './core/rows.ts';
import type { MetricFiles } from './files.ts';
import { MetricStore, waitingMax } from './store.ts';

const start = Date.UTC(2026, 10, 1);
const { signal } = new AbortController();
const storeOn = (files: MetricFiles) => new MetricStore(files, recordingLog().log, signal);

const row = (name: string, minute: number, kind: SeriesKind = 'instance'): Row => ({
  kind,
  name,
  point: {
    at: start + minute * minuteMs,
    minutes: 1,
    cpuPercent: minute,
    memoryBytes: 100 - minute,
    requests: 1,
  },
});

function read(store: MetricStore, ask: Partial<HistoryAsk> = {}) {
  const period = { since: start, until: start + dayMs, stepMs: minuteMs };
  return store.read({ of: 'instance', ...period, sort: 'name', limit: 100, ...ask }, [], signal);
}

const cpuOf = async (store: MetricStore, name = 'web/0') =>
  (await read(store, { name })).series[0]?.points.map(({ cpuPercent }) => cpuPercent);

test('a step reports mean CPU, peak CPU and peak memory, even across midnight', async () => {
  const store = storeOn(fakeMetricFiles());
  for (const minute of [-3, -1, 3, 7, 8]) await store.write([row('web/0', minute)], start);
  const period = { since: start - 2 * minuteMs, until: start + 8 * minuteMs, stepMs: 10 * minuteMs };
  expect((await read(store, period)).series[0]?.points).toEqual([
    { at: period.since, minutes: 3, cpuPercent: 3, cpuPeakPercent: 7, memoryBytes: 101 },
  ]);
});

test('a service name matches its instances, and the limit keeps the top consumers', async () => {
  const store = storeOn(fakeMetricFiles());
  await store.write(
    ['web/10', 'web/2', 'web-2/0', 'web/1', 'task'].map((name, at) => row(name, at)),
    start,
  );
  const names = async (ask: Partial<HistoryAsk>) => (await read(store, ask)).series.map(({ name }) => name);
  expect(await names({ name: 'web' })).toEqual(['web/1', 'web/2', 'web/10']);
  expect(await names({ name: 'web/1' })).toEqual(['web/1']);
  expect(await read(store, { sort: 'cpu', limit: 1 })).toMatchObject({ series: [{ name: 'task' }], more: 4 });
  expect((await read(store, { since: 0, until: start })).gaps).toEqual([
    'the host has no metrics from before 2026-11-01',
  ]);
});

test('a file truncated, zeroed or corrupted at any byte loses only the affected rows', async () => {
  const size = rowBytes('instance');
  const whole = Buffer.concat([0, 1, 2].map((minute) => encodeRow(row('web/0', minute))));
  for (let at = 0; at < whole.length; at++) {
    const hit = Math.floor(at / size);
    const flipped = Buffer.from(whole);
    flipped[at] = (flipped[at] ?? 0) ^ (1 << (at % 8));
    for (const [torn, left] of [
      [whole.subarray(0, at), [0, 1, 2].slice(0, hit)],
      [Buffer.concat([whole.subarray(0, at), Buffer.alloc(99)]), [0, 1, 2].slice(0, hit)],
      [flipped, [0, 1, 2].toSpliced(hit, 1)],
    ] as const) {
      const files = fakeMetricFiles();
      files.all.set(`${dayOf(start)}/${pathOf('instance', 'web/0')}`, torn);
      const store = storeOn(files);
      await store.write([row('web/0', 9)], start);
      expect(await cpuOf(store)).toEqual([...left, 9]);
    }
  }
});

test('on a full disk, buffers rows, reports the problem and later writes each row once', async () => {
  const files = fakeMetricFiles();
  const store = storeOn(files);
  await store.write([row('web/0', 0)], start);
  files.disk = 'full';
  for (const minute of [1, 2]) await store.write([row('web/0', minute)], start);
  expect(await cpuOf(store)).toEqual([0, 1, 2]);
  expect((await read(store)).gaps).toEqual([
    expect.stringContaining('cannot write metrics (the disk is full)'),
  ]);
  files.disk = 'well';
  await store.write([row('web/0', 3)], start);
  expect((await read(store)).gaps).toEqual([]);
  expect((await read(storeOn(files))).series[0]?.points.map(({ minutes }) => minutes)).toEqual([1, 1, 1, 1]);
});

test('drops the oldest rows when the buffer is full, and reports their time', async () => {
  const files = fakeMetricFiles();
  const store = storeOn(files);
  files.disk = 'full';
  for (const minute of [0, 1, 2])
    await store.write(
      Array.from({ length: waitingMax / 2 }, (_, index) => row(`web/${index}`, minute)),
      start,
    );
  expect(await cpuOf(store)).toEqual([1, 2]);
  expect((await read(store, { name: 'web/0' })).gaps[1]).toContain('the last at 2026-11-01T00:00:00.000Z');
});

/** Creates `days` full days of metric files for the host and `web/0`. */
function filesOf(days: number) {
  const files = fakeMetricFiles();
  for (let day = 0; day < days; day++)
    for (const [kind, name] of [
      ['host', 'a'],
      ['instance', 'web/0'],
    ] as const)
      files.all.set(
        `${dayOf(start + day * dayMs)}/${pathOf(kind, name)}`,
        new Uint8Array(1_440 * rowBytes(kind)),
      );
  return files;
}

test.each([
  { what: 'deletes metrics older than 30 days', days: 33, today: 33, first: 3 },
  { what: 'a clock that jumps forward deletes nothing', days: 30, today: 4_000, first: 0 },
  { what: 'a clock that jumps back deletes nothing', days: 33, today: -4_000, first: 0 },
])('$what', async ({ days, today, first }) => {
  const files = filesOf(days);
  await storeOn(files).write([row('web/0', today * 1_440)], start + today * dayMs);
  const left = Array.from({ length: days - first }, (_, day) => dayOf(start + (first + day) * dayMs));
  expect(await files.days()).toEqual([...left, dayOf(start + today * dayMs)]);
});

const usedBy = (files: ReturnType<typeof filesOf>): number =>
  [...files.all.values()].reduce((sum, { length }) => sum + Math.ceil(length / blockBytes) * blockBytes, 0);

test('thousands of tasks stay within the disk budget and evict only older tasks', async () => {
  const files = filesOf(20);
  const store = storeOn(files);
  const dayOfTasks = (day: number): Row[] =>
    Array.from({ length: 3_000 }, (_, task) => row(`task-${day}-${task}`, day * 1_440));
  for (const day of [16, 17, 18, 19]) await store.write(dayOfTasks(day), start + day * dayMs);
  expect(usedBy(files)).toBeLessThanOrEqual(budgetOf(0));
  expect([...files.all.keys()].filter((key) => key.includes('web'))).toHaveLength(20);
  const all = { until: start + 20 * dayMs, stepMs: dayMs };
  expect((await read(store, { ...all, name: 'task-19-7' })).series).toHaveLength(1);
  expect(await read(store, { ...all, name: 'task-16-7' })).toMatchObject({
    series: [],
    gaps: [expect.stringContaining('deleted the metrics of short-lived tasks and instances up to 2026-11-1')],
  });
});

test('deletes the oldest days when long-lived series exceed the disk budget', async () => {
  const files = filesOf(5);
  for (const day of await files.days()) files.all.set(`${day}/instance.large`, new Uint8Array(10 * 2 ** 20));
  await storeOn(files).write([row('web/0', 4 * 1_440)], start + 4 * dayMs);
  expect(await files.days()).toEqual(['2026-11-03', '2026-11-04', '2026-11-05']);
});

test('names with odd characters get files of their own, inside the directory', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'skep-metrics-'));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  const long = `${'a'.repeat(194)}`;
  const names = [
    '*.example.com/a$',
    ':5432',
    '../../x',
    '..',
    'a b\n"%2F+/+',
    'ü\u0000',
    long,
    `${long}..`,
    '/@'.repeat(300),
  ];
  const store = storeOn(metricFiles(dataDir));
  expect((await read(store)).series).toEqual([]);
  await store.write(
    names.map((name) => row(name, 0, 'route')),
    start,
  );
  const { series, gaps } = await read(storeOn(metricFiles(dataDir)), { of: 'route' });
  expect({ names: series.map(({ name }) => name).sort(), gaps }).toEqual({
    names: names.toSorted(),
    gaps: [],
  });
  expect([await readdir(dataDir), await readdir(join(dataDir, 'metrics'))]).toEqual([
    ['metrics'],
    ['2026-11-01'],
  ]);
});

test("stores a separate series per sidecar, and names a schedule's runs alike", async () => {
  const store = storeOn(fakeMetricFiles());
  const names = ['web/0', 'web/0:proxy', 'web-20261101-000000', 'web-2/0'];
  await store.write(
    names.map((name) => row(name, 0)),
    start,
  );
  const found = async (name: string) => (await read(store, { name })).series.map((one) => one.name);
  expect(await found('web')).toEqual(['web/0', 'web/0:proxy']);
  expect(await found('web/0:proxy')).toEqual(['web/0:proxy']);
  expect(await found('web-*')).toEqual(['web-20261101-000000']);
});

test("a host's disk I/O is stored without changing the file that older releases read", async () => {
  const files = fakeMetricFiles();
  const [before, after] = [row('a', 0, 'host'), row('a', 1, 'host')];
  await storeOn(files).write([before, { ...after, point: { ...after.point, ioBytesPerS: 4_096 } }], start);

  const { series } = await read(storeOn(files), { of: 'host' });
  expect(
    series.flatMap(({ points }) => points.map(({ minutes, ioBytesPerS }) => [minutes, ioBytesPerS])),
  ).toEqual([
    [1, undefined],
    [1, 4_096],
  ]);
  expect(await files.size(dayOf(start), 'host.a')).toBe(2 * 36);
});
