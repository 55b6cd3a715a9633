/** Tests restoring the store to a point before a service with a volume was replaced. */
import { expect, test } from 'vitest';
import { buildTask } from '../../../test/kit/builders.ts';
import { cell } from '../../../test/kit/cells/cell-requests.ts';
import { buildDb, volumeWorld } from '../../../test/kit/volumes/volume-world.ts';
import { keepUnknownMs } from '../../model/restored.ts';
import { allVolumeProblems } from '../../server/volumes/problems.ts';
import { restoredKey, taskKey } from '../../store/core/keys.ts';

const old = buildDb({ image: 'db:17.4' });
const newer = buildDb({ image: 'db:17.5', generation: 2 });

/** @param lost the definition that ran after the backup */
async function restoredAfter(lost = newer, { isGone = false } = {}) {
  const world = await volumeWorld();
  const { clock, runtime, server } = world;
  const runs = () => world.until(() => world.actual()?.state === 'RUNNING');
  await world.putVolume({ isNew: true });
  await world.claim('i1', old);
  await runs();
  const [backup, asOf] = [world.volume(), clock.now()];
  await world.claim('i2', lost);
  await runs();
  const at = clock.now();
  // A reboot ends the container, so only the disk records which image wrote last.
  if (isGone) runtime.exit('c2', 137);
  if (isGone) await clock.advance(100);
  await world.put(restoredKey, { v: 1, from: 'backup', at, asOf, revision: 1, keepUntil: at + 600_000 });
  await world.putVolume(backup);
  await world.claim('i3', old);
  await world.restartAgent();
  return {
    ...world,
    runs,
    running: () => runtime.running().map(({ spec }) => `${spec.identity.instanceGuid} ${spec.image}`),
    problems: () =>
      allVolumeProblems(server.replica.state, clock.now()).filter(({ code }) => code === 'volume.newer'),
  };
}

test.each([false, true])(
  'never starts the older image automatically (container gone: %s)',
  async (isGone) => {
    const world = await restoredAfter(newer, { isGone });
    await world.clock.advance(120_000);
    expect(world.running()).toEqual(isGone ? [] : ['i2 db:17.5']);
    expect(world.problems()).toMatchObject([
      { severity: 'error', hint: expect.stringContaining('skep update db --image db:17.5') },
    ]);
    await world.clock.advance(600_000);
    expect(world.running()).toEqual([]);
    expect(world.waitsFor()).toContain('skep update db --image db:17.5');
  },
);

test('repeating the update unblocks the volume, and rolling it back does not start the older image', async () => {
  const world = await restoredAfter();
  await world.clock.advance(60_000);
  await world.claim('i4', { ...newer, generation: 7 });
  await world.runs();
  expect([world.running(), world.problems()]).toEqual([['i4 db:17.5'], []]);
  await world.claim('i5', old);
  await world.clock.advance(60_000);
  expect(world.running()).toEqual([]);
});

test.each([
  ['a restart', old],
  ['an update that kept the image', { ...old, generation: 2 }],
])('the service recovers automatically after %s', async (_name, lost) => {
  const world = await restoredAfter(lost);
  await world.runs();
  expect([world.running(), world.problems()]).toEqual([['i3 db:17.4'], []]);
});

test('a task with the older image cannot mount the volume', async () => {
  const world = await restoredAfter(newer, { isGone: true });
  const task = buildTask({ cellId: cell, image: old.image, mounts: old.mounts });
  await world.put(taskKey(task.guid), task);
  const reason = () => world.server.replica.state.tasks.get(task.guid)?.value.rejectionReason;
  await world.clock.advanceUntil(() => reason() !== undefined, keepUnknownMs / 100);
  expect(reason()).toContain('db:17.5');
});

test('allows the older image on data restored from a backup, and in a recreated LRP', async () => {
  const world = await restoredAfter(newer, { isGone: true });
  await world.clock.advance(60_000);
  await world.onDisk('s9', 2);
  const restored = { at: world.clock.now(), epoch: 2 };
  await world.putVolume({ ...world.volume(), data: 's9', epoch: 2, restored });
  await world.runs();
  const again = await restoredAfter(newer, { isGone: true });
  await again.clock.advance(60_000);
  await again.claim('i4', { ...old, epoch: 'again', createdAt: again.clock.now() });
  await again.runs();
  expect([world.problems(), again.problems()]).toEqual([[], []]);
});
