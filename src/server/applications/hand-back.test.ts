import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { buildOriginal } from '../../../test/kit/applications/original-containers.ts';
import type { HandBackPhase, OriginalContainer } from '../../model/migration.ts';
import type { Volume } from '../../model/volume.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { volumeOf } from '../../store/core/volumes.ts';

const params = { name: 'shop' };
const data = { domain: 'shop', name: 'data' };
const shop = (image = 'db:1', password = 'one') =>
  buildShop(
    [
      buildService('db', {
        image,
        secrets: [{ name: 'shop_password' }],
        mounts: [{ kind: 'volume', volume: 'data', path: '/data' }],
      }),
    ],
    { secrets: [buildSecret('shop_password', password)] },
  );

async function setUp() {
  const world = await ApplicationWorld.begin();
  const mounts = [{ source: '/srv/data', target: '/data', volume: 'data' }];
  return {
    world,
    save: (isRunning = true, fields: Partial<OriginalContainer> = {}) =>
      world.call('saveMigration', {
        params,
        body: {
          host: 'a',
          project: 'shop',
          isRunning,
          containers: [buildOriginal('db', { mounts, ...fields })],
        },
      }),
    get: () => world.call('getMigration', { params }),
    down: () => world.call('removeApplication', { params, query: {} }).then(() => world.ended()),
    advance: async (phase: HandBackPhase, id?: string) =>
      (
        await world.call('advanceHandBack', {
          params,
          body: {
            phase,
            id,
            volumes: [{ name: 'data', data: volumeOf(world.state, data)?.data ?? '', isCopied: true }],
          },
        })
      ).id,
    changeVolume: (fields: Partial<Volume>) =>
      world.server.put(
        volumeKey(data),
        encode('volume', { ...(volumeOf(world.state, data) as Volume), ...fields }),
      ),
  };
}

async function migrate() {
  const tools = await setUp();
  await tools.save();
  await tools.world.up(shop());
  return tools;
}

test('a repeated migration keeps the original restart policy and its first deployment', async () => {
  const { save, get } = await migrate();
  const { migration } = await get();
  expect(migration.deployed?.images).toMatchObject([{ service: 'db', image: 'db:1' }]);

  await save(true, { restart: 'unless-stopped', shouldRun: false });
  expect((await get()).migration).toEqual(migration);
});

test('an application that ran before its record was saved counts as deployed', async () => {
  const { world, save, get } = await setUp();
  await world.up(shop());
  await save(false);
  expect((await get()).changes).toEqual(['the migration may have updated the images']);
});

test('reports changed images and secrets, even after the application is taken down', async () => {
  const { world, get, down } = await migrate();
  expect((await get()).changes).toEqual([]);

  await world.up(shop('db:2', 'two'));
  const changes = ['db uses db:2 instead of db:1', 'secret shop_password has changed'];
  expect((await get()).changes).toEqual(changes);
  await down();
  expect((await get()).changes).toEqual(changes);
});

test('copying begins only when every writer is confirmed stopped', async () => {
  const { world, down, advance } = await migrate();
  await expect(advance('copying')).rejects.toThrow('shop_db has not stopped');
  await down();

  const home = volumeOf(world.state, data)?.home ?? '';
  await world.setCell(home, false);
  await expect(advance('copying')).rejects.toThrow(`host ${home} is down`);
  await world.setCell(home, true);

  const id = await advance('copying');
  await world.call('desireTask', { body: { guid: 'late', domain: 'shop', image: 'db:1' } });
  await expect(advance('swapping', id)).rejects.toThrow('task late has not finished');
});

test('a copy is rejected after a deployment, a newer attempt or a change of data', async () => {
  const { world, down, advance, changeVolume } = await migrate();
  await down();
  const first = await advance('copying');
  await world.up(shop());
  await down();
  await expect(advance('swapping', first)).rejects.toThrow('was cancelled');

  const [second, third] = [await advance('copying'), await advance('copying')];
  await expect(advance('swapping', second)).rejects.toThrow('was cancelled');
  await changeVolume({ data: 'restored' });
  await expect(advance('swapping', third)).rejects.toThrow('shop/data changed');
});

test('after the swap begins, only a new migration without outdated volumes can deploy', async () => {
  const { world, save, get, down, advance } = await migrate();
  await down();
  const id = await advance('swapping', await advance('copying'));
  for (const attempt of [() => world.apply(shop()), save, () => advance('copying')])
    await expect(attempt()).rejects.toThrow('was handed back');

  for (const phase of ['starting', 'done', 'swapping'] as const) await advance(phase, id);
  expect((await get()).migration.handBack?.phase).toBe('done');
  await save();
  await expect(world.apply(shop())).rejects.toThrow('the data in shop/data is from before');

  await world.call('removeVolume', { params: data, query: {} });
  await save();
  expect((await get()).migration.deployed).toBeUndefined();
  expect(await world.apply(shop())).toBeDefined();
});

test('forgetting the application deletes the record', async () => {
  const { world, get } = await migrate();
  await world.call('removeApplication', { params, query: { forget: 'true' } });
  await expect(get()).rejects.toThrow('there is no record');
});
