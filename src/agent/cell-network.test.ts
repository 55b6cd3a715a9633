/** Tests a cell's use of its host's router, with an in-memory engine, servers and router. */
import { expect, test, vi } from 'vitest';
import { type CellWorldOptions, cellWorld } from '../../test/kit/cells/cell-world.ts';
import { fakeRouter } from '../../test/kit/networking/fake-router.ts';
import { SkepError } from '../base/core/errors.ts';

const tcp = (port: number) => ({ port, protocol: 'tcp' as const });

async function routedWorld(options: CellWorldOptions = {}) {
  const router = fakeRouter();
  const world = await cellWorld({ router, ...options });
  return {
    ...world,
    router,
    world,
    /** Claims instances of an LRP, and waits until they run. */
    async run(guid: string, ...indexes: readonly number[]): Promise<void> {
      for (const index of indexes) world.servers.claim(guid, index);
      await world.until(() => indexes.every((one) => world.servers.actual(guid, one).state === 'RUNNING'));
    },
    /** The record's exposed ports, such as `80/tcp`, with their host ports. */
    exposed: (guid: string, index = 0) =>
      (world.servers.actual(guid, index).netInfo?.exposed ?? []).map(
        ({ containerPort, hostPort, protocol }) => [`${containerPort}/${protocol}`, hostPort] as const,
      ),
  };
}

const service = {
  egress: [],
  mayReach: ['bank'],
  publish: [{ hostPort: 443, containerPort: 8443, protocol: 'tcp' as const }],
};

test('an instance gets a network address and host ports for its exposed ports', async () => {
  const { router, runtime, servers, run, exposed, stopAgent } = await routedWorld({
    images: { app: { exposes: [tcp(80), tcp(9000), { port: 53, protocol: 'udp' }] } },
  });
  servers.desire({ guid: 'web', domain: 'shop', image: 'app', ports: [80], service });
  await run('web', 0);
  const [container] = runtime.running();
  expect(container?.spec).toMatchObject({
    identity: { application: 'shop' },
    place: { network: 'skep-shop', address: '198.19.128.2', resolvConf: '/resolv/shop' },
  });
  const ports = exposed('web');
  expect(ports.map(([name]) => name)).toEqual(['8443/tcp', '9000/tcp', '53/udp']);
  const hostPorts = new Set(ports.map(([, port]) => port));
  expect([hostPorts.size, [...hostPorts].every((port) => port >= 30_000 && port <= 32_767)]).toEqual([
    3,
    true,
  ]);
  expect(servers.actual('web').netInfo).toMatchObject({
    instanceAddress: '198.19.128.2',
    ports: [{ containerPort: 80, hostPort: expect.any(Number) }],
  });
  expect(router.told.at(-1)).toEqual([
    {
      instanceGuid: servers.actual('web').instanceGuid,
      application: 'shop',
      behindPublished: [{ containerPort: 8443, hostPort: expect.any(Number), protocol: 'tcp' }],
      egress: [],
      mayReach: ['bank'],
      exposed: container?.spec.exposed,
      instance: { guid: 'web', index: 0 },
      network: 'skep-shop',
      address: '198.19.128.2',
      ports: container?.spec.ports,
    },
  ]);
  await stopAgent();
});

test('[diego 181-183] instances and tasks get their address in CF_INSTANCE_INTERNAL_IP', async () => {
  const { runtime, servers, run, until, stopAgent } = await routedWorld();
  servers.desire({ guid: 'web', image: 'app' });
  await run('web', 0);
  servers.task({ guid: 'job', image: 'app' });
  await until(() => runtime.running().length === 2);
  const told = runtime
    .running()
    .map(({ spec }) => spec.env.find(({ name }) => name === 'CF_INSTANCE_INTERNAL_IP')?.value);
  expect(told).toEqual([servers.actual('web').netInfo?.instanceAddress, '198.19.128.3']);
  await stopAgent();
});

test("a task based on a service gets that service's network rules", async () => {
  const { router, servers, until, stopAgent } = await routedWorld();
  const rules = { egress: [], mayReach: ['bank'] };
  servers.task({ guid: 'job', domain: 'shop', image: 'app', service: rules });
  await until(() => router.told.at(-1)?.length === 1);
  expect(router.told.at(-1)).toMatchObject([{ application: 'shop', ...rules }]);
  await stopAgent();
});

test('notifies the router once before creating a container, and again when it ends', async () => {
  const { router, runtime, servers, until, stopAgent } = await routedWorld({
    images: { app: { createMs: 500, startMs: 500 } },
  });
  servers.desire({ guid: 'web', image: 'app' });
  servers.claim('web');
  await until(() => router.told.at(-1)?.length === 1);
  expect([runtime.containers.size, router.told.at(-1)?.map(({ address }) => address)]).toEqual([
    0,
    ['198.19.128.2'],
  ]);
  await until(() => servers.actual('web').state === 'RUNNING');
  expect(router.told.filter((list) => list.length === 1)).toHaveLength(1);
  servers.retire('web');
  await until(() => runtime.containers.size === 0);
  await until(() => router.told.at(-1)?.length === 0);
  await stopAgent();
});

test('removes a container from the router if its creation fails', async () => {
  const createError = new SkepError('InvalidRequest', 'no such runtime');
  const { router, servers, until, stopAgent } = await routedWorld({ images: { app: { createError } } });
  servers.desire({ guid: 'web', image: 'app' });
  servers.claim('web');
  await until(() => servers.actual('web').crashCount === 1);
  expect(router.told.map((list) => list.length)).toEqual([0, 1, 0]);
  await stopAgent();
});

test("a task gets an address in its application's network, and no ports", async () => {
  const { router, runtime, servers, until, stopAgent } = await routedWorld({
    images: { job: { startMs: 300, exposes: [tcp(80)], exits: { afterMs: 2_000, code: 0 } } },
  });
  servers.task({ guid: 'job', domain: 'shop', image: 'job' });
  await until(() => router.told.at(-1)?.length === 1);
  const told = { application: 'shop', address: '198.19.128.2', exposed: [], ports: [] };
  expect(router.told.at(-1)?.[0]).toMatchObject(told);
  expect(router.told.at(-1)?.[0]).not.toHaveProperty('instance');
  await until(() => runtime.running().length === 1);
  await until(() => servers.taskOf('job').state === 'COMPLETED');
  expect(router.told.filter((list) => list.length === 1)).toHaveLength(1);
  expect(router.told.at(-1)).toEqual([]);
  await stopAgent();
});

test('a new agent does not update the router until it knows its containers and their rules', async () => {
  const { router, world, servers, clock, run, exposed } = await routedWorld({
    images: { app: { exposes: [tcp(80)] } },
  });
  servers.desire({ guid: 'web', image: 'app', service: { egress: [] } });
  await run('web', 0, 1);
  const [before, ports] = [router.told.at(-1), exposed('web')];
  await world.stopAgent();
  servers.mode('down');
  router.told.length = 0;
  world.startAgent();
  await clock.advance(60_000);
  expect(router.told).toEqual([]);
  servers.mode('up');
  await world.until(() => router.told.length > 0);
  expect(router.told[0]).toEqual(before);
  expect(exposed('web')).toEqual(ports);
  await world.stopAgent();
});

test('an unassigned container keeps its egress restriction after an agent restart', async () => {
  const { router, world, servers, run } = await routedWorld();
  servers.desire({ guid: 'web', image: 'app', service: { egress: [] } });
  await run('web', 0);
  await world.stopAgent();
  servers.forget('web');
  router.told.length = 0;
  world.startAgent();
  await world.until(() => router.told.length > 0);
  expect(router.told[0]).toMatchObject([{ egress: [] }]);
  await world.stopAgent();
});

test('a port published later reaches the running instance, even after an agent restart', async () => {
  const { router, world, servers, runtime, run, exposed } = await routedWorld();
  servers.desire({ guid: 'web', image: 'app', expose: [tcp(80)] });
  await run('web', 0, 1);
  const [first] = exposed('web');
  servers.update('web', { service });
  await world.until(() => [0, 1].every((index) => exposed('web', index).length === 2));
  const ports = [exposed('web'), exposed('web', 1)];
  expect(ports[0]?.[0]).toEqual(first);
  expect(ports[0]?.[1]?.[0]).toBe('8443/tcp');
  expect(new Set(ports.flat().map(([, port]) => port)).size).toBe(4);
  expect(router.told.at(-1)?.map((one) => one.exposed.length)).toEqual([2, 2]);
  await world.restartAgent();
  await world.clock.advance(60_000);
  expect([exposed('web'), exposed('web', 1)]).toEqual(ports);
  expect(runtime.calls.filter((call) => call.startsWith('create'))).toHaveLength(2);
  await world.stopAgent();
});

test('exposed ports that a server of an older release has dropped are reported again', async () => {
  const { servers, world, run, exposed } = await routedWorld();
  servers.desire({ guid: 'web', image: 'app', expose: [tcp(80)] });
  await run('web', 0);
  const ports = exposed('web');
  const { netInfo, ...actual } = servers.actual('web');
  const { exposed: _dropped, ...kept } = netInfo!;
  const modificationIndex = actual.modificationIndex + 1;
  servers.actuals.set('web/0', { ...actual, netInfo: kept, modificationIndex });
  servers.update('web', {});
  await world.until(() => exposed('web').length > 0);
  expect(exposed('web')).toEqual(ports);
  await world.stopAgent();
});

test('drains a retiring instance before stopping it, but not an unhealthy one', async () => {
  const { router, servers, runtime, run, until, clock, stopAgent } = await routedWorld({
    images: { app: { answers: (_, sinceMs) => (sinceMs < 60_000 ? 200 : undefined) } },
  });
  const finished: string[] = [];
  router.finishing = async (instanceGuid) => {
    await clock.sleep(3_000, new AbortController().signal);
    finished.push(instanceGuid);
  };
  servers.desire({ guid: 'web', image: 'fine' });
  await run('web', 0);
  const { instanceGuid } = servers.actual('web');
  servers.retire('web');
  await clock.advance(2_000);
  expect(runtime.running()).toHaveLength(1);
  await until(() => runtime.containers.size === 0);
  expect(finished).toEqual([instanceGuid]);

  const checks = [{ kind: 'tcp' as const, port: 80 }];
  servers.desire({ guid: 'sick', image: 'app', checks });
  await run('sick', 0);
  await until(() => servers.actual('sick').crashCount === 1);
  expect(finished).toEqual([instanceGuid]);
  await stopAgent();
});

test.each([
  ['scaled', { isOpen: true, waitMs: 60_000 }],
  ['drained-by-force', undefined],
] as const)('checks for open requests when possible (reason: %s)', async (code, heard) => {
  const { router, servers, runtime, run, until, world, stopAgent } = await routedWorld();
  await world.restartAgent();
  const answers: unknown[] = [];
  router.finishing = async (_guid, { requests }) =>
    void answers.push(await requests?.(2_000).catch(() => 'not asked'));
  servers.desire({ guid: 'web', image: 'app' });
  await run('web', 0);
  servers.retire('web', 0, { code });
  await until(() => runtime.containers.size === 0);
  expect(answers).toEqual([heard]);
  await stopAgent();
});

test('stops an instance even if connection draining fails', async () => {
  const { router, servers, runtime, run, until, log, stopAgent } = await routedWorld();
  router.finishing = () => Promise.reject(new Error('conntrack is missing'));
  servers.desire({ guid: 'web', image: 'app' });
  await run('web', 0);
  servers.retire('web');
  await until(() => runtime.containers.size === 0);
  expect(log.filter((line) => line.includes('conntrack is missing'))).toHaveLength(1);
  await stopAgent();
});

test("uses the engine's default network while the router is off, and fails containers with egress rules", async () => {
  const { router, servers, runtime, run, until, stopAgent } = await routedWorld();
  router.isOn = false;
  servers.desire({ guid: 'web', image: 'app', ports: [80] });
  await run('web', 0);
  expect(runtime.running()[0]?.spec).not.toHaveProperty('place');
  expect(servers.actual('web').netInfo?.ports).toHaveLength(1);
  servers.desire({ guid: 'safe', image: 'app', service: { egress: [] } });
  servers.claim('safe');
  await until(() => servers.actual('safe').crashCount === 1);
  expect(servers.actual('safe').crashReason).toContain(
    'host cell-a cannot restrict outbound traffic, because service networking is not available on that host',
  );
  await stopAgent();
});

test('the presence reports whether service networking is available, and why not', async () => {
  const { router, servers, until, stopAgent } = await routedWorld();
  await until(() => servers.presence !== undefined);
  expect(servers.presence?.knows).toContain('services');
  router.isOn = false;
  router.troubles = [{ code: 'network.off', reason: 'nft is not installed' }];
  router.changed();
  await until(() => servers.presence?.troubles !== undefined);
  expect(servers.presence).toMatchObject({ knows: ['definitions'], troubles: router.troubles });
  expect(servers.presence?.alsoKnows).toContain('known-data');
  await stopAgent();
});

test('a container on internal networks gets its own compartment and access to those networks', async () => {
  const { router, servers, run, stopAgent } = await routedWorld();
  const place = vi.spyOn(router, 'place');
  const networks = [{ name: 'Proxy' }];
  servers.desire({ guid: 'web', domain: 'shop', image: 'app', innerNetworks: ['front', 'back'], networks });
  await run('web', 0);
  const rights = { application: 'shop', mayReach: ['_proxy', 'shop/front', 'shop/back'] };
  expect(place.mock.calls[0]?.[0]).toMatchObject({ ...rights, compartment: 'shop/back+front/_proxy' });
  expect(router.told.at(-1)).toMatchObject([rights]);
  await stopAgent();
});

test('a cell without service networking does not start a container that needs isolation', async () => {
  const { runtime, servers, until, stopAgent } = await cellWorld();
  servers.desire({ guid: 'web', image: 'app', innerNetworks: [] });
  servers.claim('web');
  await until(() => servers.actual('web').crashCount === 1);
  expect(servers.actual('web').crashReason).toContain('cannot restrict outbound traffic');
  expect(runtime.containers.size).toBe(0);
  await stopAgent();
});

test('the presence names the services that started before the host had service addresses', async () => {
  const { router, servers, run, until, stopAgent } = await routedWorld();
  router.isOn = false;
  for (const guid of ['web', 'db']) servers.desire({ guid, image: 'app', service: { name: guid } });
  servers.desire({ guid: 'plain', image: 'app' });
  servers.desire({ guid: 'alone', image: 'app', service: { name: 'alone' }, networkMode: 'none' });
  await run('web', 0);
  await run('plain', 0);
  await run('alone', 0);
  expect(servers.presence?.troubles).toBeUndefined();
  router.isOn = true;
  router.changed();
  await run('db', 0);
  await until(() => servers.presence?.knows?.includes('services') === true);
  expect(servers.presence?.troubles).toEqual([{ code: 'network.restart', reason: 'web' }]);
  servers.retire('web');
  await until(() => servers.presence?.troubles === undefined);
  await stopAgent();
});

test("a container with Docker's default capabilities is bound to a MAC address, which is stored in a label", async () => {
  const { router, runtime, servers, run, stopAgent } = await routedWorld();
  const [place, mac] = [router.place.bind(router), '06:00:00:00:00:01'];
  router.place = async (...request) => place(...request).then((found) => found && { ...found, mac });
  servers.desire({ guid: 'web', image: 'app', dockerDefaults: {} });
  await run('web', 0);
  expect(router.newcomers).toMatchObject([{ needsBinding: true }]);
  expect(runtime.running()[0]?.spec).toMatchObject({ identity: { mac }, place: { mac } });
  expect(router.told.flat()[0]).toMatchObject({ mac, isStarting: true });
  expect(router.told.at(-1)).toMatchObject([{ mac, isStarting: false }]);
  await stopAgent();
});

test('never uses a host port as both a fixed and an exposed port', async () => {
  const { servers, run, exposed, until, stopAgent } = await routedWorld();
  servers.desire({ guid: 'first', image: 'app', expose: [tcp(80)] });
  await run('first', 0);
  const taken = exposed('first')[0]?.[1] ?? 0;
  const after = (count: number): number => 30_000 + ((taken - 30_000 + count) % 2_768);
  const fixedPorts = [1, 3].map((count) => ({ containerPort: count, hostPort: after(count) }));
  servers.desire({ guid: 'plex', image: 'app', fixedPorts, expose: [tcp(80)] });
  await run('plex', 0);
  servers.desire({ guid: 'next', image: 'app', expose: [tcp(80)] });
  await run('next', 0);
  expect([exposed('plex'), exposed('next')]).toEqual([[['80/tcp', after(2)]], [['80/tcp', after(4)]]]);
  servers.desire({ guid: 'late', image: 'app', fixedPorts: [{ containerPort: 80, hostPort: taken }] });
  servers.claim('late', 0);
  await until(() =>
    JSON.stringify(servers.actual('late')).includes(`host port ${taken} is in use by first/0 on this host`),
  );
  await stopAgent();
});
