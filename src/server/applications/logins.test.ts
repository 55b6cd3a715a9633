/** Tests application routes that use forward auth. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';

const networks = [{ name: 'proxy' }];
const shop = (guid: string, more = {}, port = 9_091) =>
  buildShop([buildService('web', { ports: [80], ...more }), buildService('auth', { ports: [9_091] })], {
    routes: [
      {
        host: 'shop.test',
        targets: [{ guid: 'shop_web', port: 80 }],
        forwardAuth: { guid, port, path: '/check' },
      },
    ],
  });

async function begin(): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  await world.call('updateSettings', { body: { networks: ['proxy'] } });
  await world.call('desireLrp', { body: { guid: 'sso', image: 'sso:1', ports: [9_091], networks } });
  return world;
}

test('the plan shows the auth service, and a second plan has no changes', async () => {
  const world = await ApplicationWorld.begin();
  expect((await world.plan(shop('shop_auth'))).routes[0]?.differences).toContainEqual({
    field: 'settings',
    after: 'forward auth via shop_auth:9091/check',
  });
  expect((await world.up(shop('shop_auth'))).state).toBe('up');
  expect(world.state.edge.routes.get('shop.test')?.value.forwardAuth?.guid).toBe('shop_auth');
  expect((await world.plan(shop('shop_auth'))).hasChanges).toBe(false);
});

test('an application can only use an external auth service that it can already reach', async () => {
  const world = await begin();
  await expect(world.plan(shop('nobody'))).rejects.toThrow('nobody, which is not running');
  await expect(world.plan(shop('sso', { networks }, 22))).rejects.toThrow('does not expose port 22');
  await expect(world.plan(shop('sso'))).rejects.toThrow('sso, which is not accessible from shop');
  expect((await world.plan(shop('sso', { networks }))).hasChanges).toBe(true);

  const name = 'login.test';
  await world.call('addRoute', { body: { name, targets: [{ guid: 'sso' }], allowFrom: ['10.0.0.0/8'] } });
  await expect(world.plan(shop('sso'))).rejects.toThrow('sso, which is not accessible from shop');
  await world.call('changeRoute', { body: { name, allowFrom: null } });
  expect((await world.up(shop('sso'))).state).toBe('up');
  // The application must remain deployable while its auth service has problems.
  await world.call('removeRoute', { query: { name } });
  expect((await world.plan(shop('sso'))).hasChanges).toBe(false);
});

test('warns when removing an auth service that a route still uses', async () => {
  const world = await begin();
  await world.up(shop('shop_auth'));
  const forwardAuth = { guid: 'shop_auth', path: '/check' };
  await world.call('addRoute', { body: { name: 'other.test', targets: [{ guid: 'sso' }], forwardAuth } });
  expect((await world.plan(buildShop([]))).warnings).toEqual([
    'shop_auth provides forward auth for other.test. Without this service, all requests to the affected routes are denied',
  ]);
});

test.each([
  ['a new path', '/admin', 80],
  ['a route whose port changes', '', 81],
])('access rules for %s are in place before the first new instance starts', async (_what, path, port) => {
  const world = await ApplicationWorld.begin();
  const open = { host: 'shop.test', targets: [{ guid: 'shop_web', port: 80 }] };
  await world.up(buildShop([buildService('web', { ports: [80, 81] })], { routes: [open] }));
  const guarded = { ...open, path, targets: [{ guid: 'shop_web', port }], allowFrom: ['10.0.0.0/8'] };
  const routes = path === '' ? [guarded] : [open, guarded];
  await world.apply(buildShop([buildService('web', { ports: [80, 81], image: 'web:2' })], { routes }));
  await world.until(() => world.lrp('web')?.image === 'web:2');
  const stored = () => world.state.edge.routes.get(`shop.test${path}`)?.value;
  expect(stored()).toMatchObject({ allowFrom: ['10.0.0.0/8'], targets: [{ port: 80 }] });
  await world.until(() => world.state.applications.get('shop')?.value.apply.endedAt !== undefined);
  expect(stored()).toMatchObject(guarded);
});

test('an update plan warns about an edge host whose agent is down', async () => {
  const world = await ApplicationWorld.begin();
  await world.call('setEdge', { body: { hosts: ['a', 'b'] } });
  await world.up(shop('shop_auth'));
  const next = shop('shop_auth', { image: 'web:2' });
  const body = { kind: 'update', guid: 'shop_web', change: { image: 'web:2' } } as const;
  const warnings = async () => [
    (await world.plan(next)).warnings,
    (await world.call('plan', { body })).warnings,
  ];
  expect(await warnings()).toEqual([[], []]);
  await world.setCell('b', false);
  const warned = [expect.stringMatching(/^the agent on edge host b is down/)];
  expect(await warnings()).toEqual([warned, warned]);
});
