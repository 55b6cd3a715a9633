/** Tests that plans warn when a password change will not apply to an initialized database. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { encode } from '../../store/core/codec.ts';

const keeps = /the database in shop_db keeps its old password/;
const env = (name: string, value: string) => [{ name, value }];
const at = (path: string) => [{ kind: 'volume' as const, volume: 'data', path }];
const postgres = at('/var/lib/postgresql/data');
const secret = { name: 'shop_pw' };

async function withData(world: ApplicationWorld): Promise<void> {
  for (const { key, value } of Array.from(world.state.volumes.all.values()))
    await world.server.put(key, encode('volume', { ...value, isNew: undefined }));
  await world.pass(250);
}

const warnings = async (plan: Promise<{ warnings?: readonly string[] | undefined }>) =>
  (await plan).warnings?.join() ?? '';

test.each([
  [
    'a reference',
    { mounts: postgres, env: env('POSTGRES_PASSWORD', '${PW}'), secrets: [{ ...secret, ref: 'PW' }] },
  ],
  ['a variable', { mounts: at('/var/lib/mysql'), secrets: [{ ...secret, env: 'MARIADB_ROOT_PASSWORD' }] }],
  [
    'a file',
    {
      mounts: at('/data'),
      env: env('MONGO_INITDB_ROOT_PASSWORD_FILE', '/run/secrets/shop_pw'),
      secrets: [secret],
    },
  ],
])('warns about changing a secret used as %s', async (_name, lrp) => {
  const world = await ApplicationWorld.begin();
  const shop = (value: string, memoryMb = 64) =>
    buildShop([buildService('db', { ...lrp, memoryMb })], { secrets: [buildSecret('shop_pw', value)] });
  await world.up(shop('one'));
  expect(await warnings(world.plan(shop('two')))).not.toMatch(keeps);
  await withData(world);
  expect(await warnings(world.plan(shop('one', 99)))).not.toMatch(keeps);
  expect(await warnings(world.plan(shop('two')))).toMatch(keeps);
  const { users } = await world.call('getSecret', { params: secret, query: { kind: 'secret' } });
  expect(users[0]?.warning).toMatch(keeps);
  await world.call('removeApplication', { params: { name: 'shop' } });
  await world.ended();
  expect(await warnings(world.plan(shop('two')))).toMatch(keeps);
});

test.each([
  ['the database', postgres, true],
  ['its client', at('/uploads'), false],
])('`skep update` of a plain value in %s', async (_name, mounts, warns) => {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('db', { mounts, env: env('POSTGRES_PASSWORD', 'one') })]));
  await withData(world);
  const change = { env: env('POSTGRES_PASSWORD', 'two') };
  const plan = world.call('plan', { body: { kind: 'update', guid: 'shop_db', change } });
  expect(keeps.test(await warnings(plan))).toBe(warns);
});
