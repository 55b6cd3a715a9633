/** Every route write reloads HAProxy, so a deployment batches them. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
  stepsOf,
} from '../../../test/kit/applications/application-world.ts';

const expose = [{ port: 80 }];
const route = (host: string, service = 'web', more = {}) => ({
  host,
  targets: [{ guid: `shop_${service}`, port: 80 }],
  ...more,
});
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const writes = ({ state }: ApplicationWorld): number =>
  new Set([...state.edge.routes.values()].map(({ revision }) => revision)).size;

test('routes are added in one write and removed in one write, with an event for each', async () => {
  const world = await ApplicationWorld.begin();
  const shop = (count: number) =>
    buildShop([buildService('web', { expose })], {
      routes: numbers(count).map((at) => route(`r${at}.test`)),
    });
  await world.up(shop(30));
  expect([world.state.edge.routes.size, writes(world)]).toEqual([30, 1]);
  const sizes = new Set<number>();
  world.server.replica.subscribe((_touched, state) => sizes.add(state.edge.routes.size));
  await world.up(shop(2));
  expect([...sizes]).toEqual([30, 2]);
  const events = [...world.state.events.values()].filter(({ type }) => type.startsWith('route.'));
  expect(events.length).toBe(58);
});

test('a route that was taken concurrently fails without affecting the others', async () => {
  const world = await ApplicationWorld.begin();
  await world.call('desireLrp', { body: { guid: 'other', image: 'other:1', expose } });
  await world.apply(
    buildShop([buildService('web', { expose })], {
      routes: ['a', 'b', 'c'].map((one) => route(`${one}.test`)),
    }),
  );
  await world.call('addRoute', { body: { name: 'b.test', targets: [{ guid: 'other' }] } });
  expect(stepsOf(await world.ended()).slice(1)).toEqual([
    'a.test create done',
    'b.test create failed',
    'c.test create done',
  ]);
  expect(world.state.edge.routes.get('b.test')?.value.targets).toMatchObject([{ guid: 'other' }]);
});

test('batches the routes of services that become healthy in sequence, except routes with access rules', async () => {
  const world = await ApplicationWorld.begin();
  const services = numbers(4).map((at) =>
    buildService(`s${at}`, { expose }, at === 0 ? {} : { [`s${at - 1}`]: 'healthy' }),
  );
  const routes = [
    route('first.test', 's0'),
    route('guard.test', 's1', { allowFrom: ['10.0.0.0/8'] }),
    route('second.test', 's1'),
    ...numbers(11).map((at) => route(`r${at}.test`, 's3')),
  ];
  await world.apply(buildShop(services, { routes }));
  await world.until(() => world.state.edge.routes.has('guard.test'));
  expect([...world.state.edge.routes.keys()]).toEqual(['first.test', 'guard.test']);
  expect((await world.ended()).state).toBe('up');
  expect(world.state.edge.routes.size).toBe(14);
});
