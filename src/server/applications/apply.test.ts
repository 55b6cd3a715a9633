/** Tests deployments end to end, with the real brain on a virtual clock. */

import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
  stepsOf,
} from '../../../test/kit/applications/application-world.ts';
import type { ApplicationInput } from '../../model/application.ts';
import { defaults } from '../../model/defaults.ts';
import { root } from '../../store/core/keys.ts';

const params = { name: 'shop' };
const secrets = [{ name: 'shop_password', env: 'PASSWORD' }];
const expose = [{ port: 80 }];
const route = (service: string) => ({
  host: 'shop.example.com',
  targets: [{ guid: `shop_${service}`, port: 80 }],
});

interface Parts {
  readonly password?: string;
  readonly db?: string;
  readonly web?: string;
  readonly migrate?: string;
}

const shop = ({
  password = 'first-value',
  db = 'serve',
  web = 'serve',
  migrate = 'exit 0',
}: Parts = {}): ApplicationInput =>
  buildShop(
    [
      buildService(
        'web',
        { run: web, instances: 2, secrets, expose },
        { migrate: 'completed', db: 'started' },
      ),
      buildService('migrate', { run: migrate, completes: 'must' }, { db: 'healthy' }),
      buildService('db', { run: db, secrets }),
    ],
    { secrets: [buildSecret('shop_password', password)], routes: [route('web')] },
  );

async function running(spec = shop()): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  expect((await world.up(spec)).state).toBe('up');
  world.started.length = 0;
  return world;
}

test('services start in dependency order across a leader change, and redeploying changes nothing', async () => {
  const world = await ApplicationWorld.begin();
  await world.apply(shop());
  await world.until(() => world.started.length > 0);
  await world.elect();
  const view = await world.ended();
  expect(world.started.map((one) => one.split('/')[0])).toEqual(['db', 'migrate', 'web', 'web']);
  expect(stepsOf(view)).toEqual([
    'db create done',
    'migrate create done',
    'web create done',
    'shop.example.com create done',
  ]);
  expect(view).toMatchObject({
    state: 'up',
    wanted: 4,
    ready: 3,
    completed: 1,
    addresses: ['shop.example.com'],
  });
  const { revision } = world.state;
  expect((await world.plan(shop())).hasChanges).toBe(false);
  expect(await world.apply(shop())).toBeUndefined();
  expect(world.state.revision).toBe(revision);
  const { spec } = await world.call('getApplicationSpec', { params });
  expect((await world.plan(spec)).hasChanges).toBe(false);
});

test('a changed password updates each service once, in order, and is never exposed', async () => {
  const world = await running();
  const next = shop({ password: 'second-value' });
  const plan = await world.plan(next);
  expect(plan.secrets).toEqual([{ kind: 'secret', name: 'shop_password', action: 'update' }]);
  const view = await world.up(next);
  await world.pass(40_000);
  expect(world.started).toEqual(['db/0 2', 'web/0 2', 'web/1 2']);
  const { records } = await world.server.bbs.list(root, { signal: world.server.life.signal });
  const all = JSON.stringify([plan, view, records.filter(({ key }) => !key.includes('/sealed/'))]);
  for (const value of ['first-value', 'second-value']) {
    expect(all).not.toContain(value);
    expect(all).not.toContain(buildSecret('', value).base64);
  }
});

test('a failed service rolls back to its old password, and redeploying the old file replaces nothing', async () => {
  const world = await running();
  const view = await world.up(shop({ password: 'second-value', db: 'exit 3' }));
  await world.pass(40_000);
  expect(stepsOf(view)).toEqual(['db update failed', 'migrate keep skipped', 'web update skipped']);
  expect(view.history[0]).toMatchObject({
    outcome: 'failed',
    text: expect.stringMatching(/^db: .*status 3.*rolled back to the previous version$/),
  });
  for (const service of ['db', 'web'])
    expect(world.lrp(service)).toMatchObject({ generation: 1, secrets: [{ version: 1 }] });
  world.started.length = 0;
  expect(stepsOf(await world.up(shop()))).toEqual(['db keep done', 'migrate keep done', 'web keep done']);
  await world.pass(40_000);
  expect(world.started).toEqual([]);
});

test('a rollback restores definitions, passwords and routes', async () => {
  const world = await running();
  await world.up({ ...shop({ password: 'second-value', web: 'serve more' }), routes: [] });
  expect(world.state.edge.routes.size).toBe(0);
  const view = await world.up({ to: 1 });
  expect(view.history.map(({ number, from, outcome }) => [number, from, outcome])).toEqual([
    [3, 1, 'done'],
    [2, undefined, 'done'],
    [1, undefined, 'done'],
  ]);
  expect((await world.plan(shop())).hasChanges).toBe(false);
});

test('deploying the old file supersedes a stuck update and keeps the instances that are still serving', async () => {
  const world = await running();
  await world.apply(shop({ web: 'hang' }));
  await world.pass(5_000);
  const view = await world.up(shop());
  expect(view.history.map(({ outcome }) => outcome)).toEqual(['done', 'overtaken', 'done']);
  expect(world.started).toEqual(['web/0 2']);
  expect(world.lrp('web')?.generation).toBe(1);
});

test('a failed service rolls back at its configured pace', async () => {
  const update = { steadyMs: 1_000, watchMs: 1_000, backPace: { atOnce: 3, steadyMs: 0 } };
  const only = (run: string) => buildShop([{ ...buildService('web', { run }), update }]);
  const world = await running(only('serve'));
  await world.up(only('exit 3'));
  const [rollout] = world.state.rollouts.values();
  expect(rollout?.value).toMatchObject({ atOnce: 3, change: { steadyMs: 0, back: expect.anything() } });
});

test('with noOverlap, stops each old instance first and shows that in the plan', async () => {
  const update = { steadyMs: 1_000, watchMs: 1_000, noOverlap: true };
  const only = (run: string) => buildShop([{ ...buildService('web', { run }), update }]);
  const world = await running(only('serve'));
  expect((await world.plan(only('serve anew'))).services[0]?.stopFirst).toMatchObject([{ code: 'order' }]);
  await world.apply(only('serve anew'));
  await world.until(() => world.started.length > 0);
  expect(world.stopped).toEqual(['web/0 1']);
  expect((await world.ended()).state).toBe('up');
});

test('with noOverlap an old instance keeps running when the new one would fit nowhere', async () => {
  const update = { timeoutMs: 10_000, noOverlap: true };
  const only = (memoryMb: number) =>
    buildShop([{ ...buildService('web', { run: 'serve', memoryMb }), update }]);
  const world = await running(only(64));
  expect(stepsOf(await world.up(only(2 ** 24)))).toEqual(['web update failed']);
  expect(world.stopped).toEqual([]);
});

test('a rollback uses its own order and watch period', async () => {
  const update = { noOverlap: true, steadyMs: 0, backPace: { noOverlap: false, watchMs: 40_000 } };
  const only = (run: string) => buildShop([{ ...buildService('web', { run }), update }]);
  const world = await running(only('serve'));
  await world.apply(only('exit 3'));
  const rollout = () => [...world.state.rollouts.values()][0]?.value;
  await world.until(
    () => rollout()?.change?.back !== undefined && rollout()?.change?.replacedAt !== undefined,
  );
  await world.pass(30_000);
  expect([rollout()?.change?.noOverlap, rollout()?.ended]).toEqual([false, undefined]);
  await world.pass(15_000);
  expect(rollout()?.ended).toBeDefined();
});

test('a new service that keeps crashing fails, and gets no route', async () => {
  const world = await ApplicationWorld.begin();
  const view = await world.up(shop({ web: 'exit 3' }));
  expect(stepsOf(view).slice(2)).toEqual(['web create failed', 'shop.example.com create skipped']);
  expect(view).toMatchObject({ state: 'failed', health: 'bad', why: expect.stringContaining('exit 3') });
  expect((await world.up(shop())).state).toBe('up');
});

test('a service dropped from the file is removed last, unless another service takes its port', async () => {
  const service = (name: string, hostPort: number) =>
    buildService(name, { service: { name, publish: [{ hostPort, containerPort: 80 }] } });
  const world = await running(buildShop([service('old', 8080), service('other', 8081)]));
  const next = buildShop([service('new', 8080)]);
  await world.apply(next);
  await world.until(() => world.started.length > 0);
  expect(world.stopped).toEqual(['old/0 1']);
  expect((await world.ended()).services.map(({ name }) => name)).toEqual(['new']);
  expect(world.stopped).toEqual(['old/0 1', 'other/0 1']);
});

test('down stops services in reverse order and keeps the secrets unless forget is set', async () => {
  const world = await running();
  await world.call('removeApplication', { params });
  expect((await world.ended()).state).toBe('down');
  expect(world.stopped.at(-1)).toBe('db/0 1');
  expect([world.state.desired.size, world.state.edge.routes.size, world.state.secrets.size]).toEqual([
    0, 0, 1,
  ]);
  expect((await world.up({ ...shop(), secrets: [{ kind: 'secret', name: 'shop_password' }] })).state).toBe(
    'up',
  );
  await world.call('removeApplication', { params, query: { forget: 'true' } });
  await world.until(() => world.state.applications.size === 0);
  const { records } = await world.server.bbs.list(root, { signal: world.server.life.signal });
  expect(records.map(({ key }) => key).filter((key) => key.includes('shop'))).toEqual([]);
});

test('down gives the edge hosts time to drop a route before its service stops', async () => {
  const world = await running();
  await world.call('removeApplication', { params });
  await world.ended();
  const { steps = [] } = world.state.applications.get('shop')?.value.apply ?? {};
  const times = (of: string) =>
    steps.filter(({ kind }) => kind === of).map(({ since = Number.NaN }) => since);
  expect(times('route')).toHaveLength(1);
  expect(Math.min(...times('service')) - Math.max(...times('route'))).toBeGreaterThanOrEqual(
    defaults.turnAwayMs,
  );
});

test('the history is bounded, and keeps the last revision that worked', async () => {
  const only = (run: string) => buildShop([buildService('web', { run })]);
  const world = await running(only('serve'));
  for (let round = 0; round < 12; round++) await world.apply(only(`hang ${round}`));
  const { history } = await world.call('getApplication', { params });
  expect(history.map(({ number }) => number)).toEqual([13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 1]);
  const { records } = await world.server.bbs.list(`${root}revision/`, { signal: world.server.life.signal });
  expect(records).toHaveLength(history.length);
});

test('volumes that a later service mounts together are placed on the same cell', async () => {
  const mounts = (...names: string[]) =>
    names.map((volume) => ({ kind: 'volume', volume, path: `/${volume}` }) as const);
  const world = await running(
    buildShop([
      buildService('one', { mounts: mounts('x') }),
      buildService('two', { mounts: mounts('y') }),
      buildService('both', { mounts: mounts('x', 'y') }, { one: 'healthy', two: 'healthy' }),
    ]),
  );
  const { volumes } = await world.call('getApplication', { params });
  expect(volumes.map(({ home }) => home)).toEqual(Array(2).fill(world.instance('both')?.cellId));
});

test('a new service warns about image data that is in an anonymous volume', async () => {
  const world = await ApplicationWorld.begin();
  const images = ['bare:1', 'cache:1', 'db:1'];
  for (const image of images) world.imageVolumes.set(image, undefined);
  await world.apply(
    buildShop([
      buildService('bare'),
      buildService('cache', { tmpfs: [{ path: '/data' }] }),
      buildService('db', { mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] }),
    ]),
  );
  for (const image of images) world.imageVolumes.set(image, ['/data']);
  const { apply } = await world.ended();
  expect(apply.steps.map(({ state, text }) => `${state}: ${text}`)).toEqual([
    'done: its data in /data is in an anonymous volume, which is not carried over by an update: mount a named volume or a tmpfs there',
    'done: 1 of 1 ready',
    'done: 1 of 1 ready',
  ]);
});

test('a successful deployment is recorded in the event log', async () => {
  const world = await running();
  const outcome = () => [...world.state.events.values()].find(({ type }) => type === 'application.ended');

  await world.until(() => outcome() !== undefined);
  expect(outcome()?.message).toBe('deployed revision 1');
});
