/** What the data guards do when a host that could hold the data does not respond. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { begin, shop } from '../../../test/kit/applications/follow-fixture.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { whyDataNeedsPerson } from './image-data.ts';

const guid = 'shop_web' as ProcessGuid;
const { signal } = new AbortController();

test('the plan of an update names the host that runs the service and did not respond', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shop(1));
  const uncheckedHosts = [world.instance('web')?.cellId];
  world.silentImages.add('web:1');

  expect((await world.plan(shop(2))).services).toMatchObject([{ uncheckedHosts }]);
  expect((await world.plan(shop(1))).services[0]?.uncheckedHosts).toBeUndefined();
});

test('the plan of a first deployment names the hosts that could have the image', async () => {
  const world = await ApplicationWorld.begin();
  world.silentImages.add('web:1');

  expect((await world.plan(shop(1))).services).toMatchObject([{ uncheckedHosts: ['a', 'b'] }]);
});

test('a Git deployment waits until the host responds', async () => {
  const { world, settled, view } = await begin();
  world.silentImages.add('web:1');
  world.git.push(shop(2), 'Update the web');
  await world.pass(60_000);
  expect(world.lrp('web')?.image).toBe('web:1');
  expect(JSON.stringify(await view())).toContain('could not check whether web stores data');

  world.silentImages.clear();
  expect(await settled()).toMatchObject({ state: 'applied' });
  expect(world.lrp('web')?.image).toBe('web:2');
});

test("an automatic update checks a sidecar's image, even if the instance has not reported its VOLUME", async () => {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('web', { sidecars: [{ name: 'cache', image: 'cache:1' }] })]));
  const why = () =>
    whyDataNeedsPerson(world.context, world.state.desired.get(guid)?.value ?? expect.unreachable(), signal);
  expect(await why()).toBeUndefined();

  world.imageVolumes.set('cache:1', ['/data']);
  expect(await why()).toContain('cache:/data');

  world.silentImages.add('cache:1');
  await expect(why()).rejects.toMatchObject({ code: 'Unavailable' });
});
