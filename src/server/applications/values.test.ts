/** Tests which secret values, images and directory contents an application gets when its file does not specify them. */

import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import { emptyDigest } from '../../model/application.ts';
import { pushedImageKey } from '../../store/core/keys.ts';
import { planEntries } from '../../wording/applications/application-text.ts';
import type { CellContext } from '../cell-report.ts';
import { valueForCell } from '../secrets/values.ts';

const params = { name: 'shop' };
const name = 'shop_password';
const password = { params: { name }, query: { kind: 'secret' } } as const;

/** Without a value, the spec is like an export and keeps the stored secret. */
const shop = (value?: string, run = 'serve') =>
  buildShop([buildService('db', { run, secrets: [{ name, env: 'PASSWORD' }] })], {
    secrets: [value === undefined ? { kind: 'secret', name } : buildSecret(name, value)],
  });

async function down(world: ApplicationWorld): Promise<void> {
  await world.call('removeApplication', { params });
  await world.ended();
}

test('after a failed password change, the export keeps the running password', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shop('good'));
  await world.up(shop('bad', 'exit 3'));
  await world.up((await world.call('getApplicationSpec', { params })).spec);
  expect(world.lrp('db')).toMatchObject({ generation: 1, secrets: [{ version: 1 }] });
  expect((await world.plan({ to: 3 })).services).toMatchObject([{ action: 'keep' }]);
});

test('the plan names the service that reloads a changed file', async () => {
  const world = await ApplicationWorld.begin();
  const reloading = (value: string) =>
    buildShop([buildService('db', { secrets: [{ name, signal: 'SIGHUP' }] })], {
      secrets: [buildSecret(name, value)],
    });
  await world.up(reloading('old'));
  expect(planEntries(await world.plan(reloading('old'))).unchanged).toBe('db');
  expect(planEntries(await world.plan(reloading('new'))).entries[0]).toEqual([
    '~',
    'service db',
    'sends SIGHUP to reload /run/secrets/shop_password, without replacing instances',
  ]);
});

test('a rollback does not change a secret that the application does not own', async () => {
  const world = await ApplicationWorld.begin();
  const set = (value: string) =>
    world.call('setSecret', { ...password, body: { base64: buildSecret(name, value).base64 } });
  await set('old');
  await world.up(shop());
  await set('new');
  expect((await world.plan({ to: 1 })).secrets).toEqual([]);
});

test('rejects a rollback to a deleted secret value, even if its version number was reused', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shop('first'));
  await down(world);
  await world.call('removeSecret', password);
  const refusal = 'revision 1 requires version 1 of secret shop_password, which has been deleted';
  await expect(world.plan({ to: 1 })).rejects.toThrow(refusal);
  await world.up(shop('second'));
  await expect(world.plan({ to: 1 })).rejects.toThrow(refusal);
});

test('rejects a plan if an image was pushed after it was made', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shop('first'));
  const spec = { ...shop('first'), services: [...shop('first').services, buildService('web')] };
  const { basis } = await world.plan(spec);
  const pushed = { v: 1, image: 'db:1', id: `sha256:${'a'.repeat(64)}`, platform: 'linux/x64', cells: [] };
  await world.server.put(pushedImageKey('db:1'), JSON.stringify(pushed));
  await expect(world.call('applyApplication', { params, body: { spec, basis } })).rejects.toThrow(
    'has changed since the plan',
  );
});

test('a service has the same image after down and up', async () => {
  const world = await ApplicationWorld.begin();
  const key = pushedImageKey('db:1');
  const id = `sha256:${'a'.repeat(64)}`;
  await world.server.put(key, JSON.stringify({ v: 1, image: 'db:1', id, platform: 'linux/x64', cells: [] }));
  await world.up(shop('first'));
  // The tag no longer resolves to that image, as if it had moved in a registry.
  await world.server.bbs.commit([{ compare: [], puts: [], deletes: [key] }], world.server.life);
  await down(world);
  await world.up(shop('first'));
  expect(world.lrp('db')?.imageDigest).toBe(id);
});

test("the plan keeps reporting a directory's first files until the volume is refilled", async () => {
  const world = await ApplicationWorld.begin();
  const name = 'plugins.folder';
  const services = [buildService('web', { mounts: [{ kind: 'volume', volume: name, path: '/plugins' }] })];
  await world.up(buildShop(services, { volumes: [{ name }] }));
  const [record] = world.state.volumes.all.values();
  await world.server.put(record?.key ?? '', JSON.stringify({ ...record?.value, isNew: undefined }));
  const spec = buildShop(services, { volumes: [{ name, fill: { folder: 'plugins', digest: '1' } }] });
  expect(await world.plan(spec)).toMatchObject({ volumes: [{ name, action: 'outdated' }], warnings: [] });
  await world.up(spec);
  expect(await world.plan(spec)).toMatchObject({
    hasChanges: false,
    warnings: [expect.stringMatching(/^plugins has changed.*--refill plugins.folder$/)],
  });
  await world.up({ spec, refill: [name] });
  expect(await world.plan(spec)).toMatchObject({ hasChanges: false, warnings: [] });
  // Never offer to replace data with an empty directory.
  const emptied = buildShop(services, {
    volumes: [{ name, fill: { folder: 'plugins', digest: emptyDigest } }],
  });
  expect(await world.plan(emptied)).toMatchObject({ volumes: [], warnings: [] });
});

test('a cell receives the application and service names along with a secret that the application owns', async () => {
  const world = await ApplicationWorld.begin();
  await world.call('setSecret', { params: { name: 'other' }, body: { base64: btoa('shop') } });
  const db = buildService('db', {
    secrets: [
      { name, ref: 'A' },
      { name: 'other', ref: 'B' },
    ],
  });
  const secrets = [buildSecret(name, 'shop'), { kind: 'secret' as const, name: 'other', external: true }];
  await world.up(buildShop([db, buildService('web')], { secrets }));
  const { bbs, replica, life } = world.server;
  const context = {
    bbs,
    replica,
    signal: life.signal,
    vault: testVault(),
    cellId: world.instance('db')?.cellId,
  };
  const namesWith = async (secret: string) =>
    (await valueForCell(context as unknown as CellContext, { kind: 'secret', name: secret, version: 1 }))
      .names;
  expect(await namesWith(name)).toEqual(['shop', 'db', 'web']);
  expect(await namesWith('other')).toBeUndefined();
});

test('a file with a signal is updated and rolled back without replacing the instance', async () => {
  const world = await ApplicationWorld.begin();
  const reloading = (value: string) =>
    buildShop([buildService('db', { secrets: [{ name, signal: 'SIGHUP' }] })], {
      secrets: [buildSecret(name, value)],
    });
  await world.up(reloading('first'));
  expect(await world.plan(reloading('second'))).toMatchObject({
    hasChanges: true,
    services: [{ action: 'keep' }],
    secrets: [{ action: 'update' }],
  });
  expect(await world.up(reloading('second'))).toMatchObject({ state: 'up', revision: 2 });
  await world.up({ to: 1 });
  expect([(await world.plan(reloading('first'))).hasChanges, world.started]).toEqual([false, ['db/0 1']]);
});

test('a password in a running command becomes a secret with the next update, not before', async () => {
  const file = (image: string, word: string) =>
    specOf(translated(`services: {db: {image: "${image}", command: [serve, --requirepass, ${word}]}}`));
  const { secrets: _secrets, services, ...rest } = file('db:1', 'one-pw');
  const action = { kind: 'run' as const, args: ['serve', '--requirepass', 'one-pw'] };
  const asBefore = services.map((one) => ({ ...one, lrp: { ...one.lrp, action, secrets: undefined } }));

  const world = await ApplicationWorld.begin();
  await world.up({ ...rest, services: asBefore });
  await world.up(file('db:1', 'one-pw'));
  expect(world.lrp('db')).toMatchObject({ generation: 1, action });
  expect(await world.plan(file('db:1', 'one-pw'))).toMatchObject({ hasChanges: false });
  expect(await world.plan(file('db:1', 'two-pw'))).toMatchObject({ services: [{ action: 'update' }] });

  await world.up(file('db:2', 'one-pw'));
  expect(world.lrp('db')?.action.args).toEqual(['serve', '--requirepass', '${db_inline_password}']);
});
