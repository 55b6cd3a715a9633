/** Tests an interruption, such as a power failure, while a volume is first populated from an image. */
import { expect, test } from 'vitest';
import { volumeWorld } from '../../../test/kit/volumes/volume-world.ts';

/** The first fill writes an empty file and then hangs. */
async function cutInFill() {
  const world = await volumeWorld();
  const files = () => world.folders.sets.get('s1')?.files ?? new Map<string, string>();
  let fills = 0;
  const fill = async (): Promise<void> => {
    files().set('app.conf', fills === 0 ? '' : 'whole');
    if (fills++ === 0) await new Promise(() => undefined);
  };
  Object.assign(world.runtime, { volumes: { has: async () => false, remove: async () => undefined, fill } });
  world.hostPaths.isEmptyFolder = async () => files().size === 0;
  await world.putVolume({ isNew: true });
  await world.claim('i1');
  await world.until(() => fills === 1);
  return { world, files };
}

test('a restarted agent repopulates the volume only once', async () => {
  const { world, files } = await cutInFill();
  await world.restartAgent();
  await world.until(() => world.actual()?.state === 'RUNNING');
  expect([...files()]).toEqual([['app.conf', 'whole']]);
  files().set('app.conf', 'changed');
  await world.restartAgent();
  await world.clock.advance(60_000);
  expect([...files()]).toEqual([['app.conf', 'changed']]);
});

test('clears the partial files even if no container starts on the volume', async () => {
  const { world, files } = await cutInFill();
  await world.putVolume({ hold: { text: 'it moves', since: 0 } });
  await world.restartAgent();
  await world.until(() => files().size === 0);
  expect(world.runtime.running()).toEqual([]);
});
