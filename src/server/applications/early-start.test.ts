/** Tests how updates overlap their dependencies' last 10 s period, with the real brain on a virtual clock. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import type { ApplicationInput } from '../../model/application.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { recordsOf } from '../../store/core/lookups.ts';

type Service = ApplicationInput['services'][number];

const names = ['db', 'api', 'web', 'proxy'];

/** Each service depends on the previous one in `names`, and has the default update settings. */
function service(name: string, version: number, more: Parameters<typeof buildService>[1] = {}): Service {
  const dependency = names[names.indexOf(name) - 1];
  const lrp = { image: `${name}:${version}`, healthcheck: { test: ['CMD', 'true'] }, ...more };
  return { ...buildService(name, lrp, dependency ? { [dependency]: 'healthy' } : {}), update: {} };
}

const chain = (version: number) => names.map((name) => service(name, version));
const viewOf = (world: ApplicationWorld) => world.call('getApplication', { params: { name: 'shop' } });

async function startUpdate(servicesOf: (version: number) => Service[]): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop(servicesOf(1)));
  world.started.length = 0;
  await world.apply(buildShop(servicesOf(2)));
  return world;
}

test('updates a whole chain in order while the first old instance is still kept', async () => {
  const world = await startUpdate(chain);
  await world.pass(9_000);
  expect(world.started).toEqual(names.map((name) => `${name}/0 2`));
  expect(world.stopped).toEqual([]);
  expect((await viewOf(world)).watchedUntil).toBeUndefined();

  await world.pass(9_000);
  expect((await viewOf(world)).watchedUntil).toBeDefined();
});

test.each<[string, Service['update']]>([
  ['by default', {}],
  ['if it would not roll back', { onFailure: 'pause' }],
])(
  'a new version never starts while the old version of its dependency gets traffic, %s',
  async (_what, update) => {
    const world = await startUpdate((version) => chain(version).map((one) => ({ ...one, update })));
    const getsTraffic = (name: string) =>
      [...(world.state.actual.get(`shop_${name}` as ProcessGuid)?.values() ?? [])]
        .flatMap(recordsOf)
        .some(({ routable, definition = 1 }) => routable && definition === 1);

    await world.until(() => {
      const last = names.findLastIndex((name) => world.instance(name)?.definition === 2);
      expect(names.slice(0, Math.max(last, 0)).filter(getsTraffic)).toEqual([]);
      return last === names.length - 1;
    });
  },
);

test('an unchanged service in the chain adds no wait', async () => {
  const world = await startUpdate((version) => chain(version).with(1, service('api', 1)));
  await world.pass(9_000);
  expect(world.started).toEqual(['db/0 2', 'web/0 2', 'proxy/0 2']);
});

test.each(names)(
  'a crash of %s after 8 s rolls back it and its dependants, and is never reported as healthy',
  async (name) => {
    const world = await startUpdate(chain);
    await world.until(() => world.started.includes(`${name}/0 2`));
    for (let ms = 0; (await viewOf(world)).apply.endedAt === undefined; ms += 500) {
      expect((await viewOf(world)).watchedUntil).toBeUndefined();
      expect(ms).toBeLessThan(300_000);
      if (ms === 8_000) world.badImages.add(`${name}:2`);
      if (ms === 9_000) await world.elect();
      await world.pass(500);
    }

    expect((await viewOf(world)).history[0]).toMatchObject({
      outcome: 'failed',
      text: expect.stringMatching(`^${name}: `),
    });
    expect(names.map((one) => world.instance(one)?.definition ?? 1)).toEqual(
      names.map((_, index) => (index < names.indexOf(name) ? 2 : 1)),
    );
    expect(world.stopped).not.toContain(`${name}/0 1`);
    expect(world.instance(name)?.routable).toBe(true);
  },
);

test('keeps the periods between the instances of one service', async () => {
  const world = await startUpdate((version) => [
    service('db', version, { instances: 2 }),
    service('api', version),
  ]);
  await world.pass(9_000);
  expect(world.started).toEqual(['db/0 2']);

  await world.pass(6_000);
  expect(world.started).toEqual(['db/0 2', 'db/1 2', 'api/0 2']);
});

test.each<[string, Service]>([
  ['an explicit delay', { ...service('db', 2), update: { steadyMs: 10_000 } }],
  ['a long monitoring period', { ...service('db', 2), update: { watchMs: 600_000 } }],
  ['an instance that is not healthy yet', service('db', 2, { run: 'hang' })],
])('waits for a dependency with %s', async (_what, db) => {
  const world = await startUpdate((version) => [
    version === 1 ? service('db', 1) : db,
    service('api', version),
  ]);
  await world.pass(9_000);
  expect(world.started).toEqual(['db/0 2']);
});

test.each<[string, (version: number) => Service[]]>([
  ['a migration', (version) => [service('api', version, { run: 'exit 0', completes: 'must' })]],
  [
    'a new image on a volume',
    (version) => [service('api', version, { mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] })],
  ],
  ['a new service', (version) => (version === 1 ? [] : [service('api', 1)])],
  ['scaling', (version) => [service('api', version, { instances: version })]],
  ['a new service name', (version) => [service('api', version, { service: { name: `api${version}` } })]],
  [
    'depends_on.restart',
    () => [{ ...service('api', 1), dependsOn: [{ service: 'db', condition: 'healthy', restart: true }] }],
  ],
])('%s waits, and is skipped if the dependency crashes after 8 s', async (_what, others) => {
  const world = await startUpdate((version) => [service('db', version), ...others(version)]);
  await world.pass(8_000);
  world.badImages.add('db:2');

  expect((await world.ended()).apply.steps.map(({ state }) => state)).toEqual(['failed', 'skipped']);
});

test('overlaps in the deployment that removes an explicit delay', async () => {
  const world = await startUpdate((version) =>
    chain(version).map((one) => (version === 1 ? { ...one, update: { steadyMs: 0, watchMs: 0 } } : one)),
  );
  await world.pass(9_000);
  expect(world.started).toHaveLength(names.length);
});
