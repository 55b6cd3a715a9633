/** What an application restore reverts and what it leaves. The reliability tests cover volumes and images. */

import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
} from '../../../../test/kit/applications/application-world.ts';
import { login, passphrase, target } from '../../../../test/kit/volumes/backup-world.ts';
import { MemoryTarget } from '../../../../test/kit/volumes/memory-target.ts';
import { saveStore } from '../../../../test/sim/store-backups.ts';
import {
  clusterTag,
  manifestFile,
  manifestText,
  repositoryAt,
  storeFile,
  storePath,
} from '../../../model/backup-manifest.ts';
import { backupDefaults } from '../../../model/volume-backup.ts';
import { followKey } from '../../../server/follow/records.ts';
import { encode } from '../../../store/core/codec.ts';
import { clusterBackupKey, clusterBackupKeysKey } from '../../../store/core/keys.ts';
import { sealedPut } from '../../routes/https/sealed.ts';
import { readValue } from '../../secrets/values.ts';

const params = { name: 'shop' };

const shopWith = (value: string, more = {}) =>
  buildShop(
    [
      buildService('web', {
        image: 'web:1.0',
        secrets: [{ name: 'shop_own' }, { name: 'shop_shared' }],
        sidecars: [{ name: 'side', image: `side:${value}` }],
        watchImage: { autoUpdate: '00:00-24:00' },
        ...more,
      }),
    ],
    { secrets: [buildSecret('shop_own', value), buildSecret('shop_shared', value)] },
  );

async function backedUpShop(more = {}) {
  const world = await ApplicationWorld.begin();
  const { clock, bbs, life } = world.server;
  world.registry.set('web:1.0', { digest: `sha256:${'a'.repeat(64)}` });
  await world.up(shopWith('old', more));

  const memory = new MemoryTarget(clock);
  Object.assign(world.context, memory.serverParts());
  const store = memory.open(repositoryAt(target, storePath, login, passphrase));
  const about = {
    release: '1',
    clusterId: 'test',
    at: clock.now(),
    hasMesh: false,
    hosts: [],
    imagesPassword: '',
  };
  const manifest = Buffer.from(manifestText({ ...about, volumes: [], images: [], gaps: [] }));
  await store.create();
  const backup = await store.write(
    { [storeFile]: await saveStore(bbs.store, about.at), [manifestFile]: manifest },
    [clusterTag],
  );

  const keys = await sealedPut(
    world.context,
    clusterBackupKeysKey,
    JSON.stringify({ login, password: passphrase, seed: '' }),
    life.signal,
  );
  await world.server.put(keys.key, keys.value);
  await world.server.put(
    clusterBackupKey,
    encode('clusterBackup', { v: 1, ...backupDefaults, target, since: 0, owner: '', repository: '' }),
  );
  return { world, backup };
}

test('it reverts the definition and its own secrets, but not a shared one, and pauses automatic updates', async () => {
  const { world, backup } = await backedUpShop();
  await world.up(shopWith('new'));
  await world.call('desireLrp', {
    body: { guid: 'other', image: 'other:1', secrets: [{ name: 'shop_shared' }] },
  });

  const { warnings } = await world.call('planAppRestore', { params, body: {} });
  expect(warnings.join('\n')).toMatch(
    /revert .*: shop_own\n.*current values: secret shop_shared\n.*paused .*: web/,
  );
  await world.call('deployRestoredApp', { params, body: { backup } });
  await world.ended();

  const { secrets = [], sidecars, watchImage } = world.lrp('web') ?? {};
  const values = secrets.map(({ name, version = 0 }) =>
    readValue(world.context, { kind: 'secret', name }, version, world.server.life.signal),
  );
  await world.pass(250);
  expect((await Promise.all(values)).join()).toBe('old,new');
  expect([sidecars?.[0]?.image, watchImage?.autoUpdate]).toEqual(['side:old', undefined]);
});

test('it pauses Git deployments, but a copy does not', async () => {
  const { world } = await backedUpShop();
  const source = { url: 'https://git.test/shop', login: 'none', hostKeys: [] };
  const follow = { v: 1, ...params, ...source, at: 0, by: 'ann', turn: 'a', isDue: false, restoredAt: 0 };
  await world.server.put(followKey('shop'), JSON.stringify(follow));
  const paused = () => world.state.follows.get('shop')?.value.paused;

  await world.call('restoreAppData', { params, body: { as: 'rescue', volumes: [] } });
  expect(paused()).toBeUndefined();
  await world.call('restoreAppData', { params, body: { volumes: [] } });
  expect(paused()).toBeDefined();
});

test("it passes today's conflict checks and grants", async () => {
  const service = { name: 'web', publish: [{ hostPort: 8080, containerPort: 80 }] };
  const { world } = await backedUpShop({ service });
  await world.up(shopWith('new'));
  await world.call('desireLrp', { body: { guid: 'other', image: 'other:1', service } });
  await expect(world.call('planAppRestore', { params, body: {} })).rejects.toThrow('8080');

  await world.call('changeGrants', { params, body: {} });
  for (const body of [{}, { as: 'rescue' }])
    await expect(world.call('planAppRestore', { params, body })).rejects.toMatchObject({
      code: 'Unauthorized',
    });
});

test('a copy stays until it is removed, and needs a free name', async () => {
  const { world } = await backedUpShop();
  const start = (as: string) => world.call('restoreAppData', { params, body: { as, volumes: [] } });
  const phase = () => world.state.rehearsals.get('rescue')?.value.phase;

  await start('rescue');
  await world.until(() => phase() === 'kept');
  world.server.clock.set(30 * 86_400_000);
  await world.pass(35_000);
  expect(phase()).toBe('kept');
  for (const name of ['shop', 'rescue']) await expect(start(name)).rejects.toThrow('already in use');

  await world.call('endRehearsal', { params: { ...params, id: 'rescue' } });
  await world.until(() => phase() === 'over' && world.state.desired.size === 1);
  expect((await start('rescue')).copy?.phase).toBe('copying');
});
