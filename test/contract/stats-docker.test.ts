/** Tests container resource usage as read from this machine's kernel. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ContainerReading } from '../../src/agent/core/stats-rates.ts';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { procMeter } from '../../src/agent/host/proc-meter.ts';
import type { Container, Runtime } from '../../src/agent/runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { type Containers, dockerContainers } from '../kit/cells/docker.ts';
import { eventually } from '../kit/wait.ts';

const { signal } = new AbortController();
const runtime: Runtime = dockerRuntime({ clock: systemClock, log: silentLog });
const meter = procMeter({ clock: systemClock });
let containers: Containers;

beforeAll(async () => {
  containers = await dockerContainers(runtime);
});
afterAll(() => containers.removeAll());

async function run(...args: string[]): Promise<Container> {
  const id = await containers.run(args, { memoryMb: 128 });
  return (await runtime.inspect(id, { signal })) as Container;
}

async function read({ id, pid }: Container): Promise<ContainerReading> {
  const reading = (await meter.containers([{ id, pid }])).get(id);
  if (reading === undefined) throw new Error('it is not there');
  return reading;
}

const countsDisk = ({ problem }: ContainerReading): boolean => {
  expect(problem).toMatch(/^$|^container I\/O usage unavailable/);
  return problem === '';
};

test('reports usage for a busy container and almost none for an idle one', async () => {
  const idle = await run('sleep', '3600');
  const script = [
    // Holds 40 MB in a shell variable, writes a file with direct I/O and sends packets to the bridge.
    'big=$(head -c 40000000 /dev/zero | tr "\\0" x)',
    'dd if=/dev/zero of=/tmp/file bs=1M count=8 oflag=direct 2>/dev/null',
    'while :; do echo hi | nc -w 1 172.17.0.1 9; i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done; done 2>/dev/null',
  ].join('\n');
  const busy = await run('sh', '-c', script);
  const first = await read(busy);
  await eventually(async () => {
    const reading = await read(busy);
    expect(reading.cpuMs).toBeGreaterThan(first.cpuMs + 20);
    expect(reading.memoryBytes).toBeGreaterThan(40_000_000);
    expect(reading.pids).toBeGreaterThan(0);
    expect(reading.txBytes).toBeGreaterThan(0);
    // Kernels from 6.10 do not count disk I/O with cgroup v1, which the reading reports.
    if (countsDisk(reading)) expect(reading.writtenBytes).toBeGreaterThanOrEqual(8 * 2 ** 20);
  });
  const reading = await read(busy);
  expect(reading).toMatchObject({ memoryLimitBytes: 128 * 2 ** 20 });
  const quiet = await read(idle);
  expect(quiet.memoryBytes).toBeLessThan(20_000_000);
  expect(quiet.pids).toBe(1);
  expect((await read(idle)).cpuMs - quiet.cpuMs).toBeLessThan(5);
});

test('picks up the new memory usage of a container that was idle', async () => {
  const sleeper = await run(
    'sh',
    '-c',
    // The shell would replace itself with its last command, and free the memory.
    'sleep 3; big=$(head -c 40000000 /dev/zero | tr "\\0" x); sleep 3600; exit',
  );
  const memoryBytes = async (): Promise<number> =>
    (await meter.usage([sleeper])).get(sleeper.id)?.memoryBytes ?? 0;
  expect(await memoryBytes()).toBeLessThan(20_000_000);
  await eventually(async () => expect(await memoryBytes()).toBeGreaterThan(40_000_000));
});

test('omits an exited container', async () => {
  const brief = await run('sleep', '3600');
  await read(brief);
  await runtime.stop(brief.id, { graceMs: 0, signal });
  await eventually(async () => {
    expect((await meter.containers([{ id: brief.id, pid: brief.pid }])).size).toBe(0);
  });
});

test("reads the host's CPU, memory and disk metrics", async () => {
  const reading = await meter.host();
  expect(reading.problem).toBe('');
  for (const value of [reading.cpu.total, reading.cpu.cores, reading.memoryBytes, reading.diskBytes]) {
    expect(value).toBeGreaterThan(0);
  }
  expect(reading.memoryUsedBytes).toBeLessThan(reading.memoryBytes);
  expect(reading.diskUsedBytes).toBeLessThanOrEqual(reading.diskBytes);
});
