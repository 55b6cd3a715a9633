/** Tests how a cell runs LRP instances, using a virtual clock and an in-memory engine and servers. */
import { expect, test } from 'vitest';
import { cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { SkepError } from '../../base/core/errors.ts';

const only = <T>(items: readonly T[]): T => {
  expect(items).toHaveLength(1);
  return items[0] as T;
};

test('[diego 125] without a check an instance is RUNNING as soon as its process starts', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'nginx', ports: [8080] });
  const instanceGuid = world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  const actual = world.servers.actual('web');
  expect(actual).toMatchObject({ instanceGuid, routable: true, crashCount: 0 });
  expect(actual.netInfo).toMatchObject({ address: '192.0.2.7', instanceAddress: '172.17.0.1' });
  expect(actual.netInfo?.ports).toEqual([{ containerPort: 8080, hostPort: expect.any(Number) }]);
  await world.stopAgent();
  expect(world.runtime.running()).toHaveLength(1);
});

test('[diego 183] passes an instance its address and ports in environment variables', async () => {
  const world = await cellWorld();
  world.servers.desire({
    guid: 'web',
    image: 'nginx',
    ports: [8080, 9090],
    env: [{ name: 'A', value: '1' }],
  });
  const instanceGuid = world.servers.claim('web', 2);
  await world.until(() => world.servers.actual('web', 2).state === 'RUNNING');
  const { spec } = only(world.runtime.running());
  const env = Object.fromEntries(spec.env.map(({ name, value }) => [name, value]));
  const [first, second] = spec.ports;
  expect(env).toMatchObject({
    A: '1',
    INSTANCE_INDEX: '2',
    CF_INSTANCE_GUID: instanceGuid,
    CF_INSTANCE_ADDR: `192.0.2.7:${first?.hostPort}`,
    CF_INSTANCE_PORTS: JSON.stringify([
      { external: first?.hostPort, internal: 8080 },
      { external: second?.hostPort, internal: 9090 },
    ]),
  });
  expect(spec.hostAddress).toBe('192.0.2.7');
  await world.stopAgent();
});

test('[diego 120] reports an exit as a crash immediately, with its status and last output', async () => {
  const images = {
    app: { exits: { afterMs: 5_000, code: 17 }, writes: ['listening', 'fatal: no database'] },
  };
  const world = await cellWorld({ images });
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web')).toMatchObject({
    state: 'UNCLAIMED',
    crashReason: 'Exited with status 17; last output: listening | fatal: no database',
    crashCause: { code: 'exited', status: 17, said: 'listening\nfatal: no database' },
  });
  await world.stopAgent();
});

test('waits for the last output from a slow engine, but still reports the crash if it never arrives', async () => {
  const world = await cellWorld({
    images: { app: { exits: { afterMs: 5_000, code: 17 }, writes: ['why'] } },
  });
  const { runtime, clock } = world;
  const logs = runtime.logs.bind(runtime);
  const reasonWhenLate = async (lateMs: number, guid: string): Promise<string | undefined> => {
    runtime.logs = async function* (id, options) {
      await clock.sleep(lateMs, options.signal);
      yield* logs(id, options);
    };
    world.servers.desire({ guid, image: 'app' });
    world.servers.claim(guid);
    await world.until(() => world.servers.actual(guid).crashCount === 1);
    return world.servers.actual(guid).crashReason;
  };
  expect(await reasonWhenLate(2_500, 'slow')).toBe('Exited with status 17; last output: why');
  const startedAt = clock.now();
  expect(await reasonWhenLate(3_600_000, 'never')).toBe('Exited with status 17');
  expect(clock.now() - startedAt).toBeLessThan(15_000);
  await world.stopAgent();
});

test('[diego 126] exit 0 without a check is a crash', async () => {
  const world = await cellWorld({ images: { app: { exits: { afterMs: 1_000, code: 0 } } } });
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web').crashReason).toBe('Exited with status 0');
  await world.stopAgent();
});

test('[diego 193] reports an out-of-memory kill', async () => {
  const world = await cellWorld({ images: { app: { exits: { afterMs: 1_000, code: 137, oom: true } } } });
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web')).toMatchObject({
    crashReason: 'Exited with status 137 (out of memory)',
    crashCause: { code: 'out-of-memory', status: 137, signal: 'SIGKILL' },
  });
  await world.stopAgent();
});

test('[diego 137] a container that vanishes is a crash', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  world.runtime.vanish(only(world.runtime.running()).id);
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web')).toMatchObject({
    crashReason: 'container vanished',
    crashCause: { code: 'vanished' },
  });
  await world.stopAgent();
});

test('the sweep detects an exit that produced no event', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  await world.clock.advance(5_000);
  const { id } = only(world.runtime.running());
  const container = world.runtime.containers.get(id);
  Object.assign(container ?? {}, { state: 'exited', exitCode: 3, finishedAt: world.clock.now() });
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web').crashReason).toBe('Exited with status 3');
  await world.stopAgent();
});

test('[diego 211] an image that cannot be pulled is a crash with the registry’s reason', async () => {
  const world = await cellWorld({ onlyKnownImages: true });
  world.servers.desire({ guid: 'web', image: 'nosuch' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  const said = 'pull access denied for nosuch: repository does not exist';
  expect(world.servers.actual('web')).toMatchObject({
    crashReason: `failed to create container: ${said}`,
    crashCause: { code: 'refused', said },
  });
  await world.stopAgent();
});

test('reports an unreachable registry as a crash, not an engine outage', async () => {
  const pullError = new SkepError('Unavailable', 'registry: no route to host');
  const world = await cellWorld({ images: { app: { pullError } } });
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount === 1);
  expect(world.servers.actual('web').crashReason).toContain('registry: no route to host');
  expect(world.cell.status().engine.ok).toBe(true);
  await world.stopAgent();
});

test('pulls an image once for all instances that use it', async () => {
  const world = await cellWorld({ images: { app: { pullMs: 3_000 } } });
  world.servers.desire({ guid: 'web', image: 'app', instances: 5 });
  for (let index = 0; index < 5; index++) world.servers.claim('web', index);
  await world.until(() => world.runtime.running().length === 5);
  expect(world.runtime.pulls).toEqual(['app']);
  await world.stopAgent();
});

test('[diego 220] a slow pull does not delay other instances', async () => {
  const world = await cellWorld({ images: { slow: { pullMs: 120_000 } } });
  world.servers.desire({ guid: 'slow', image: 'slow' });
  world.servers.desire({ guid: 'quick', image: 'quick' });
  world.servers.claim('slow');
  world.servers.claim('quick');
  await world.clock.advance(1_000);
  expect(world.servers.actual('quick').state).toBe('RUNNING');
  expect(world.servers.actual('slow').state).toBe('CLAIMED');
  await world.stopAgent();
});

test('[diego 97] never starts an instance that is retired during its image pull', async () => {
  const world = await cellWorld({ images: { slow: { pullMs: 60_000 } } });
  world.servers.desire({ guid: 'web', image: 'slow' });
  world.servers.claim('web');
  await world.clock.advance(1_000);
  world.servers.retire('web');
  await world.until(() => !world.servers.actuals.has('web/0'));
  await world.clock.advance(120_000);
  expect(world.runtime.containers.size).toBe(0);
  expect(world.cell.status().instances).toBe(0);
  await world.stopAgent();
});

test('tries another host port if the chosen one is in use', async () => {
  const world = await cellWorld({ config: { portRange: { from: 20_000, to: 20_003 } } });
  world.runtime.occupyPorts([20_000, 20_001, 20_002]);
  world.servers.desire({ guid: 'web', image: 'app', ports: [80] });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state !== 'CLAIMED');
  expect(world.servers.actual('web').state).toBe('RUNNING');
  expect(world.servers.actual('web').netInfo?.ports[0]?.hostPort).toBe(20_003);
  expect(world.runtime.containers.size).toBe(1);
  await world.stopAgent();
});

test('reports the conflict on every attempt when a host program holds a fixed port', async () => {
  // The next instance starts while the previous container is still being removed.
  const world = await cellWorld({ images: { app: { removeMs: 1_000 } } });
  world.runtime.occupyPorts([8_080]);
  const fixedPorts = [{ containerPort: 80, hostPort: 8_080 }];
  world.servers.desire({ guid: 'web', image: 'app', ports: [80], fixedPorts });
  for (const crashCount of [1, 2]) {
    world.servers.claim('web');
    await world.until(() => world.servers.actual('web').crashCount === crashCount);
    expect(world.servers.actual('web').crashReason).toContain('port 8080 is already allocated');
  }
  await world.stopAgent();
});

test('reports a paused container as not ready until it resumes', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  const { id } = only(world.runtime.running());
  world.runtime.setPaused(id, true);
  await world.until(() => !world.servers.actual('web').routable);
  expect(world.servers.actual('web')).toMatchObject({
    state: 'RUNNING',
    checkOutput: expect.stringContaining('its container is paused'),
  });
  world.runtime.setPaused(id, false);
  await world.until(() => world.servers.actual('web').routable);
  expect(world.servers.actual('web')).not.toHaveProperty('checkOutput');
  await world.stopAgent();
});

test('reports host port exhaustion as the crash reason', async () => {
  const world = await cellWorld({ config: { portRange: { from: 20_000, to: 20_001 } } });
  world.servers.desire({ guid: 'web', image: 'app', ports: [80, 81, 82] });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount > 0);
  expect(world.servers.actual('web').crashReason).toContain(
    'cannot find 3 free host ports between 20000 and 20001',
  );
  await world.stopAgent();
});

test('rejects a privileged container by default', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app', privileged: true });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').crashCount > 0);
  expect(world.servers.actual('web').crashReason).toContain('cell-a does not allow privileged containers');
  expect(world.runtime.containers.size).toBe(0);
  await world.stopAgent();
});

test('[diego 145] gives a retired instance SIGTERM and its grace period, then reports it stopped', async () => {
  const world = await cellWorld({ images: { stubborn: { ignoresSigterm: true } } });
  world.servers.desire({ guid: 'web', image: 'stubborn', stopGraceMs: 7_000 });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  world.servers.retire('web');
  await world.clock.advance(6_900);
  expect(world.servers.actuals.has('web/0')).toBe(true);
  await world.clock.advance(200);
  expect(world.servers.actuals.has('web/0')).toBe(false);
  expect(world.runtime.containers.size).toBe(0);
  expect(world.servers.count('crashed')).toBe(0);
  const told = world.servers.received.filter(({ method }) => method === 'stopped');
  expect(told.map(({ params }) => params)).toEqual([expect.objectContaining({ killedAfterMs: 7_000 })]);
  await world.stopAgent();
});

test('[diego 227] stops the container if the servers reject its start report', async () => {
  const world = await cellWorld({ images: { app: { startMs: 1_000 } } });
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.clock.advance(500);
  const actual = world.servers.actual('web');
  const other = { ...actual, instanceGuid: undefined, state: 'UNCLAIMED' as const, cellId: undefined };
  world.servers.actuals.set('web/0', other);
  await world.until(() => world.servers.count('started') > 0);
  await world.until(() => world.runtime.containers.size === 0);
  expect(world.servers.actual('web').state).toBe('UNCLAIMED');
  await world.stopAgent();
});

test('stops an unclaimed container only after a quorum-backed response', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  world.servers.mode('no-quorum');
  world.servers.forget('web');
  await world.clock.advance(300_000);
  expect(world.servers.count('confirm')).toBeGreaterThan(0);
  expect(world.servers.received.find(({ method }) => method === 'confirm')?.params).toMatchObject({
    instances: [{ guid: 'web', definition: 'epoch-1/1' }],
  });
  expect(world.runtime.running()).toHaveLength(1);
  world.servers.mode('up');
  await world.until(() => world.runtime.containers.size === 0);
  expect(world.servers.count('stopped')).toBe(0);
  await world.stopAgent();
});

test('keeps an unassigned container running if the servers confirm it', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app' });
  const instanceGuid = world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  world.servers.say({
    type: 'assignments',
    revision: 1_000,
    full: false,
    lrps: [],
    tasks: [],
    gone: [instanceGuid],
  });
  await world.clock.advance(60_000);
  expect(world.servers.count('confirm')).toBeGreaterThan(0);
  expect(world.runtime.running()).toHaveLength(1);
  await world.stopAgent();
});

test('reports unassigned containers to a restored store, even if there are none', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app' });
  const instanceGuid = world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  const told = () =>
    world.servers.received.flatMap(({ method, params }) => {
      const { epoch, instances } = params as { epoch?: number; instances: { instanceGuid: string }[] };
      return method === 'confirm' ? [[epoch, ...instances.map((one) => one.instanceGuid)]] : [];
    });
  const say = (full: boolean, gone: string[] = []): void =>
    world.servers.say({ type: 'assignments', epoch: 7, revision: 1, full, lrps: [], tasks: [], gone });
  world.servers.forget('web');
  say(true);
  await world.until(() => world.runtime.containers.size === 0);
  await world.clock.advance(2_000);
  expect(told()[0]).toEqual([7, instanceGuid]);
  expect(told().at(-1)).toEqual([7]);
  const count = told().length;
  say(false, ['unknown']);
  await world.clock.advance(2_000);
  expect(told().length).toBeGreaterThan(count);
  await world.stopAgent();
});

test('ignores assignments from an older revision', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  world.servers.say({ type: 'assignments', revision: 1, full: true, lrps: [], tasks: [], gone: [] });
  await world.clock.advance(60_000);
  expect(world.servers.count('confirm')).toBe(0);
  await world.stopAgent();
});

test('starts forty instances on distinct ports without leaking timers', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'app', ports: [80], instances: 40 });
  for (let index = 0; index < 40; index++) world.servers.claim('web', index);
  await world.until(() => [...world.servers.actuals.values()].every(({ state }) => state === 'RUNNING'));
  const ports = world.runtime.running().map(({ spec }) => spec.ports[0]?.hostPort);
  expect(new Set(ports).size).toBe(40);
  await world.stopAgent();
  expect(world.clock.pendingTimers).toBe(0);
});
