/** Tests Diego's health check rules and messages on a virtual clock. */
import { expect, test } from 'vitest';
import { type CellWorld, cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { Container } from '../core/container.ts';
import { startHealth } from '../core/health.ts';
import { healthChecks, monitorHealth } from './health-monitor.ts';

const http = { kind: 'http', port: 8080, path: '/ping' } as const;
const tcp = { kind: 'tcp', port: 8080 } as const;
const state = (world: CellWorld): string => world.servers.actual('web').state;

test('[diego 148] an instance is CLAIMED until its check passes, then RUNNING', async () => {
  const app = { answers: (_: number, ms: number) => (ms < 5_000 ? undefined : 200) };
  const world = await cellWorld({ images: { app } });
  world.servers.desire({ guid: 'web', image: 'app', checks: [http] });
  world.servers.claim('web');
  await world.clock.advance(4_900);
  expect(state(world)).toBe('CLAIMED');
  await world.clock.advance(2_500);
  expect(state(world)).toBe('RUNNING');
  await world.stopAgent();
});

test("[diego 149] reports a start timeout as a crash, with the checks' output", async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app', checks: [tcp, http], startTimeoutMs: 3_000 });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  const { crashReason } = world.servers.actual('web');
  expect(crashReason).toContain('Instance never healthy after 3s: ');
  expect(crashReason).toContain(
    'failed to make TCP connection to 172.17.0.1:8080: dial tcp 172.17.0.1:8080: connect: connection refused',
  );
  expect(crashReason).toContain("failed to make HTTP request to '/ping' on port 8080: connection refused");
  expect(world.runtime.running()).toHaveLength(0);
  await world.stopAgent();
});

test('explains a failed port check under a rootless engine, and suggests a fix', async () => {
  const world = await cellWorld();
  const info = await world.runtime.info({ signal: new AbortController().signal });
  world.runtime.info = async () => ({ ...info, name: 'podman 5.4.2', isRootless: true });
  await world.restartAgent();
  world.servers.desire({ guid: 'web', image: 'app', checks: [http], startTimeoutMs: 3_000 });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web').crashReason).toMatch(/podman 5.4.2 is rootless.* Use a command/);
  await world.stopAgent();
});

test("a start timeout reports the container's process and listening ports", async () => {
  const seen: string[] = [];
  const witness = {
    see({ id, pid }: { readonly id: string; readonly pid: number }) {
      seen.push(`${id} ${pid}`);
      return { name: 'app', state: 'S', listens: ['3000'] };
    },
  };
  const world = await cellWorld({ witness });
  world.servers.desire({ guid: 'web', image: 'app', checks: [tcp], startTimeoutMs: 3_000 });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web').crashReason).toMatch(
    /^Instance never healthy after 3s: .*connection refused; at 172\.17\.0\.1 process 1001 \(app\) waits, listening on 3000$/,
  );
  expect(seen).toEqual(['c1 1001']);
  await world.stopAgent();
});

test('a starting instance becomes healthy after its address changes', async () => {
  const app = { answers: (_: number, ms: number) => (ms < 20_000 ? undefined : 200) };
  const world = await cellWorld({ images: { app } });
  world.servers.desire({ guid: 'web', image: 'app', checks: [tcp] });
  world.servers.claim('web');
  await world.clock.advance(10_000);
  moveAll(world, '172.17.9.9');
  await world.clock.advance(30_000);
  expect(world.servers.actual('web')).toMatchObject({ state: 'RUNNING', crashCount: 0 });
  await world.stopAgent();
});

test("reports a healthy instance's new address without crashing it", async () => {
  const world = await cellWorld({ images: { app: { answers: () => 200 } } });
  world.servers.desire({ guid: 'web', image: 'app', checks: [http] });
  world.servers.claim('web');
  await world.until(() => state(world) === 'RUNNING');
  moveAll(world, '172.17.9.9');
  await world.clock.advance(120_000);
  expect(world.servers.actual('web')).toMatchObject({ state: 'RUNNING', crashCount: 0 });
  expect(world.servers.actual('web').netInfo?.instanceAddress).toBe('172.17.9.9');
  await world.stopAgent();
});

test.each([-7_200_000, 7_200_000])('a clock jump of %i ms neither stops nor fails checks', async (ms) => {
  let isWell = true;
  const world = await cellWorld({ images: { app: { answers: () => (isWell ? 200 : 500) } } });
  world.servers.desire({ guid: 'web', image: 'app', checks: [http] });
  world.servers.claim('web');
  await world.until(() => state(world) === 'RUNNING');
  world.clock.set(ms);
  await world.clock.advance(90_000);
  expect(world.servers.actual('web')).toMatchObject({ state: 'RUNNING', crashCount: 0 });
  isWell = false;
  await world.until(() => world.servers.actual('web').crashCount === 1);
  await world.stopAgent();
});

test.each([
  ['of 500 ms', 500, 'healthy'],
  ['of 0 ms', 0, 'failed'],
] as const)('ignores a check timeout only if the agent stalled (stall %s)', async (_, lateMs, phase) => {
  const clock = virtualClock();
  let stalledMs = 0;
  const checks = healthChecks({
    clock: { ...clock, monotonic: () => clock.monotonic() + stalledMs },
    runtime: { inspect: async () => undefined } as never,
    engine: { check: async () => true, status: { ok: true, name: 'fake' } },
    prober: {
      probe() {
        stalledMs += lateMs;
        return new Promise<never>(() => undefined);
      },
    },
  });
  const check = { ...http, timeoutMs: 1_000, intervalMs: 1_000 };
  const plan = { checks: [check], readinessChecks: [], startTimeoutMs: 0 };
  const at = clock.monotonic();
  let health = startHealth(plan, { startedAt: at, adopted: { routable: true } }, at);
  const container = { id: 'c', ipAddress: '192.0.2.1' } as Container;
  const monitor = monitorHealth(checks, container, health, (next) => (health = next));
  await clock.advance(30_000);
  expect(health.phase).toBe(phase);
  monitor.stop();
});

test.each([
  ['the agent is out of file descriptors', 'EMFILE', 'healthy'],
  ['the workload does not respond', 'ECONNREFUSED', 'failed'],
] as const)('when %s (%s), a healthy instance is %s', async (_, code, phase) => {
  const clock = virtualClock();
  const checks = healthChecks({
    clock,
    runtime: { inspect: async () => undefined } as never,
    engine: { check: async () => true, status: { ok: true, name: 'fake' } },
    prober: { probe: () => Promise.reject(Object.assign(new Error(code), { code })) },
  });
  const plan = {
    checks: [{ ...http, timeoutMs: 1_000, intervalMs: 1_000 }],
    readinessChecks: [],
    startTimeoutMs: 0,
  };
  const at = clock.monotonic();
  let health = startHealth(plan, { startedAt: at, adopted: { routable: true } }, at);
  const container = { id: 'c', ipAddress: '192.0.2.1' } as Container;
  const monitor = monitorHealth(checks, container, health, (next) => (health = next));
  await clock.advance(30_000);
  expect(health.phase).toBe(phase);
  monitor.stop();
});

/** Simulates containers being moved to another network manually. */
function moveAll(world: CellWorld, address: string): void {
  for (const container of world.runtime.running()) container.ipAddress = address;
}

test('[diego 134] a start timeout of 0 waits forever', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app', checks: [tcp], startTimeoutMs: 0 });
  world.servers.claim('web');
  await world.clock.advance(3_600_000);
  expect(world.servers.actual('web')).toMatchObject({ state: 'CLAIMED', crashCount: 0 });
  await world.stopAgent();
});

test('[diego 150] a healthy instance whose check fails three times in a row crashes', async () => {
  const app = { answers: (_: number, ms: number) => (ms < 40_000 ? 200 : undefined) };
  const world = await cellWorld({ images: { app } });
  world.servers.desire({ guid: 'web', image: 'app', checks: [http] });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web').crashReason).toBe(
    "Instance became unhealthy: Liveness check unsuccessful: failed to make HTTP request to '/ping' on port 8080: connection refused (3 times in a row)",
  );
  expect(world.runtime.running()).toHaveLength(0);
  await world.stopAgent();
});

test('an HTTP check accepts only status 200 by default', async () => {
  const world = await cellWorld({ images: { app: { answers: () => 204 } } });
  world.servers.desire({ guid: 'web', image: 'app', checks: [http], startTimeoutMs: 5_000 });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web').crashReason).toContain('received status code 204');
  await world.stopAgent();
});

test('[diego 131] an exit is an immediate crash, regardless of the checks', async () => {
  const app = { answers: () => 200, exits: { afterMs: 10_000, code: 1 } };
  const world = await cellWorld({ images: { app } });
  world.servers.desire({ guid: 'web', image: 'app', checks: [http] });
  world.servers.claim('web');
  await world.clock.advance(10_500);
  expect(world.servers.actual('web')).toMatchObject({ crashCount: 1, crashReason: 'Exited with status 1' });
  await world.stopAgent();
});

test('[diego 157] readiness affects only routing', async () => {
  const app = { answers: (port: number, ms: number) => (port === 8080 || ms > 10_000 ? 200 : 503) };
  const world = await cellWorld({ images: { app } });
  const ready = { kind: 'http', port: 9000, path: '/ready', intervalMs: 1_000 } as const;
  world.servers.desire({ guid: 'web', image: 'app', checks: [tcp], readinessChecks: [ready] });
  world.servers.claim('web');
  await world.clock.advance(5_000);
  expect(world.servers.actual('web')).toMatchObject({
    state: 'RUNNING',
    routable: false,
    checkOutput: "failed to make HTTP request to '/ready' on port 9000: received status code 503",
  });
  await world.until(() => world.servers.actual('web').routable);
  expect(world.servers.actual('web')).toMatchObject({ state: 'RUNNING', crashCount: 0 });
  expect(world.servers.actual('web').checkOutput).toBeUndefined();
  await world.stopAgent();
});

test('[diego 158] a later readiness failure removes the routes without crashing the instance', async () => {
  const app = { answers: (_: number, ms: number) => (ms < 60_000 ? 200 : undefined) };
  const world = await cellWorld({ images: { app } });
  world.servers.desire({ guid: 'web', image: 'app', readinessChecks: [http] });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').routable);
  await world.clock.advance(120_000);
  expect(world.servers.actual('web')).toMatchObject({ state: 'RUNNING', routable: false, crashCount: 0 });
  await world.stopAgent();
});

test('[diego 147] a command check runs inside the container', async () => {
  const execs = (_: readonly string[], ms: number) =>
    ms < 60_000 ? { code: 0 } : { code: 2, output: 'disk is full\n' };
  const world = await cellWorld({ images: { app: { execs } } });
  const check = { kind: 'command' as const, args: ['/bin/check'] };
  world.servers.desire({ guid: 'web', image: 'app', checks: [check] });
  world.servers.claim('web');
  await world.until(() => state(world) === 'RUNNING');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web').crashReason).toBe(
    "Instance became unhealthy: Liveness check unsuccessful: command '/bin/check' exited with status 2: disk is full (3 times in a row)",
  );
  await world.stopAgent();
});

test.each(['down', 'hung'] as const)(
  'a command check is inconclusive while the engine is %s',
  async (fault) => {
    const world = await cellWorld({ images: { app: { execs: () => ({ code: 0 }) } } });
    const check = { kind: 'command' as const, args: ['true'], intervalMs: 1_000 };
    world.servers.desire({ guid: 'web', image: 'app', checks: [check] });
    world.servers.claim('web');
    await world.until(() => state(world) === 'RUNNING');
    world.runtime.fault(fault);
    await world.clock.advance(300_000);
    world.runtime.fault('none');
    await world.clock.advance(60_000);
    expect(world.servers.actual('web')).toMatchObject({ state: 'RUNNING', crashCount: 0 });
    await world.stopAgent();
  },
);

test('a command check does not fail while the engine has locked the container for a copy', async () => {
  let isCopying = false;
  const world = await cellWorld({ images: { app: { execs: () => ({ code: isCopying ? 1 : 0 }) } } });
  Object.assign(world.runtime, { isCopying: () => isCopying });
  world.servers.desire({
    guid: 'web',
    image: 'app',
    checks: [{ kind: 'command', args: ['true'], intervalMs: 1_000 }],
  });
  world.servers.claim('web');
  await world.until(() => state(world) === 'RUNNING');
  isCopying = true;
  await world.clock.advance(120_000);
  isCopying = false;
  expect(world.servers.actual('web')).toMatchObject({ state: 'RUNNING', crashCount: 0 });
  await world.stopAgent();
});

test('an adopted RUNNING instance does not repeat its startup checks', async () => {
  const app = { answers: (_: number, ms: number) => (ms < 10_000 || ms > 100_000 ? 200 : undefined) };
  const world = await cellWorld({ images: { app } });
  const check = { ...http, intervalMs: 200_000 };
  world.servers.desire({ guid: 'web', image: 'app', checks: [check], startTimeoutMs: 5_000 });
  world.servers.claim('web');
  await world.until(() => state(world) === 'RUNNING');
  await world.clock.advance(20_000);
  await world.restartAgent();
  await world.clock.advance(300_000);
  expect(world.servers.actual('web')).toMatchObject({ state: 'RUNNING', crashCount: 0, routable: true });
  await world.stopAgent();
});

test('[diego 163] logs each health transition once', async () => {
  const app = { answers: (_: number, ms: number) => (ms < 9_000 || ms > 50_000 ? undefined : 200) };
  const world = await cellWorld({ images: { app } });
  world.servers.desire({ guid: 'web', image: 'app', checks: [http], readinessChecks: [tcp] });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  const told = world.log
    .map((line) => line.split(' ')[0])
    .filter((event) => /check|healthy|ready/.test(event ?? ''));
  expect(told).toEqual([
    'instance.check_failed',
    'instance.healthy',
    'instance.ready',
    'instance.check_failed',
    'instance.not_ready',
  ]);
  await world.stopAgent();
});
