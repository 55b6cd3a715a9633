/** See test/sim/volumes.test.ts for the cases that involve an update. */
import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { fakeVolumeDirectories } from '../../../test/kit/volumes/fake-volume-directories.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog as log } from '../../base/log.ts';
import type { Runtime } from '../runtime.ts';
import { CellVolumes } from './cell-volumes.ts';
import { draftKeptMs, UpdateSnapshots } from './update-snapshots.ts';

const { signal } = new AbortController();
const record = { volumeId: 'v', data: 'now', domain: 'default', name: 'data', epoch: 1 } as AssignedVolume;

async function prepared() {
  const clock = virtualClock();
  const folders = fakeVolumeDirectories(clock);
  await folders.begin({ ...record, id: record.data });
  const runtime = { list: async () => [] } as unknown as Runtime;
  const volumes = new CellVolumes({
    volumeDirectories: folders,
    runtime,
    clock,
    log,
    signal,
    owner: () => ({}) as never,
  });
  const snapshots = new UpdateSnapshots({ volumes, clock, rng: seededRng(1), log, signal });
  await Promise.all([snapshots.prepare(record, signal), snapshots.prepare(record, signal)]);
  await clock.advance(draftKeptMs - 1);
  const [, draft = '', ...more] = folders.sets.keys();
  expect([volumes.isUsed(draft), more]).toEqual([true, []]);
  return { clock, folders, snapshots, draft };
}

test('turns a draft into a retained snapshot that includes the latest writes', async () => {
  const { clock, folders, snapshots, draft } = await prepared();
  folders.sets.get(record.data)?.files.set('rows', 'last');
  expect(await snapshots.take(record, signal)).toMatchObject({ id: draft });
  await clock.advance(draftKeptMs);
  expect(folders.sets.get(draft)).toMatchObject({
    label: { isComplete: true },
    files: new Map([['rows', 'last']]),
  });
});

test('removes a draft if its update never starts', async () => {
  const { clock, folders, snapshots, draft } = await prepared();
  await clock.advance(2);
  expect([...folders.sets.keys()]).toEqual([record.data]);
  expect((await snapshots.take(record, signal)).id).not.toBe(draft);
});
