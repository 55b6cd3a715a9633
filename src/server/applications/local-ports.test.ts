import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import type { PublishedPort } from '../../model/service.ts';

const port = (hostPort: number, more: Partial<PublishedPort> = {}) => ({
  hostPort,
  containerPort: 80,
  ...more,
});
const shopOf = (publish: ReturnType<typeof port>[], more = {}) =>
  buildShop([buildService('web', { service: { publish } })], more);
const modesIn = (world: ApplicationWorld) => world.lrp('web')?.service?.publish?.map(({ mode }) => mode);

test("a migrated application's ports stay local in later deployments, unless the file says ingress", async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shopOf([port(8080)], { localPorts: true }));
  expect(await world.plan(shopOf([port(8080)]))).toMatchObject({ hasChanges: false });

  await world.up(shopOf([port(8080, { mode: 'ingress' }), port(8081), port(8082, { hostOnly: true })]));
  expect(modesIn(world)).toEqual(['ingress', 'local', undefined]);

  await world.up(shopOf([port(8080)]));
  expect(modesIn(world)).toEqual(['local']);
});

test('other applications store no mode, so that an older release can still read them', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shopOf([port(8080, { mode: 'ingress' }), port(8081)]));
  expect(modesIn(world)).toEqual([undefined, undefined]);
});
