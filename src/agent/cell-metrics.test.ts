/** Tests the metrics of a cell with a fake engine. */

import { expect, onTestFinished, test } from 'vitest';
import { cellWorld } from '../../test/kit/cells/cell-world.ts';
import { fakeMeter } from '../../test/kit/cells/fake-meter.ts';
import { fakeRuntime } from '../../test/kit/cells/fake-runtime.ts';
import { fakeEmulator } from '../../test/kit/console/fake-emulator.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { metricRegistry } from '../base/core/metric-registry.ts';
import { seededRng } from '../base/core/rng.ts';
import { silentLog } from '../base/log.ts';
import { cellIdSchema } from '../model/ids.ts';
import { startCell } from './cell.ts';
import { meteredRuntime, readCell } from './cell-metrics.ts';

const textOf = async (metrics: ReturnType<typeof metricRegistry>): Promise<string[]> => {
  const text = await metrics.text((name, error) => {
    throw new Error(name, { cause: error });
  });
  return text.split('\n');
};

test('reports engine and server availability on a cell without instances', async () => {
  const clock = virtualClock();
  const metrics = metricRegistry(new Set(['cell']));
  const engine = fakeRuntime({ clock });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const cell = startCell({
    config: {
      cellId: cellIdSchema.parse('c-1'),
      zone: 'z',
      address: '127.0.0.1',
      servers: ['127.0.0.1:1', '127.0.0.2:1'],
      version: '0',
      allowPrivileged: false,
    },
    runtime: meteredRuntime({ runtime: engine, metrics, clock }),
    host: { facts: async () => ({ memoryMb: 1_000, diskMb: 1_000, os: 'linux', arch: 'x64' }) },
    dial: () => Promise.reject(new SkepError('Unavailable', 'nobody listens')),
    prober: engine.prober,
    meter: fakeMeter(clock),
    createEmulator: fakeEmulator,
    clock,
    rng: seededRng(1),
    log: silentLog,
    metrics,
    signal: stop.signal,
  });
  readCell(metrics, cell);
  await clock.advance(1_000);
  expect(await textOf(metrics)).toEqual(
    expect.arrayContaining([
      'skep_cell_engine_up 1',
      'skep_cell_registered 0',
      'skep_cell_sessions{state="live"} 0',
      'skep_cell_sessions{state="lost"} 2',
      'skep_cell_instances{state="running"} 0',
      'skep_cell_engine_call_duration_seconds_count{call="info"} 1',
      'skep_cell_crashes_total 0',
    ]),
  );
  engine.fault('down');
  await clock.advance(20_000);
  const told = await textOf(metrics);
  expect(told).toContain('skep_cell_engine_up 0');
  expect(told).toContainEqual(expect.stringMatching(/^skep_cell_engine_failures_total\{call="info"\} [1-9]/));
});

test('meteredRuntime passes through results, errors and untimed methods', async () => {
  const clock = virtualClock();
  const metrics = metricRegistry(new Set(['cell']));
  const { signal } = new AbortController();
  const runtime = meteredRuntime({ runtime: fakeRuntime({ clock }), metrics, clock });
  expect(await runtime.list({ clusterId: 'x', cellId: 'y', signal })).toEqual([]);
  await expect(runtime.start('none', { signal })).rejects.toThrow('no such container: none');
  await expect(runtime.readFile('none', '/x', { maxBytes: 1, signal })).rejects.toThrow('no such container');
  const told = await textOf(metrics);
  expect(told).toContain('skep_cell_engine_failures_total{call="start"} 1');
  expect(told.join()).not.toContain('readFile');
});

test('[diego 146, 342] subtracts an instance from the capacity until it is gone, and counts kills', async () => {
  const metrics = metricRegistry(new Set(['cell']));
  const config = { capacity: { memoryMb: 16, diskMb: 5, containers: 7 } };
  const world = await cellWorld({ metrics, config, images: { app: { ignoresSigterm: true } } });
  readCell(metrics, world.cell);
  const series = async (name: string) =>
    (await textOf(metrics))
      .filter((line) => line.startsWith(`${name}{`))
      .map((line) => Number(line.split(' ')[1]));
  const whole = [16 * 2 ** 20, 5 * 2 ** 20, 7];
  world.servers.desire({ guid: 'web', image: 'app', memoryMb: 10, diskMb: 2 });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  expect(await series('skep_cell_capacity')).toEqual(whole);
  expect(await series('skep_cell_capacity_remaining')).toEqual([6 * 2 ** 20, 3 * 2 ** 20, 6]);
  expect(await textOf(metrics)).toContain('skep_cell_kills_total 0');
  world.servers.retire('web');
  await world.until(() => world.cell.status().instances === 0);
  expect(await series('skep_cell_capacity_remaining')).toEqual(whole);
  expect(await textOf(metrics)).toContain('skep_cell_kills_total 1');
  await world.stopAgent();
});

test.each(['http', 'tcp'] as const)(
  '[diego 164] failed %s checks are counted once the instance was healthy',
  async (kind) => {
    const metrics = metricRegistry(new Set(['cell']));
    const answers = (_port: number, since: number) => (since > 3_000 && since < 20_000 ? 200 : undefined);
    const world = await cellWorld({ metrics, images: { app: { answers } } });
    const counted = async () =>
      (await textOf(metrics)).filter((line) => line.startsWith('skep_cell_failed_checks'));
    world.servers.desire({ guid: 'web', image: 'app', checks: [{ kind, port: 80 }] });
    world.servers.claim('web');
    await world.until(() => world.servers.actual('web').state === 'RUNNING');
    expect(await counted()).toEqual([]);
    await world.until(() => world.servers.actual('web').crashCount === 1);
    expect(await counted()).toEqual([`skep_cell_failed_checks_total{kind="${kind}"} 3`]);
    await world.stopAgent();
  },
);
