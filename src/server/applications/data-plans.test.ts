/** Tests how `skep up` plans and handles snapshots and the pauses for standby copies. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { mountOf } from '../../../test/kit/volumes/volume-play.ts';
import type { Caller } from '../../api/access.ts';
import { applicationPlanLines } from '../../cli/applications/application-prose.ts';
import { painter } from '../../cli/core/format.ts';
import type { ApplicationInput } from '../../model/application.ts';
import type { Volume } from '../../model/volume.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { volumeOf } from '../../store/core/volumes.ts';

const shop = (image: string, more: Partial<ApplicationInput> = {}) =>
  buildShop([buildService('db', { image, mounts: [mountOf('data')] })], more);

/** Deploys the shop with 5 GiB of data. `canSnapshot` applies only to the volume's home. */
async function running(canSnapshot: boolean) {
  const world = await ApplicationWorld.begin();
  await world.up(shop('db:1'));
  const volume = volumeOf(world.state, { domain: 'shop', name: 'data' }) as Volume;
  for (const cell of ['a', 'b'])
    await world.setCell(cell, true, {
      volumeDisk: { folder: '/v', freeMb: 9_000, canSnapshot: canSnapshot || cell !== volume.home },
    });
  const writers = [{ lrp: 'shop_db', lrpEpoch: world.lrp('db')?.epoch ?? '', definition: 1 }];
  const written = { ...volume, isNew: undefined, bytes: 5 * 2 ** 30, writers };
  await world.server.put(volumeKey(volume), encode('volume', written));
  const lines = async (wish: Parameters<typeof world.plan>[0]) =>
    applicationPlanLines(await world.plan(wish), painter(false)).join('\n');
  return { world, lines, other: volume.home === 'a' ? 'b' : 'a' };
}

test('noSnapshot survives a leader change and applies to one update only', async () => {
  const { world, lines } = await running(true);
  expect(await lines(shop('db:2'))).toContain(
    'takes a snapshot while the old instance is running: shop/data',
  );
  const wish = { spec: shop('db:2'), noSnapshot: true };
  expect(await lines(wish)).toContain('the data of volume shop/data cannot be rolled back');
  expect(await lines(wish)).not.toContain('takes a snapshot');
  await world.apply(wish);
  await world.elect();
  expect((await world.ended()).apply.noSnapshot).toBeUndefined();
  expect(world.lrp('db')).toMatchObject({ generation: 2, noSnapshotFor: 2 });
  await world.up(shop('db:3'));
  expect([world.lrp('db')?.generation, world.lrp('db')?.noSnapshotFor]).toEqual([3, undefined]);
});

test('noSnapshot is rejected for an application user', async () => {
  const { world } = await running(true);
  const input = { params: { name: 'shop' }, body: { spec: shop('db:2'), noSnapshot: true } };
  const ci: Caller = {
    name: 'ci',
    actor: 'ci',
    roles: ['deployer'],
    application: 'shop',
    how: 'certificate',
    address: '',
  };
  await expect(world.call('planApplication', input, ci)).rejects.toThrow(
    'not allowed to skip the pre-update snapshot',
  );
});

test('the plan estimates the pause for a new standby copy, but only once', async () => {
  const { world, lines, other } = await running(false);
  const withCopy = shop('db:1', { volumes: [{ name: 'data', standby: {} }] });
  const text = await lines(withCopy);
  expect(text).toContain('pauses the containers for about 17 s. This exceeds the pause limit of 5 s.');
  expect(text).toMatch(new RegExp(`"pauseLimitMs: 26000".*skep volume move shop/data ${other};`));
  await world.up(withCopy);
  expect(await lines({ ...withCopy, services: shop('db:2').services })).not.toContain('pause');
});
