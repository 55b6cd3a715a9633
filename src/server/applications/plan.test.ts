/** Tests what an application's plan shows and rejects. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { applicationPlanLines } from '../../cli/applications/application-prose.ts';
import { painter } from '../../cli/core/format.ts';
import type { ApplicationInput } from '../../model/application.ts';

const params = { name: 'shop' };
const web = buildService('web', { expose: [{ port: 80 }] });
const routeTo = (guid: string, host = 'shop.example.com') => ({ host, targets: [{ guid, port: 80 }] });
const published = { publish: [{ hostPort: 8080, containerPort: 80 }] };
const linesOf = async (world: ApplicationWorld, spec: ApplicationInput) =>
  applicationPlanLines(await world.plan(spec), painter(false)).join('\n');

test('shows the differences, the placements and the instances that do not fit', async () => {
  const world = await ApplicationWorld.begin();
  const secrets = [{ name: 'shop_key' }];
  await world.up(
    buildShop([buildService('web', { secrets }), buildService('old'), buildService('same')], {
      secrets: [buildSecret('shop_key', '1')],
    }),
  );
  const next = buildShop(
    [
      buildService('web', {
        image: 'web:2',
        env: [{ name: 'A', value: 'hidden' }],
        secrets,
        expose: [{ port: 80 }],
      }),
      { ...buildService('big', { memoryMb: 1_500, instances: 2 }), dialled: [{ port: 5001, by: 'web' }] },
      buildService('more', { memoryMb: 1_000, mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] }),
      buildService('same'),
    ],
    { secrets: [buildSecret('shop_key', '2')], routes: [routeTo('shop_web')] },
  );
  expect(await linesOf(world, next)).toMatchInlineSnapshot(`
    "Changes to shop:
      ~ service web
          image web:1 → web:2
          env A added
          secret shop_key changed
          exposed ports none → 80
          replaces: shop_web/0 on a
      + service big
          image: big:1
          instances: 2
          opens port 5001 for web
          starts: shop_big/0 on b
          CANNOT BE SCHEDULED: shop_big/1: insufficient resources: memory; the closest match is a, which is missing 708 MiB memory
      + service more
          image: more:1
          instances: 1
          starts: shop_more/0 on a
      - service old
          stops: shop_old/0 on a
      + route shop.example.com
          routes to: shop_web:80
      + volume data
      ~ secret shop_key changed
      unchanged: same"
  `);
});

test('shows manual changes and rejects a stale plan', async () => {
  const world = await ApplicationWorld.begin();
  const spec = buildShop([web]);
  await world.up(spec);
  const { basis } = await world.plan(spec);
  await world.call('updateLrp', { params: { guid: 'shop_web' }, body: { instances: 3 } });
  await world.pass(2_000);
  expect(await linesOf(world, spec)).toMatch(/instances 3 → 1\n.*stops: shop_web\/1.*shop_web\/2/);
  await expect(world.call('applyApplication', { params, body: { spec, basis } })).rejects.toThrow(
    'shop has changed since the plan was created',
  );
  await world.up(spec);
  expect(world.lrp('web')?.instances).toBe(1);
});

test('in a large cluster, plans an update on a few cells and falls back to all if they lack capacity', async () => {
  const world = await ApplicationWorld.begin();
  for (let place = 0; place < 70; place++) await world.setCell(`c${place}`, true);
  const sized = (memoryMb: number) => buildShop([buildService('web', { memoryMb, instances: 3 })]);
  await world.up(sized(1_200));
  const { moves = [], unplaced } = (await world.plan(sized(1_300))).services[0] ?? {};
  expect([new Set(moves.map(({ to }) => to)).size, unplaced]).toEqual([3, []]);
  expect((await world.plan(sized(3_000))).services[0]?.unplaced[0]?.refusal.cells).toBe(72);
});

test('a volume must be populated before a service starts on it', async () => {
  const world = await ApplicationWorld.begin();
  const service = buildService('web', { mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] });
  const spec = buildShop([service], {
    volumes: [{ name: 'data', fill: { folder: './data', digest: 'one' } }],
  });
  expect((await world.plan(spec)).volumes).toMatchObject([{ action: 'fill', folder: './data' }]);
  await expect(world.apply(spec)).rejects.toThrow('volume shop/data must first be populated from ./data');
  expect(world.state.applications.size).toBe(0);
});

test('volumes get their driver and their standby copy', async () => {
  const world = await ApplicationWorld.begin();
  const driver = { name: 'local', options: { type: 'nfs', device: 'nas:/shop' } };
  const spec = buildShop([], {
    volumes: [
      { name: 'nfs', driver },
      { name: 'data', standby: { everyMs: 60_000 } },
    ],
  });
  await world.up(spec);
  expect([...world.state.volumes.all.values()].map(({ value }) => value)).toMatchObject([
    { name: 'nfs', driver },
    { name: 'data', standby: { everyMs: 60_000 } },
  ]);
  expect((await world.plan(spec)).hasChanges).toBe(false);
  await expect(world.plan(buildShop([], { volumes: [{ name: 'data', driver }] }))).rejects.toThrow(
    'already exists without a driver',
  );
});

test('rejects inconsistent specs and resources that belong to others', async () => {
  const world = await ApplicationWorld.begin();
  await world.call('desireLrp', {
    body: { guid: 'shop_mine', image: 'x', expose: [{ port: 80 }], service: published },
  });
  await world.call('desireLrp', {
    body: { guid: 'cache', domain: 'shop', image: 'x', expose: [{ port: 80 }] },
  });
  await world.call('addRoute', {
    body: { name: 'taken.example.com', targets: [{ guid: 'shop_mine', port: 80 }] },
  });
  await world.call('setSecret', { params: { name: 'shop_mine' }, body: { base64: 'YQ==' } });
  const port = (name: string) =>
    buildService(name, { service: { name, publish: [{ hostPort: 9000, containerPort: 80 }] } });
  const large = { kind: 'file', name: 'shop_large', base64: 'AAAA'.repeat(200_000) } as const;
  const cases: [ApplicationInput, string][] = [
    [
      { ...buildShop([]), name: 'other' },
      'the URL path specifies shop, but the request body specifies other',
    ],
    [buildShop([web, web]), 'service shop_web is specified twice'],
    [
      buildShop([buildService('a', {}, { b: 'started' }), buildService('b', {}, { a: 'started' })]),
      'cycle detected: a, b',
    ],
    [
      buildShop([buildService('a', {}, { web: 'completed' }), web]),
      'web is configured to restart whenever it exits',
    ],
    [buildShop([buildService('a', { domain: 'default' })]), 'the domain of service a must be shop'],
    [buildShop([web], { routes: [routeTo('shop_mine')] }), 'which is not a service in application shop'],
    [buildShop([], { secrets: [buildSecret('db', 'x')] }), 'must begin with shop_'],
    [buildShop([], { secrets: [large] }), 'is 600000 bytes'],
    [
      buildShop([], { secrets: [{ kind: 'secret', name: 'theirs', external: true }] }),
      'secret "theirs" not found',
    ],
    [
      buildShop([], { secrets: [buildSecret('shop_mine', 'b')] }),
      'exists with a different value, and was not created by shop',
    ],
    [
      buildShop([], { volumes: [{ name: 'data', external: true }] }),
      'volume shop/data is declared as external, but was not found',
    ],
    [
      buildShop([], { externalNetworks: ['proxy'] }),
      'network proxy is declared as external, but was not found',
    ],
    [buildShop([buildService('mine')]), 'a service with that name already exists outside shop'],
    [buildShop([buildService('cache')]), 'service cache: the name "cache" is already in use'],
    [
      buildShop([buildService('a', { service: published })]),
      'service a: port 8080 is already in use: shop_mine publishes it',
    ],
    [buildShop([port('a'), port('b')]), 'service b: port 9000 is already in use: shop_a publishes it'],
    [
      buildShop([web], { routes: [routeTo('shop_web', 'taken.example.com')] }),
      'route taken.example.com is already in use',
    ],
  ];
  for (const [spec, message] of cases) await expect(world.plan(spec)).rejects.toThrow(message);
});

test('shows what is stored for an application without services', async () => {
  const world = await ApplicationWorld.begin();
  const middlewares = { auth: { 'basicauth.users': 'ann:x' } };
  expect(await linesOf(world, buildShop([], { middlewares }))).toBe(
    'New application shop:\n  + middleware auth',
  );
  expect(await linesOf(world, buildShop([]))).toContain('name and history are stored');
});
