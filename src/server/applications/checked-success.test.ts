/** A deployment succeeds only if its services work, and clients keep reaching them. */

import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
  stepsOf,
} from '../../../test/kit/applications/application-world.ts';
import { testMonitor } from '../../../test/kit/server-context.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { awaitedPortsOf } from '../networking/core/client-ports.ts';
import { BackendWatch } from '../routes/backend-watch.ts';
import { dependencyDepthOf, unmetDependency } from './dependencies.ts';

const guid = 'shop_web' as ProcessGuid;
const healthcheck = { test: ['CMD', 'false'], intervalMs: 2_000, retries: 2 };
const failing = { check: 'cmd:false', purpose: 'liveness', output: 'no socket', isUnhealthy: true } as const;

test('a dependency that exits with 0 does not satisfy service_healthy', async () => {
  const world = await ApplicationWorld.begin();
  const db = buildService('db', { run: 'exit 0', completes: 'may', healthcheck });
  const view = await world.up(buildShop([db, buildService('web', {}, { db: 'healthy' })]));
  expect(stepsOf(view)).toEqual(['db create failed', 'web create skipped']);
});

test('a service that crashes after its step has finished fails the deployment', async () => {
  const world = await ApplicationWorld.begin();
  await world.apply(buildShop([buildService('db'), buildService('web', {}, { db: 'healthy' })]));
  await world.until(() => world.lrp('web') !== undefined);
  world.badImages.add('db:1');
  expect(stepsOf(await world.ended())).toEqual(['db create failed', 'web create done']);
});

test.each(['create', 'update'])(
  'an unhealthy container fails the %s before its start timeout',
  async (action) => {
    const world = await ApplicationWorld.begin();
    if (action === 'update') await world.up(buildShop([buildService('db')]));
    world.activity = { phase: 'checking', checks: [failing] };
    const view = await world.up(
      buildShop([buildService('db', { run: 'hang', healthcheck, startTimeoutMs: 0 })]),
    );
    expect(stepsOf(view)).toEqual([`db ${action} failed`]);
    expect(view.apply.steps[0]?.text).toMatch(/shop_db\/0 is unhealthy.*no socket/);
    expect(world.lrp('db')?.generation).toBe(1);
  },
);

function site(port: number, image = `web:${port}`) {
  const service = { name: 'web', publish: [{ hostPort: 9000, containerPort: port }] };
  return buildShop([buildService('web', { image, expose: [{ port }], service })], {
    routes: [{ host: 'a.test', https: 'off', targets: [{ guid, port }] }],
  });
}

async function siteWorld(): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  await world.setCell('host-a', true);
  for (const port of [81, 8080]) world.imagePorts.set(`web:${port}`, [port]);
  world.listens = ['81'];
  await world.up(site(81));
  return world;
}

/** Starts an update, and returns the ports that its new instance is told to wait for. */
async function startUpdate(world: ApplicationWorld, spec: ReturnType<typeof site>, definition = 2) {
  await world.apply(spec);
  await world.until(() => world.instance('web')?.definition === definition);
  const instance = world.instance('web');
  return instance && awaitedPortsOf(world.state, instance);
}

test.each([
  [['81'], [8080]],
  [['127.0.0.1:81'], undefined],
  [undefined, undefined],
])('if the old instance listens on %j, the new one must listen on %j', async (listens, awaited) => {
  const world = await siteWorld();
  world.listens = listens;
  expect(await startUpdate(world, site(8080))).toEqual(awaited);
});

test.each([
  ['slowly', 3_000, ['81'], [8080]],
  ['slowly that the port is unused', 3_000, [], undefined],
  ['too late', 600_000, [], [8080]],
])(
  'a busy host that responds %s does not weaken the check',
  async (_how, listensDelayMs, listens, awaited) => {
    const world = await siteWorld();
    Object.assign(world, { listensDelayMs, listens });
    expect(await startUpdate(world, site(8080))).toEqual(awaited);
  },
);

test('ports that were assumed for a busy host are not required again once it responds', async () => {
  const world = await siteWorld();
  Object.assign(world, { listensDelayMs: 600_000, listens: undefined });
  world.badImages.add('web:8080');
  await world.pass(60_000);
  await world.up(site(81, 'web:8080'));

  world.listensDelayMs = 0;
  expect(await startUpdate(world, site(8080, 'web:81'), 3)).toBeUndefined();
});

const published = (hostPort: number) => ({ service: { publish: [{ hostPort, containerPort: 81 }] } });
const fixed = (containerPort: number) => ({ fixedPorts: [{ hostPort: 9000, containerPort }] });

test.each([
  ['is published on another host port', published(9000), published(9001), 81],
  ['is published for the first time', {}, published(9000), 81],
  ['changes behind a fixed host port', fixed(81), fixed(82), 82],
])('an update waits for a port that %s', async (_how, before, after, port) => {
  const world = await ApplicationWorld.begin();
  world.listens = ['81'];
  await world.up(buildShop([buildService('web', before)]));
  const next = buildShop([buildService('web', { ...after, image: 'web:2' })]);
  expect(await startUpdate(world, next)).toEqual([port]);
});

test('an update waits for the port of a route that is renamed', async () => {
  const world = await siteWorld();
  const routes = [{ host: 'b.test', https: 'off' as const, targets: [{ guid, port: 81 }] }];
  const next = buildShop([buildService('web', { expose: [{ port: 81 }] })], { routes });
  expect(await startUpdate(world, next)).toEqual([81]);
});

test.each([
  [0, [81]],
  [120_000, undefined],
])('%i ms after a rollback, an instance that does not listen yet leaves %j required', async (ms, awaited) => {
  const world = await ApplicationWorld.begin();
  const update = { steadyMs: 1_000, watchMs: 1_000, onFailure: 'rollback' as const };
  const shop = (image: string) =>
    buildShop([{ ...buildService('web', { ...fixed(81), image, mounts }), update }]);
  const mounts = [{ kind: 'volume' as const, volume: 'data', path: '/data' }];
  world.listens = ['81'];
  world.badImages.add('web:2');
  await world.up(shop('web:1'));
  await world.up(shop('web:2'));

  world.listens = [];
  await world.pass(ms);
  expect(await startUpdate(world, shop('web:3'), 3)).toEqual(awaited);
});

test('a route has a ready backend throughout a port change', async () => {
  const world = await siteWorld();
  await world.apply(site(8080));
  const ports = new Set<number | undefined>();
  while (!ports.has(8080)) {
    await world.pass(250);
    const [target] = (await world.call('listRoutes', { query: {} })).rows[0]?.targets ?? [];
    expect(target?.ready).toBeGreaterThan(0);
    ports.add(target?.port);
  }
  expect([...ports]).toEqual([81, 8080]);
});

test('a failed port change points the published port back at the old container port', async () => {
  const world = await siteWorld();
  world.badImages.add('web:8080');
  await world.up(site(8080));
  expect(world.lrp('web')?.service?.publish).toMatchObject([{ hostPort: 9000, containerPort: 81 }]);
});

test('a route is a problem while its instances do not listen on its port', async () => {
  const world = await siteWorld();
  const watch = new BackendWatch(world.context);
  const check = async () => {
    await watch.check(world.server.life.signal);
    return watch.problems(world.state).map(({ text }) => text);
  };

  world.listens = ['127.0.0.1:81'];
  expect(await check()).toEqual([]);
  expect(await check()).toEqual([expect.stringContaining('only listens on 127.0.0.1:81')]);
  world.listens = ['81'];
  expect(await check()).toEqual([]);
});

test('after a host failure, a route and its application are down until a backend accepts connections', async () => {
  const world = await siteWorld();
  const watch = new BackendWatch(world.context);
  Object.assign(world.context, { monitor: testMonitor(watch) });
  void watch.run(world.server.life.signal);
  const areDown = async () => [
    (await world.call('listRoutes', { query: {} })).rows[0]?.isDown === true,
    (await world.call('listApplications', {})).rows[0]?.health === 'bad',
  ];

  world.listens = [];
  await world.setCell(world.instance('web')?.cellId ?? '', false);
  await world.until(() => world.instance('web', 'suspect') !== undefined);
  for (let step = 0; step < 40; step++) {
    expect(await areDown()).toEqual([true, true]);
    await world.pass(250);
  }
  expect([world.instance('web')?.state, watch.problems(world.state).length]).toEqual(['RUNNING', 1]);

  world.listens = ['81'];
  await world.pass(2_500);
  expect(await areDown()).toEqual([false, false]);
});

test("after a reboot, the dependency's host decides whether it is up, not its stale record", async () => {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('db'), buildService('web', {}, { db: 'healthy' })]));
  const [lrp, { cellId, instanceGuid } = {}] = [world.lrp('web'), world.instance('web')];
  const context = { ...world.server.contextOf(cellId), dispatcher: world.context.dispatcher };
  const ask = () => instanceGuid && unmetDependency(context, { guid, index: 0, instanceGuid });
  expect(lrp && dependencyDepthOf(world.state, lrp)).toBe(1);
  expect(await ask()).toEqual({});

  world.activity = { phase: 'crashed' };
  expect(await ask()).toEqual({ reason: 'waiting until db is healthy' });

  await world.call('updateLrp', { params: { guid: 'shop_db' }, body: { instances: 0 } });
  expect(await ask()).toEqual({});
});

test('outside a reboot, an instance waits only for a dependency that is starting', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('db'), buildService('web', {}, { db: 'healthy' })]));
  const { cellId, instanceGuid } = world.instance('web') ?? {};
  const context = { ...world.server.contextOf(cellId), dispatcher: world.context.dispatcher };
  const ask = () =>
    instanceGuid && unmetDependency(context, { guid, index: 0, instanceGuid, onlyStarting: true });

  world.activity = { phase: 'checking' };
  expect(await ask()).toEqual({ reason: 'waiting until db is healthy' });
  await world.pass(200_000);
  expect(await ask()).toEqual({});
});

test('deploying a stopped service never starts its old definition', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('web', { instances: 2 })]));
  await world.call('updateLrp', { params: { guid }, body: { instances: 0 } });
  await world.pass(10_000);
  world.started.length = 0;
  await world.up(buildShop([buildService('web', { instances: 2, image: 'web:2' })]));
  expect(world.started.toSorted()).toEqual(['web/0 2', 'web/1 2']);
});

test('an application is shown as stopped once all its services are', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('db'), buildService('web')]));
  const stop = async (service: string) => {
    await world.call('updateLrp', { params: { guid: service }, body: { instances: 0 } });
    return (await world.call('getApplication', { params: { name: 'shop' } })).isStopped;
  };
  expect([await stop('shop_web'), await stop('shop_db')]).toEqual([undefined, true]);
});

test('the deployment and the status report what an instance is waiting for', async () => {
  const world = await ApplicationWorld.begin();
  await world.apply(buildShop([buildService('web', { run: 'hang', startTimeoutMs: 0 })]));
  await world.until(() => world.instance('web')?.state === 'CLAIMED');
  const { cellId = '', instanceGuid = '' } = world.instance('web') ?? {};
  const step = 'waiting for /srv/app.conf';
  await world.setCell(cellId, true, { steps: [{ instanceGuid, step }] });
  await world.pass(90_000);

  expect((await world.call('getApplication', { params: { name: 'shop' } })).apply.steps[0]?.text).toContain(
    step,
  );
  expect(JSON.stringify((await world.call('status', {})).problemList)).toContain(step);
});
