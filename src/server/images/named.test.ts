import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { namedImages } from './named.ts';

test('an application that is down keeps its images for a rollback', async () => {
  const world = await ApplicationWorld.begin();
  const digest = `sha256:${'a'.repeat(64)}`;
  world.registry.set('db:1', { digest });
  await world.up(buildShop([buildService('db', { image: 'db:1' })]));
  await world.call('removeApplication', { params: { name: 'shop' } });
  await world.ended();
  const named = await namedImages(world.server, [`db@${digest}`, 'db:0'], new AbortController().signal);
  expect(named).toEqual({ needed: [], older: [`db@${digest}`] });
});

test('a hand-built image of an application that is down cannot be removed', async () => {
  const world = await ApplicationWorld.begin();
  world.storedImages.push({ id: `sha256:${'a'.repeat(64)}`, names: ['db:1'], bytes: 1, isUsed: false });
  await world.up(buildShop([buildService('db', { image: 'db:1' })]));
  await world.call('removeApplication', { params: { name: 'shop' } });
  await world.ended();

  await expect(world.call('removeImage', { body: { image: 'db:1' } })).rejects.toThrow(
    'an application revision uses it',
  );
});
