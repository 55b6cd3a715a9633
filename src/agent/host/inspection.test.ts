/** Measures this machine's real disk and processes, with a fake container engine. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { hostMetrics } from '../core/metrics-message.ts';
import { DiskScanner } from './disk-scanner.ts';
import { procMeter } from './proc-meter.ts';
import { busiestCount, processSampler, withCommand } from './process-sampler.ts';
import { volumeDirectories } from './volume-directories.ts';

const { signal } = new AbortController();
const containers = async () => new Map<string, { name: string }>();

test('scans only on request, shares the scan between requests, and works while the engine is down', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'skep-scan-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  mkdirSync(join(dataDir, 'logs'));
  writeFileSync(join(dataDir, 'logs/0'), randomBytes(2 ** 20));

  const fail = () => Promise.reject(new Error('the engine is down'));
  const engine = { containers, directories: fail, consumers: vi.fn(fail) };
  const clock = virtualClock();
  const scanner = new DiskScanner({
    dataDir,
    volumes: volumeDirectories({ dataDir, clock }),
    engine,
    clock,
    signal,
  });
  await clock.advance(3_600_000);
  expect(engine.consumers).not.toHaveBeenCalled();

  const [{ fileSystems, warnings }] = await Promise.all([scanner.read(1_000), scanner.read(1_000)]);
  const logs = fileSystems
    .flatMap(({ consumers }) => consumers)
    .find(({ name }) => name === 'stored container logs');
  expect(logs?.bytes).toBeGreaterThanOrEqual(2 ** 20);
  expect(warnings).toContain('containers and images were not measured: the engine is down');
  expect(engine.consumers).toHaveBeenCalledOnce();
}, 120_000);

test('lists a bounded number of processes, with command lines only on request', async () => {
  // Time passes only between the two readings, so a busy machine cannot cause a timeout.
  const clock = virtualClock();
  vi.spyOn(clock, 'sleep').mockImplementation((ms) => clock.advance(ms));
  const list = processSampler({ containers }, clock, signal);
  const [full, limited] = await Promise.all([list((_, text) => text), list()]);

  expect(full.length).toBeLessThanOrEqual(2 * busiestCount);
  expect(full.some(({ command, memoryBytes }) => command !== undefined && memoryBytes > 0)).toBe(true);
  expect(limited).toEqual(full.map((row) => ({ ...row, command: undefined })));
}, 120_000);

test("masks a container's secrets in its command line, even one that would be truncated", () => {
  const secret = 'hunter2 '.repeat(50);
  const row = { pid: 1, name: 'redis', cpuPercent: 0, memoryBytes: 0 };
  const sampled = { row, owner: 'i1', line: `redis\0--requirepass\0${secret}\0` };
  expect(withCommand(sampled, (owner, text) => text.replace(secret, `[${owner}]`)).command).toBe(
    'redis --requirepass [i1]',
  );
});

test('reports the mount point of the fullest disk, and whether it stores the images', async () => {
  const meter = procMeter({ clock: virtualClock(), dataPaths: ['/'] });
  const fullest = async (enginePath: string) =>
    hostMetrics(undefined, await meter.host(enginePath)).fullestDisk;

  // /proc stands in for a separate, empty disk.
  expect(await fullest('/proc')).toEqual({ mountPoint: '/', hasImages: false });
  expect(await fullest('/')).toEqual({ mountPoint: '/', hasImages: true });
});
