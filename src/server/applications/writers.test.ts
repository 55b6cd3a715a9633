/** Tests how deployments apply the rule that only one instance writes to local data. */
import { expect, test } from 'vitest';
import { ApplicationWorld } from '../../../test/kit/applications/application-world.ts';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { SkepError } from '../../base/core/errors.ts';

const params = { name: 'shop' };
const shop = (keys: string) =>
  specOf(
    translated(`services: {web: {image: "web:1", volumes: ["data:/data"], ${keys}}}\nvolumes: {data: {}}`),
  );

test('the refusal prints the line that allows a second writer, and adding it restarts nothing', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shop('scale: 1'));
  const { instanceGuid } = world.instance('web') ?? {};

  const error = await world.plan(shop('scale: 2')).catch((error: unknown) => error);
  const [line] = /x-skep: \{sharedMounts.*/.exec(error instanceof SkepError ? `${error.hint}` : '') ?? [];
  expect(line).toBe('x-skep: {sharedMounts: [/data]}');

  await world.up(shop(`scale: 2, ${line}`));
  expect(world.lrp('web')).toMatchObject({ instances: 2, generation: 1, sharedMounts: ['/data'] });
  expect(world.instance('web')).toMatchObject({ instanceGuid, state: 'RUNNING' });
});

test('a migrated count stays allowed in later deployments, after skep down and in a rollback', async () => {
  const world = await ApplicationWorld.begin();
  await world.up({ spec: shop('scale: 2'), isMigration: true });
  expect(await world.plan(shop('scale: 2'))).toMatchObject({ services: [{ action: 'keep' }] });
  await expect(world.plan(shop('scale: 3'))).rejects.toThrow('3 instances of shop_web would write to volume');

  await world.call('removeApplication', { params });
  await world.ended();
  await world.up(shop('scale: 2'));
  await world.up(shop('scale: 1'));
  await world.up({ to: 2 });
  expect(world.lrp('web')?.instances).toBe(2);
});
