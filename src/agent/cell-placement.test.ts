/** Tests what a cell advertises for placement, and how it applies a workload's placement settings. */
import { expect, test, vi } from 'vitest';
import { cellWorld } from '../../test/kit/cells/cell-world.ts';

test('[diego 297] the presence lists labels, tags, and the runtimes and volume drivers of the engine', async () => {
  const world = await cellWorld({
    config: { labels: { rack: 'r3' }, requiredTags: ['dmz'], optionalTags: ['gpu'] },
  });
  await world.until(() => world.servers.presence !== undefined);
  expect(world.servers.presence).toMatchObject({
    labels: { rack: 'r3' },
    requiredTags: ['dmz'],
    optionalTags: ['gpu'],
    runtimes: ['runc'],
    volumeDrivers: ['local'],
  });
  expect(world.servers.presence?.engine).toEqual({ ok: true, name: 'fake 1.0' });
  await world.stopAgent();
});

test('the presence reports the per-container memory overhead unless it is zero', async () => {
  const plain = await cellWorld();
  await plain.until(() => plain.servers.presence !== undefined);
  expect(plain.servers.presence).not.toHaveProperty('overheadMemoryMb');
  await plain.stopAgent();
  const world = await cellWorld({ config: { overheadMemoryMb: 12 } });
  await world.until(() => world.servers.presence !== undefined);
  expect(world.servers.presence?.overheadMemoryMb).toBe(12);
  await world.stopAgent();
});

test("subtracts Swarm containers' memory from the capacity until the host leaves the Swarm", async () => {
  const { servers, runtime, until, stopAgent } = await cellWorld();
  await until(() => servers.presence !== undefined);
  const whole = servers.presence?.capacity.memoryMb ?? 0;
  const info = runtime.info.bind(runtime);
  const spy = vi.spyOn(runtime, 'info');
  spy.mockImplementation(async (how) => ({ ...(await info(how)), swarm: { memoryMb: 128 } }));
  await until(() => servers.presence?.swarm?.memoryMb === 128);
  expect(servers.presence?.capacity.memoryMb).toBe(whole - 128);
  spy.mockRestore();
  await until(() => servers.presence?.swarm === undefined);
  expect(servers.presence?.capacity.memoryMb).toBe(whole);
  await stopAgent();
});

test('assigns fixed host ports, allocates the others and passes on the OCI runtime', async () => {
  const world = await cellWorld();
  world.servers.desire({
    guid: 'edge',
    image: 'app',
    ports: [8_080, 9_090],
    fixedPorts: [{ containerPort: 8_080, hostPort: 80 }],
    placement: { runtime: 'runsc' },
  });
  world.servers.claim('edge');
  await world.until(() => world.servers.actual('edge').state === 'RUNNING');
  const [container] = world.runtime.running();
  expect(container?.spec.runtime).toBe('runsc');
  const ports = world.servers.actual('edge').netInfo?.ports ?? [];
  expect(ports.map(({ containerPort }) => containerPort).toSorted((a, b) => a - b)).toEqual([8_080, 9_090]);
  expect(ports.find(({ containerPort }) => containerPort === 8_080)?.hostPort).toBe(80);
  expect(ports.find(({ containerPort }) => containerPort === 9_090)?.hostPort).toBeGreaterThanOrEqual(20_000);
  await world.stopAgent();
});
