import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { buildOriginal } from '../../../test/kit/applications/original-containers.ts';
import { applicationSpecSchema } from '../../model/application.ts';
import type { CellId } from '../../model/ids.ts';
import { movedToPool, type Volume } from '../../model/volume.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { volumesToClaim } from '../applications/data-owner.ts';
import { volumesFor } from './cell-view.ts';
import { refuseSources } from './move-plan.ts';
import { isComposeOwned, mayDetach, outdatedBy } from './ownership.ts';

const params = { name: 'shop' };
const id = { domain: 'shop', name: 'data' };
const shop = buildShop([buildService('db', { mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] })]);

const spec = applicationSpecSchema.parse(shop);

async function migrate() {
  const world = await ApplicationWorld.begin();
  const containers = [
    buildOriginal('db', { mounts: [{ source: '/srv/data', target: '/data', volume: 'data' }] }),
  ];
  await world.call('saveMigration', {
    params,
    body: { host: 'a', project: 'shop', isRunning: true, containers },
  });
  await world.up(shop);

  const volume = () => volumeOf(world.state, id) as Volume;
  const change = (fields: Partial<Volume>) =>
    world.server.put(volumeKey(id), encode('volume', { ...volume(), ...fields }));
  await change({ isNew: undefined, ended: { import: { id: 'x', at: 0, outcome: 'done', text: '' } } });
  return {
    world,
    volume,
    change,
    adopt: (set = volume().data) => change({ adopted: { name: 'shop_data', cellId: 'a' as CellId, set } }),
    down: (query = {}) => world.call('removeApplication', { params, query }).then(() => world.ended()),
    rollBack: () => world.call('releaseVolumes', { params, body: { isRollback: true } }),
  };
}

test('after a failed migration, its copy is neither deployed nor moved, even once the record is forgotten', async () => {
  const { world, volume, down, rollBack } = await migrate();
  await expect(rollBack()).rejects.toThrow('still running');
  await down();
  await rollBack();
  await expect(world.apply(shop)).rejects.toThrow('shop/data may lack');
  expect(() => refuseSources(world.state, [volume()])).toThrow('Docker Compose has the current data');

  await world.call('removeApplication', { params, query: { forget: 'true' } });
  expect(() => volumesToClaim(world.state, spec, {})).toThrow('shop/data may lack');
  for (const choice of [{ preferredHost: 'a' }, { empty: ['data'] }, { refill: ['data'] }])
    expect(volumesToClaim(world.state, spec, choice)).toEqual([volume()]);
});

test('a Docker volume that both sides use in turn can be deployed again, which makes Skep its owner', async () => {
  const { world, volume, adopt, down, rollBack } = await migrate();
  await adopt();
  await down();
  await rollBack();
  expect(volumesFor(world.state, volume().home as CellId, []).records).toMatchObject([
    { isComposeOwned: true },
  ]);
  await world.up(shop);
  expect(isComposeOwned(world.state, volume())).toBe(false);
});

test('an original that runs while the application is down outdates its copy, but does not own it', async () => {
  const { world, volume, change, down } = await migrate();
  expect(outdatedBy(world.state, 'a', 'shop', 'db')).toEqual([]);
  await down();
  expect(outdatedBy(world.state, 'b', 'shop', 'db')).toEqual([]);
  expect(outdatedBy(world.state, 'a', 'shop', 'db')).toEqual([volume()]);

  await change({ owner: 'both' });
  await expect(world.apply(shop)).rejects.toThrow('shop/data may lack');
  expect(isComposeOwned(world.state, volume())).toBe(false);
});

test('a hand-back records the owner. Without that, its record tells, unless a pool has taken the data since', async () => {
  const { world, volume, change, adopt, down } = await migrate();
  await adopt();
  await down();
  const volumes = [{ name: 'data', data: volume().data, isCopied: false }];
  const { id } = await world.call('advanceHandBack', { params, body: { phase: 'copying', volumes } });
  await world.call('advanceHandBack', { params, body: { phase: 'swapping', id } });
  expect(volume().owner).toBe('compose');

  await change({ owner: undefined });
  expect(isComposeOwned(world.state, volume())).toBe(true);
  await adopt(movedToPool);
  expect(isComposeOwned(world.state, volume())).toBe(false);
});

test('a volume that was adopted earlier is detached only at a planned stop, and if nothing else mounts it', async () => {
  const { world, volume, adopt, down } = await migrate();
  await adopt();
  const originals = [{ name: 'db', project: 'shop' }, { name: 'shop_db.1.x' }];
  const may = (isPlannedStop: boolean, mountedBy: Parameters<typeof mayDetach>[2]['mountedBy'] = originals) =>
    mayDetach(world.state, volume(), { isPlannedStop, mountedBy });
  expect([may(true), may(false)]).toEqual([true, false]);
  expect([may(true, [{ name: 'backup' }]), may(true, [{ name: 'shop-db-1', project: 'other' }])]).toEqual([
    false,
    false,
  ]);
  await down();
  expect(may(true)).toBe(false);
});

test('a migration can be finished only with a backup, while Skep runs the application', async () => {
  const { world, down, rollBack } = await migrate();
  const obstacle = async () => (await world.call('getMigration', { params })).leftovers?.obstacle?.text;
  expect(await obstacle()).toContain('no backup');
  await down();
  expect(await obstacle()).toContain('it is down');
  await rollBack();
  expect(await obstacle()).toContain('Compose has its current data');
});
