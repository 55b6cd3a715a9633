/** Tests metrics recording in a complete cell, with a meter that reports half a core per container. */
import { expect, onTestFinished, test } from 'vitest';
import { type CellWorld, cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { fakeMetricFiles } from '../../../test/kit/metrics/fake-metric-files.ts';
import { cellQuestions } from '../../api/cells/cell-questions.ts';
import { unpackFrame } from '../../api/cells/stream-frames.ts';
import {
  cellHistorySchema,
  minuteMs,
  type Point,
  type SeriesKind,
} from '../../api/metrics/history-shapes.ts';
import { totalOf } from '../../api/metrics/points.ts';
import { dayMs } from './core/rows.ts';

async function world() {
  const files = fakeMetricFiles();
  const cell = await cellWorld({ metricFiles: files });
  cell.servers.desire({ guid: 'web', image: 'app' });
  cell.servers.claim('web', 0);
  await cell.until(() => cell.servers.actual('web', 0).state === 'RUNNING');
  await cell.clock.advance(3 * minuteMs);
  onTestFinished(async () => {
    files.disk = 'well';
    await cell.stopAgent();
  });
  return { cell, files, began: Math.floor(cell.clock.now() / minuteMs) * minuteMs - 10 * minuteMs };
}

async function ask({ servers, clock }: CellWorld, of: SeriesKind, since: number): Promise<readonly Point[]> {
  const period = { since, until: since + 60 * minuteMs, stepMs: minuteMs };
  const dialled = servers.open(cellQuestions.metrics.request({ of, ...period, sort: 'cpu', limit: 9 }));
  await clock.settle();
  for await (const data of (await dialled).messages) {
    const frame = typeof data === 'string' ? undefined : unpackFrame(data);
    const { series } = cellHistorySchema.parse(JSON.parse(new TextDecoder().decode(frame?.payload)));
    expect(series.map(({ name }) => name)).toEqual([of === 'host' ? 'cell-a' : 'web/0']);
    return series[0]?.points ?? [];
  }
  throw new Error('no answer');
}

test('records one row per minute for an instance and its host, and keeps them across agent restarts', async () => {
  const { cell, began } = await world();
  const before = await ask(cell, 'instance', began);
  expect(before.at(-2)).toMatchObject({
    minutes: 1,
    cpuPercent: 50,
    memoryBytes: 2 ** 20,
    memoryLimitBytes: 2 ** 26,
  });
  const host = {
    cpuPercent: 25,
    memoryBytes: 5e8,
    memoryLimitBytes: 1e9,
    diskPercent: 10,
    rxBytesPerS: 1_000,
  };
  expect((await ask(cell, 'host', began)).at(-2)).toMatchObject(host);
  await cell.restartAgent();
  await cell.clock.advance(2 * minuteMs);
  const after = await ask(cell, 'instance', began);
  expect(after.slice(0, before.length - 1)).toEqual(before.slice(0, -1));
  expect(after.slice(1).map(({ at }, place) => at - (after[place]?.at ?? 0))).toEqual(
    after.slice(1).map(() => minuteMs),
  );
  expect(after.length).toBeGreaterThan(before.length);
});

test('records a crash for both the instance and its host', async () => {
  const { cell, began } = await world();
  for (const id of cell.runtime.containers.keys()) cell.runtime.exit(id, 137, { oom: true });
  await cell.clock.advance(2 * minuteMs);
  expect(totalOf(await ask(cell, 'instance', began)).restarts).toBe(1);
  expect(totalOf(await ask(cell, 'host', began)).restarts).toBe(1);
});

test.each([400 * dayMs, -400 * dayMs])(
  'a clock jump of %i ms does not distort rates or delete rows',
  async (by) => {
    const { cell, began } = await world();
    const before = await ask(cell, 'instance', began);
    cell.clock.set(by);
    await cell.restartAgent();
    await cell.clock.advance(3 * minuteMs);
    expect(await ask(cell, 'instance', began)).toEqual(before);
    expect(totalOf(await ask(cell, 'instance', began + by)).cpuPeakPercent).toBe(50);
  },
);

test('a hung disk blocks neither instance startup nor agent shutdown', async () => {
  const { cell, files, began } = await world();
  files.disk = 'hangs';
  await cell.clock.advance(3 * minuteMs);
  expect((await ask(cell, 'instance', began)).length).toBeGreaterThanOrEqual(6);
  cell.servers.claim('web', 1);
  await cell.until(() => cell.servers.actual('web', 1).state === 'RUNNING');
  let hasEnded = false;
  void cell.stopAgent().then(() => (hasEnded = true));
  await cell.until(() => hasEnded);
});
