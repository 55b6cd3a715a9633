/** Tests how manual changes interact with Git deployments. */
import { expect, test } from 'vitest';
import { buildService, buildShop } from '../../../test/kit/applications/application-world.ts';
import { begin, params, shop, url } from '../../../test/kit/applications/follow-fixture.ts';
import { buildCell } from '../../../test/kit/builders.ts';
import { SkepError } from '../../base/core/errors.ts';
import { featureFields } from '../../model/host-features.ts';
import type { CellId } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { presenceKey } from '../../store/core/keys.ts';

test('rolling back a service mid-deployment pauses Git deployments and explains how to resume', async () => {
  const { world, problems } = await begin();
  world.git.push(shop(2));
  await world.until(() => world.lrp('web')?.image === 'web:2');
  const { notes } = await world.call('steerUpdate', { params: { guid: 'shop_web', order: 'abort' } });
  world.git.push(shop(3));
  await world.pass(30_000);
  expect([world.lrp('web')?.image, problems()]).toEqual(['web:1', ['follow.paused']]);
  expect(notes?.join()).toContain('skep app resume shop');
});

test('a commit that unmounts a volume still needs approval after the application was taken down', async () => {
  const on = (volume: string) =>
    buildShop([buildService('web', { mounts: [{ kind: 'volume', volume, path: '/data' }] })]);
  const { world, push, steer } = await begin(on('data'));
  expect(await push(on('other'))).toMatchObject({ state: 'waiting' });
  await world.call('removeApplication', { params, query: {} });
  await world.until(() => world.lrp('web') === undefined);
  expect(await steer('resume')).toMatchObject({
    state: 'waiting',
    text: expect.stringContaining('no longer mounts volume shop/data'),
  });
});

test('a new password is not listed as a manual change, since commits do not revert it', async () => {
  const { world, push, view } = await begin();
  const set = (value: string) =>
    world.call('setSecret', { params: { name: 'shop_key' }, query: {}, body: { base64: btoa(value) } });
  await set('one');
  const secrets = [{ kind: 'secret', name: 'shop_key', external: true } as const];
  await push(buildShop([buildService('web', { secrets: [{ name: 'shop_key' }] })], { secrets }));
  await set('two');
  await world.until(() => world.lrp('web')?.secrets?.[0]?.version === 2);
  expect((await view())?.byHand).toEqual([]);
});

test('rejects the rehearse option on a cluster that cannot run rehearsals', async () => {
  const { world, view } = await begin();
  const features = featureFields(['serviceNetworking']);
  for (const cellId of ['a', 'b'])
    await world.server.put(presenceKey(cellId as CellId), encode('presence', buildCell(cellId, features)));
  await expect(world.call('setFollow', { params, body: { url, rehearse: true } })).rejects.toThrow(
    'service networking is not available on any host',
  );
  expect((await view())?.rehearse).toBe(false);
});

test('falls back from a branch to a tag only on a manual sync, then keeps using the tag', async () => {
  const { world, view, steer, push } = await begin();
  world.git.delay = async (_signal, { isTag }) => {
    if (!isTag) throw new SkepError('ResourceNotFound', 'no such branch');
  };
  await world.pass(20_000);
  expect((await view())?.failure?.text).toContain('no such branch');
  await steer('sync');
  world.git.delay = undefined;
  await push(shop(2));
  expect([world.lrp('web')?.image, world.git.asked.at(-1)?.isTag]).toEqual(['web:2', true]);
});
