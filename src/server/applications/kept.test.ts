/** Tests `skep up SERVICE` and services whose profile is inactive. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
  stepsOf,
} from '../../../test/kit/applications/application-world.ts';
import type { ProcessGuid } from '../../model/ids.ts';

const expose = [{ port: 80 }];
const to = (...names: string[]) => names.map((name) => ({ guid: `shop_${name}`, port: 80 }));
const mounts = (volume: string) => [{ kind: 'volume' as const, volume, path: '/data' }];
const images = (world: ApplicationWorld) => ['db', 'web', 'worker'].map((name) => world.lrp(name)?.image);
const routes = ({ state }: ApplicationWorld) =>
  [...state.edge.routes]
    .map(([name, { value }]) => `${name} ${value.targets.map(({ guid }) => guid).join()}`)
    .sort();

const shop = (tag: number, run = 'serve') =>
  buildShop(
    [
      buildService('db', { image: `db:${tag}` }),
      buildService(
        'web',
        { image: `web:${tag}`, expose, secrets: [{ name: 'shop_both' }] },
        { db: 'healthy' },
      ),
      buildService(
        'worker',
        {
          image: `worker:${tag}`,
          run,
          expose,
          secrets: [{ name: 'shop_both' }, { name: 'shop_own' }],
          mounts: mounts(`v${tag}`),
        },
        { db: 'healthy' },
      ),
    ],
    {
      secrets: [buildSecret('shop_both', `${tag}`), buildSecret('shop_own', `${tag}`)],
      volumes: [{ name: `v${tag}` }],
      routes: [
        { host: `web${tag}.test`, targets: to('web') },
        { host: `worker${tag}.test`, targets: to('worker') },
        { host: 'both.test', targets: to('web', 'worker') },
      ],
    },
  );

test('updates only the selected service and its dependencies', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shop(1));
  const worker = world.lrp('worker');
  const request = { spec: shop(2), only: ['web'] };
  expect(await world.plan(request)).toMatchObject({
    secrets: [{ name: 'shop_both' }],
    volumes: [],
    warnings: [
      expect.stringContaining('worker keeps the old value of secret shop_both'),
      expect.stringContaining('route web1.test is kept'),
      expect.stringContaining('route worker1.test is kept'),
    ],
  });
  expect(stepsOf(await world.up(request))).toEqual([
    'db update done',
    'web update done',
    'web2.test create done',
  ]);
  await world.pass(35_000);
  expect(world.lrp('worker')).toEqual(worker);
  expect(routes(world)).toEqual([
    'both.test shop_web,shop_worker',
    'web1.test shop_web',
    'web2.test shop_web',
    'worker1.test shop_worker',
  ]);
  expect((await world.plan(request)).hasChanges).toBe(false);

  await world.up(shop(2));
  expect(images(world)).toEqual(['db:2', 'web:2', 'worker:2']);
  expect(routes(world)).toHaveLength(3);
  await world.up({ to: 2 });
  expect(images(world)).toEqual(['db:2', 'web:2', 'worker:1']);
  expect(routes(world)).toHaveLength(4);
});

test('the revision records the running version of other services, not the one that failed', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shop(1));
  expect((await world.up(shop(2, 'exit 1'))).state).toBe('failed');
  expect((await world.up({ spec: shop(3), only: ['db'] })).state).toBe('up');
  const { spec } = await world.call('getApplicationSpec', {
    params: { name: 'shop' },
    query: { revision: 3 },
  });
  expect(spec.services.map(({ lrp }) => lrp.image)).toEqual(['db:3', 'web:2', 'worker:1']);
});

test('does not remove services, rerun failed jobs or undo manual changes', async () => {
  const world = await ApplicationWorld.begin();
  const job = buildService('job', { run: 'exit 1', completes: 'must' });
  await world.up(buildShop([buildService('web'), buildService('old'), job]));
  const guid = 'shop_old' as ProcessGuid;
  await world.call('updateLrp', { params: { guid }, query: {}, body: { instances: 0 } });
  const spec = buildShop([buildService('web', { image: 'web:2' }), job, buildService('new')]);
  const view = await world.up({ spec, only: ['web'] });
  expect(stepsOf(view)).toEqual(['web update done']);
  expect(view.services.map(({ name }) => name)).toEqual(['web', 'old', 'job']);
  expect(world.lrp('old')?.instances).toBe(0);
  expect(world.started.filter((one) => one.startsWith('job'))).toHaveLength(1);
});

test('rejects a port that an unselected service uses, and warns about a port that stays unexposed', async () => {
  const world = await ApplicationWorld.begin();
  const service = { publish: [{ hostPort: 8080, containerPort: 80 }] };
  await world.up(buildShop([buildService('web'), buildService('old', { expose, service })]));
  const taking = buildShop([buildService('web', { expose, service })]);
  await expect(world.plan({ spec: taking, only: ['web'] })).rejects.toThrow('8080');
  const spec = buildShop([
    buildService('web'),
    { ...buildService('old'), dialled: [{ port: 99, by: 'web' }] },
  ]);
  expect((await world.plan({ spec, only: ['web'] })).warnings).toEqual([
    expect.stringContaining('web connects to port 99 on old, which is not exposed yet'),
  ]);
});

test('a service with an inactive profile keeps its routes and secrets until it is removed', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shop(1));
  const spec = buildShop([buildService('web', { expose })], {
    routes: [{ host: 'both.test', targets: to('web') }],
  });
  const request = { spec, keep: ['worker'] };
  expect(stepsOf(await world.up(request))).toEqual([
    'web update done',
    'db remove done',
    'web1.test remove done',
  ]);
  expect(routes(world)).toEqual(['both.test shop_web,shop_worker', 'worker1.test shop_worker']);
  expect((await world.plan(request)).hasChanges).toBe(false);
  expect((await world.plan({ to: 2 })).hasChanges).toBe(false);
  for (const name of ['worker1.test', 'both.test']) await world.call('removeRoute', { query: { name } });
  await world.call('removeLrp', { params: { guid: 'shop_worker' as ProcessGuid }, query: {} });
  expect((await world.plan(request)).differences).toMatchObject([{ field: 'service worker' }]);
  expect((await world.up(request)).services.map(({ name }) => name)).toEqual(['web']);
});
