/** A real cell and the server's side of its link, with an LRP that was updated while it was stopped. */
import { expect, test } from 'vitest';
import { buildDb, volumeWorld } from '../../../test/kit/volumes/volume-world.ts';

test('skips the snapshot for a --no-snapshot definition, and takes one for the next', async () => {
  const world = await volumeWorld();
  await world.putVolume({ isNew: true });
  for (const change of [{ generation: 1 }, { generation: 2, noSnapshotFor: 2 }, { generation: 3 }]) {
    await world.claim(`i${change.generation}`, buildDb(change));
    await world.until(() => world.actual()?.state === 'RUNNING');
  }
  expect(world.volume()?.sets).toMatchObject([{ before: { from: 2, to: 3 } }]);
  expect(world.folders.sets.size).toBe(2);
});
