/** Tests a deployment's one-minute monitoring period, with the real brain on a virtual clock. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
  stepsOf,
} from '../../../test/kit/applications/application-world.ts';
import type { ApplicationInput } from '../../model/application.ts';
import { updateProblems } from '../updates/problems.ts';

type Service = ApplicationInput['services'][number];

const params = { name: 'shop' };
const ofWeb = { guid: 'shop_web' };

const service = (...parts: Parameters<typeof buildService>): Service => ({
  ...buildService(...parts),
  update: {},
});
const db = (version: number) => service('db', { image: `db:${version}` });
const web = (version: number, more: Partial<Service['lrp']> = {}, needs = 'db') =>
  service('web', { image: `web:${version}`, ...more }, { [needs]: 'healthy' });
const shop = (version: number) => buildShop([db(version), web(version)]);
const images = (world: ApplicationWorld) => ['db', 'web'].map((name) => world.lrp(name)?.image);
const look = (world: ApplicationWorld) => world.call('getApplication', { params });
const outcomes = async (world: ApplicationWorld) =>
  (await world.ended()).history.map(({ outcome }) => outcome);

/** Deploys version 1, then version 2, and waits 30 s. */
async function changed(specOf: (version: number) => ApplicationInput = shop): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  await world.up(specOf(1));
  world.started.length = 0;
  await world.apply(specOf(2));
  await world.pass(30_000);
  return world;
}

test('monitoring periods overlap and the deployment ends after the last, even across a leader change', async () => {
  const world = await changed();
  const { watchedUntil = Number.NaN, ...view } = await look(world);
  expect(world.started).toEqual(['db/0 2', 'web/0 2']);
  expect(view).toMatchObject({ state: 'changing', why: 'deployed; monitoring the new instances' });
  expect((await world.plan(shop(2))).hasChanges).toBe(false);
  await world.elect();
  const end = await world.ended();
  expect(end).toMatchObject({ state: 'up', watchedUntil: undefined });
  expect(end.apply.endedAt).toBeGreaterThanOrEqual(watchedUntil);
});

test.each<[string, (version: number) => Service[]]>([
  ['is still being monitored', (version) => [web(version)]],
  ['has finished its own monitoring period', (version) => [{ ...web(version), update: { watchMs: 0 } }]],
  ['depends on it indirectly', (version) => [service('api', {}, { db: 'started' }), web(version, {}, 'api')]],
])(
  'after a late failure, a dependant that %s also rolls back, and both are reported',
  async (_how, others) => {
    const world = await changed((version) => buildShop([db(version), ...others(version)]));
    expect(images(world)).toEqual(['db:2', 'web:2']);
    world.badImages.add('db:2');
    await world.until(() => world.lrp('web')?.generation === 1);
    expect(world.instance('db')).toMatchObject({ state: 'RUNNING' });
    await world.elect();
    const { apply, history } = await world.ended();
    expect(images(world)).toEqual(['db:1', 'web:1']);
    expect(history[0]?.text).toMatch(/^db: /);
    expect(apply.steps.at(-1)?.text).toBe(
      'it depends on db, which failed to update; it was rolled back to the previous version',
    );
    expect(updateProblems(world.state).map(({ code }) => code)).toEqual(['update.failed', 'update.failed']);
  },
);

test("a late failure does not roll back the service's dependencies", async () => {
  const world = await changed();
  world.badImages.add('web:2');
  expect(stepsOf(await world.ended())).toEqual(['db update done', 'web update failed']);
});

test('aborting one update rolls back only that service', async () => {
  const world = await changed();
  await world.call('steerUpdate', { params: { guid: 'shop_db', order: 'abort' } });
  await world.ended();
  expect(images(world)).toEqual(['db:1', 'web:2']);
});

const job = (version: number, completes: 'must' | 'may', needs = 'db') =>
  service('job', { image: `job:${version}`, run: 'exit 0', completes }, { [needs]: 'healthy' });

test.each<[string, (version: number) => Service[]]>([
  ['a migration', (version) => [job(version, 'must')]],
  ['a service that has completed', (version) => [job(version, 'may')]],
  ['a migration behind another service', (version) => [web(1), job(version, 'must', 'web')]],
  [
    'a new image on a volume',
    (version) => [web(version, { mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] })],
  ],
  ['a removal', (version) => (version === 1 ? [web(1)] : [])],
])('%s waits for the monitoring period, and is skipped after a late failure', async (_what, others) => {
  const world = await changed((version) => buildShop([db(version), ...others(version)]));
  const { apply, watchedUntil } = await look(world);
  expect([watchedUntil, apply.steps.at(-1)?.text]).toEqual([
    undefined,
    'waiting until db has finished its monitoring period',
  ]);
  world.badImages.add('db:2');
  expect((await world.ended()).apply.steps.at(-1)?.state).toBe('skipped');
});

test('a long monitoring period delays a dependant until its last minute', async () => {
  const world = await changed((version) =>
    buildShop([{ ...db(version), update: { watchMs: 100_000 } }, web(version)]),
  );
  expect(images(world)).toEqual(['db:2', 'web:1']);
  await world.pass(30_000);
  expect(images(world)).toEqual(['db:2', 'web:2']);
});

test('a bad deployment during monitoring rolls back to the monitored version, which is marked successful', async () => {
  const world = await changed();
  world.badImages.add('web:3');
  await world.apply(buildShop([db(2), web(3)]));
  await world.pass(5_000);
  expect(world.started).toContain('web/0 3');
  expect(await outcomes(world)).toEqual(['failed', 'done', 'done']);
  expect(images(world)).toEqual(['db:2', 'web:2']);
});

test('the next deployment inherits a monitoring period, and a failure marks both revisions as failed', async () => {
  const world = await changed();
  await world.apply(buildShop([db(2), web(2), service('cache')]));
  await world.pass(5_000);
  expect((await look(world)).watchedUntil).toBeDefined();
  world.badImages.add('db:2');
  expect(await outcomes(world)).toEqual(['failed', 'failed', 'done']);
  expect(images(world)).toEqual(['db:1', 'web:1']);
});

test('a rollback during monitoring does not mark the revision as successful', async () => {
  const world = await changed();
  expect(JSON.stringify(await world.plan({ to: 1 }))).toContain('2 (being monitored)');
  await world.apply({ to: 1 });
  expect(await outcomes(world)).toEqual(['done', 'overtaken', 'done']);
  expect(images(world)).toEqual(['db:1', 'web:1']);
});

test.each<[string, string, (world: ApplicationWorld) => Promise<unknown>]>([
  [
    'an update',
    'up',
    (world) => world.call('startUpdate', { params: ofWeb, body: { change: { image: 'web:3' } } }),
  ],
  ['a restart', 'up', (world) => world.call('restart', { body: { lrps: [ofWeb] } })],
  ['a stop', 'up', (world) => world.call('updateLrp', { params: ofWeb, body: { instances: 0 } })],
  [
    'a drain',
    'up',
    (world) => world.call('drainCell', { params: { id: world.instance('web')?.cellId ?? '' }, body: {} }),
  ],
  ['down', 'down', (world) => world.call('removeApplication', { params })],
])('%s during monitoring is accepted and causes no failure', async (_what, state, act) => {
  const world = await changed();
  await act(world);
  expect((await world.ended()).state).toBe(state);
  expect(updateProblems(world.state)).toEqual([]);
});

test.each([
  [{ test: ['CMD', 'true'] }, 'up'],
  [{}, 'changing'],
])(
  'without delay and monitor, only a health check skips the wait for an early exit: %j',
  async (healthcheck, state) => {
    const only = (image: string) =>
      buildShop([{ ...service('web', { image, healthcheck }), update: { steadyMs: 0, watchMs: 0 } }]);
    const world = await ApplicationWorld.begin();
    await world.up(only('web:1'));
    await world.apply(only('web:2'));
    await world.pass(1_750);
    expect((await look(world)).state).toBe(state);
  },
);

test('deploying the previous file again clears the problem of a failed update', async () => {
  const world = await changed();
  world.badImages.add('db:2');
  await world.ended();
  expect(updateProblems(world.state)).toHaveLength(2);

  await world.up(shop(1));
  expect(updateProblems(world.state)).toEqual([]);
});
