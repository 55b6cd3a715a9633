/** Scenarios in which data could be lost or mixed up unintentionally. */
import { expect, test, vi } from 'vitest';
import { copyWorld } from '../../../test/kit/images/copy-world.ts';
import { volumeCell } from '../../../test/kit/volumes/volume-play.ts';
import { until } from '../../../test/kit/wait.ts';
import type { CellId } from '../../model/ids.ts';
import { type DataSet, switchData, type Volume } from '../../model/volume.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import { withSnapshot } from '../../server/mounts/core/volume-snapshots.ts';
import { encode } from '../../store/core/codec.ts';
import { leaderKey, presenceKey, volumeKey } from '../../store/core/keys.ts';

vi.setConfig({ testTimeout: 120_000 });

const [a, b] = ['a', 'b'] as CellId[] as [CellId, CellId];
const snapshot = (id: string): DataSet => ({ id, kind: 'snapshot', cellId: a, epoch: 1, at: 0 });
const switchTo = (id: string, cellId = a) =>
  ({ kind: 'switch', id: 'j', since: 0, set: { id, cellId }, leastEpoch: 1 }) as const;

test('skips the label check only when deleting sets known to have been active', async () => {
  const world = await copyWorld();
  await world.skep('volume standby data --now');
  await world.skep('volume standby data --now');
  await world.skep('volume standby data --off --yes');
  const sets = [snapshot('before'), { ...snapshot('older'), kind: 'aside' } as const];
  await world.put(volumeKey(world.volume()), { ...world.volume(), sets });
  await world.lose('a');
  const { data } = world.volume();
  expect(await world.skep('volume rm data --lost --yes')).toMatchObject({ code: 0 });
  const all = [...world.api.replica.state.volumes.discards.values()].flatMap((ofCell) => [
    ...ofCell.values(),
  ]);
  const byCopy = Object.groupBy(all, ({ value }) => String(value.isCopy));
  expect(byCopy['undefined']?.map(({ value }) => value.id).sort()).toEqual([data, 'older'].sort());
  expect(byCopy['true']?.length).toBeGreaterThanOrEqual(5);
});

test('a new leader abandons a job that has lost one of its volumes', async () => {
  const world = await copyWorld();
  world.cells.a.copier.state.runMs = 3_600_000;
  const run = world.start('volume standby data --now');
  await until(() => world.volume().job?.progress?.text.includes('pass 1'));
  world.cells.a.copier.state.runMs = 0;
  // A backup or switch supersedes a standby sync, but only on its own volume.
  const wal = { ...world.volume('wal'), job: switchTo('gone') };
  const leader = { v: 1, server: 'host-a', since: 0, raftTerm: 9 } as const;
  await world.api.seed({
    puts: [
      { key: volumeKey(wal), value: encode('volume', wal) },
      { key: leaderKey, value: encode('leader', leader) },
    ],
  });
  expect([await run.code, standbyCopyOf(world.volume())]).toEqual([1, undefined]);
  expect(run.err.text).toContain('superseded by another volume operation');
});

test('the takeover prompt warns when copies were synced at different times', async () => {
  const world = await copyWorld();
  await world.skep('volume standby data --now');
  await world.lose('a');
  const question = async () =>
    (
      await world.api.client.call('getTakeover', { params: { domain: 'default', name: 'data' } }, world.api)
    ).warnings.join();
  expect(await question()).not.toContain('different times');
  const wal = world.volume('wal');
  await world.put(volumeKey(wal), { ...wal, sets: wal.sets.map((set) => ({ ...set, at: set.at - 60_000 })) });
  expect(await question()).toContain('The copies of data, wal were synced at different times');
});

test('refuses to remove a discovered set that is about to become active', async () => {
  const world = await copyWorld();
  const found = [
    { id: 'later', volumeId: 'id-data', domain: 'default', name: 'data', epoch: 2, hasCounted: true },
  ];
  await world.put(
    presenceKey(b),
    volumeCell('b', { volumeDisk: { folder: '/v', canSnapshot: false, found } }),
  );
  world.brain.isStuck = true;
  await world.put(volumeKey(world.volume()), { ...world.volume(), job: switchTo('later', b) });
  expect(await world.skep('volume rm data@later --yes')).toMatchObject({
    code: 4,
    text: expect.stringContaining('in progress'),
  });
});

const volume = { epoch: 1, home: a, data: 'now', sets: ['1', '2', '3'].map(snapshot) } as Volume;

test('keeps all snapshots while switching to one', () => {
  expect(withSnapshot(volume, snapshot('4')).dropped).toEqual([snapshot('1')]);
  expect(withSnapshot({ ...volume, job: switchTo('1') }, snapshot('4')).dropped).toEqual([]);
});

test('switchData removes the newly active copy from spares', () => {
  const set = { id: 'next', cellId: b };
  expect(switchData({ ...volume, spares: [set] }, set, 0).spares).toEqual([]);
});
