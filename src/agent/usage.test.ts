/** Tests how a cell measures, retains and reports usage, with a meter that reports half a core per container. */
import { expect, onTestFinished, test } from 'vitest';
import { type CellWorld, cellWorld } from '../../test/kit/cells/cell-world.ts';
import { statsIntervalMs } from '../api/cells/stats-shapes.ts';
import { unpackFrame } from '../api/cells/stream-frames.ts';
import { type KeptUsage, keptUsageSchema, usageEveryMs } from '../api/cells/usage-shapes.ts';

async function world(takesMetrics: boolean): Promise<{ cell: CellWorld; guids: string[] }> {
  const cell = await cellWorld();
  onTestFinished(() => cell.stopAgent());
  cell.servers.takesFigures = takesMetrics;
  cell.servers.relist(cell.servers.addresses);
  cell.servers.desire({ guid: 'web', image: 'app' });
  const guids = [0, 1].map((index) => cell.servers.claim('web', index));
  await cell.until(() => guids.every((_, index) => cell.servers.actual('web', index).state === 'RUNNING'));
  return { cell, guids };
}

async function ask({ servers, clock }: CellWorld, of?: string[]): Promise<KeptUsage> {
  const dialled = servers.open({ kind: 'stats', kept: of === undefined ? {} : { of } });
  await clock.settle();
  const frames: unknown[] = [];
  for await (const data of (await dialled).messages) {
    const frame = typeof data === 'string' ? undefined : unpackFrame(data);
    frames.push(JSON.parse(new TextDecoder().decode(frame?.payload)));
  }
  expect(frames).toHaveLength(1);
  return keptUsageSchema.parse(frames[0]);
}

test('records a sample every 15 s even without watchers', async () => {
  const { cell, guids } = await world(false);
  await cell.clock.advance(4 * usageEveryMs);
  const { kept, ageMs, everyMs } = await ask(cell);
  expect(everyMs).toBe(usageEveryMs);
  expect(ageMs).toBeLessThan(usageEveryMs);
  expect(kept.map(({ name, instanceGuid }) => [name, instanceGuid])).toEqual([
    ['web/0', guids[0]],
    ['web/1', guids[1]],
  ]);
  expect(kept[0]?.cpuPercent.slice(-3)).toEqual([50, 50, 50]);
  expect(kept[0]).toMatchObject({ memoryMb: expect.arrayContaining([1]), memoryLimitMb: 64 });
  expect((await ask(cell, [guids[1] ?? ''])).kept.map(({ name }) => name)).toEqual(['web/1']);
});

test('sends no metrics to an older server, and keeps the link open', async () => {
  const { cell } = await world(false);
  await cell.clock.advance(10 * usageEveryMs);
  expect(cell.servers.figures).toEqual([]);
  expect(cell.servers.ends).toEqual([]);
});

test('sends container and host metrics every 15 s to a server that supports them', async () => {
  const { cell, guids } = await world(true);
  await cell.clock.advance(2 * usageEveryMs);
  cell.servers.figures.length = 0;
  await cell.clock.advance(4 * usageEveryMs);
  expect(cell.servers.figures).toHaveLength(4);
  expect(cell.servers.figures.at(-1)).toEqual({
    type: 'figures',
    isAll: true,
    host: { cpuPercent: 25, memoryPercent: 50, diskPercent: 10 },
    of: guids,
    cpu: [500, 500],
    memoryMb: [10, 10],
    memoryPercent: [16, 16],
  });
});

test('sends the latest metrics as soon as a server connects', async () => {
  const { cell, guids } = await world(true);
  await cell.clock.advance(2 * usageEveryMs);
  cell.servers.figures.length = 0;
  cell.servers.mode('down');
  cell.servers.mode('up');
  await cell.clock.advance(1_200);
  expect(cell.servers.figures).toEqual([expect.objectContaining({ isAll: true, of: guids })]);
});

test('measures watched containers every 2 s, only for the requested duration', async () => {
  const { cell, guids } = await world(true);
  await cell.clock.advance(2 * usageEveryMs);
  const close = () => cell.servers.figures.filter(({ isAll }) => !isAll);
  cell.servers.figures.length = 0;
  cell.servers.say({ type: 'measure', of: [guids[1] ?? ''], host: false, forMs: 10_000 });
  await cell.clock.advance(60_000);
  expect(close().length).toBeGreaterThanOrEqual(4);
  expect(close().length).toBeLessThanOrEqual(10_000 / statsIntervalMs + 1);
  for (const message of close()) expect(message).toMatchObject({ of: [guids[1]], cpu: [500] });
  expect(close().every(({ host }) => host === undefined)).toBe(true);
  cell.servers.figures.length = 0;
  cell.servers.say({ type: 'measure', of: [], host: true, forMs: 5_000 });
  await cell.clock.advance(5_000);
  expect(close()[0]).toMatchObject({ of: [], host: { cpuPercent: 25 } });
});

test('a sidecar is measured under its own name, apart from its instance', async () => {
  const cell = await cellWorld();
  onTestFinished(() => cell.stopAgent());
  cell.servers.desire({ guid: 'web', image: 'app', sidecars: [{ name: 'proxy', image: 'proxy' }] });
  cell.servers.claim('web');
  await cell.until(() => cell.servers.actual('web').state === 'RUNNING');
  await cell.clock.advance(4 * usageEveryMs);
  const { kept } = await ask(cell);
  expect(Object.fromEntries(kept.map(({ name, cpuPercent }) => [name, cpuPercent.at(-1)]))).toEqual({
    'web/0': 50,
    'web/0:proxy': 50,
  });
});
