/** Tests routes that take their port from the image. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
  stepsOf,
} from '../../../test/kit/applications/application-world.ts';
import { imagePort } from '../../model/route.ts';

const shop = (image: string) =>
  buildShop([buildService('web', { image, service: { name: 'web' } })], {
    routes: [{ host: 'shop.test', targets: [{ guid: 'shop_web', port: imagePort }] }],
  });

async function begin(): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  world.imagePorts.set('web:1', [80]).set('web:2', [81]).set('two:1', [80, 443]);
  return world;
}

const portOf = (world: ApplicationWorld) => world.state.edge.routes.get('shop.test')?.value.targets[0]?.port;

test("the route uses the image's only port, and follows it through an update and a rollback", async () => {
  const world = await begin();
  expect((await world.plan(shop('web:1'))).routes[0]?.differences).toEqual([
    { field: 'leads to', after: 'shop_web on the port exposed by its image' },
  ]);
  expect([(await world.up(shop('web:1'))).state, portOf(world)]).toEqual(['up', 80]);
  expect((await world.plan(shop('web:1'))).hasChanges).toBe(false);
  expect([(await world.up(shop('web:2'))).state, portOf(world)]).toEqual(['up', 81]);
  expect([(await world.up({ to: 1 })).state, portOf(world)]).toEqual(['up', 80]);
});

test.each([
  ['two:1', 'exposes ports 80, 443, so the route must specify a port: {name: shop.test, port: 80}'],
  ['none:1', 'exposes no TCP ports'],
])('the route fails for image %s and explains why', async (image, text) => {
  const world = await begin();
  const view = await world.up(shop(image));
  expect(stepsOf(view)).toEqual(['web create done', 'shop.test create failed']);
  expect(view.why).toContain(text);
});
