import { describe, expect, test } from 'vitest';
import { buildCell, buildDesired, buildState } from '../../../test/kit/builders.ts';
import { buildVolume, mountOf, nfs, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { Rollout } from '../../model/rollout.ts';
import type { DataSet, Volume } from '../../model/volume.ts';
import { encode } from '../../store/core/codec.ts';
import { inlineDefinition } from '../../store/core/definitions.ts';
import { definitionKey } from '../../store/core/keys.ts';
import { snapshotDue, type Writing, withWriter } from './core/volume-snapshots.ts';
import {
  changedByUpdate,
  dataAfterReturn,
  dataReturnAdvice,
  snapshotOutlook,
  undoPlan,
} from './undo-plan.ts';

const db = { lrp: 'db', lrpEpoch: 'epoch' };
const policy = { steadyMs: 0, watchMs: 0, stopFirst: false };
const back = { at: 0, problem: { code: 'crashed', text: '' } };

describe('which starts get a snapshot', () => {
  /**
   * Parses `2` (an instance of version 2) and `2 u1` (during update u1 to version 2). Suffixes: `task` (the pre-update
   * command), `back` (the rollback) and `waived` (version 2 skips its snapshot).
   */
  function writing(text: string): Writing {
    const [definition, id, how] = text.replace(' waived', '').split(' ');
    const change = { ...policy, from: 1, to: 2, ...(how === 'back' && { back }) };
    return {
      ...db,
      definition: Number(definition),
      isTask: how === 'task',
      noSnapshotFor: text.endsWith('waived') ? 2 : undefined,
      rollout: id ? { id, change } : undefined,
    };
  }
  test.each([
    ['takes no snapshot for a restart', ['1', '1'], []],
    ['takes one snapshot per update, for all instances', ['1', '2 u1', '1 u1', '2 u1', '2'], ['1→2']],
    [
      'takes the snapshot before the pre-update command, and not again',
      ['1', '2 u1 task', '1 u1', '2 u1'],
      ['1→2'],
    ],
    ['takes no snapshot for the rollback', ['1', '2 u1', '1 u1 back', '1'], ['1→2']],
    ['handles a retry after a failed pre-update command', ['1', '2 u1 task', '2 u2 task'], ['1→2', '1→2']],
    ['handles an LRP that was updated while stopped', ['1', '3'], ['1→3']],
    [
      'takes no snapshot for an update that waived it, or for its command',
      ['1', '2 u1 task waived', '2 u1 waived', '2 waived'],
      [],
    ],
    ["a stopped LRP's waiver does not apply to the next update", ['1', '2 waived', '3 waived'], ['2→3']],
    ['takes no snapshot of a volume that the update adds', ['2 u1 task', '2 u1'], []],
  ])('%s', (_name, starts, expected) => {
    let volume = buildVolume('data', 'a');
    const taken = starts.map(writing).flatMap((one) => {
      const due = snapshotDue(volume, one);
      volume = withWriter(volume, one, () => true);
      return due ? [`${due.from}→${due.to}`] : [];
    });
    expect(taken).toEqual(expected);
  });
});

const snapshot = (from: number, to: number, cellId = 'a'): DataSet => ({
  id: `s${from}${to}`,
  kind: 'snapshot',
  cellId: cellId as CellId,
  epoch: 1,
  at: 10 * to + (from > to ? 100 : 0),
  before: { ...db, from, to, update: `u${to}` },
});

const written = (name: string, definition: number, sets: DataSet[] = [], home = 'a'): Volume =>
  buildVolume(name, home, { sets, writers: [{ ...db, definition, update: `u${definition}` }] });

function fixture(generation: number, volumes: Volume[], mounts = [mountOf('data')]) {
  const desired = buildDesired({ guid: 'db', generation, instances: 2, mounts });
  const definitions = [1, 2, 3].map((number) => [
    definitionKey(desired.guid, number),
    encode('definition', inlineDefinition({ ...desired, generation: number }, '')),
  ]);
  const volumeDisk = { folder: '/v', canSnapshot: false };
  const state = buildState({
    desired: [desired, buildDesired({ guid: 'report', mounts: [mountOf('data', { readOnly: true })] })],
    cells: ['a', buildCell('ext4', { volumeDisk })],
    raw: { ...volumeTexts(...volumes), ...Object.fromEntries(definitions) },
  });
  return { state, desired, plan: (to?: number) => undoPlan(state, desired, to) };
}

test("an undo reverts the last update and lists the volume's other users", () => {
  const { plan } = fixture(3, [written('data', 3, [snapshot(1, 2), snapshot(2, 3)])]);
  expect(plan()).toMatchObject({
    from: 3,
    to: 2,
    volumes: [{ snapshot: { id: 's23', at: 30 }, others: ['report'] }],
  });
  expect(plan(1)).toMatchObject({ to: 1, volumes: [{ snapshot: { id: 's12' } }] });
  expect(() => plan(7)).toThrow('no snapshot of the data from version 7');
});

test('an undo warns that it discards a mirror', () => {
  const mirror = { term: 1, followers: [{ id: 'f', cellId: 'b' as CellId }] };
  const { plan } = fixture(2, [{ ...written('data', 2, [snapshot(1, 2)]), mirror }]);
  expect(plan().warnings.join()).toContain('the rollback discards the mirror of volume data');
});

test("an undo never substitutes an older snapshot for the last update's", () => {
  const hint = expect.stringContaining('from before version 2: skep rollback db 1 --data');
  expect(fixture(3, [written('data', 3, [snapshot(1, 2)])]).plan).toThrow(
    expect.objectContaining({ message: expect.stringContaining('to version 3 has no snapshot'), hint }),
  );
  // The --no-snapshot update to version 3 failed, so version 2 is running again.
  const { state, desired } = fixture(2, [written('data', 2, [snapshot(1, 2)])]);
  const waived = { ...desired, noSnapshotFor: 3 };
  expect(() => undoPlan(state, waived)).toThrow('to version 3 used --no-snapshot');
  expect(undoPlan(state, waived, 1).warnings).toEqual([expect.stringContaining('This snapshot is older')]);
});

test('after a plain rollback, an undo reverts only the data', () => {
  expect(fixture(1, [written('data', 1, [snapshot(1, 2), snapshot(2, 1)])]).plan()).toMatchObject({
    from: 1,
    to: 1,
  });
});

test('allows a volume without a snapshot only if the new definition has not written to it', () => {
  const plan = (second: Volume) =>
    fixture(2, [written('own.0', 2, [snapshot(1, 2)]), second], [mountOf('own', { each: true })]).plan();
  expect(plan(written('own.1', 1)).volumes.map(({ snapshot }) => snapshot?.id)).toEqual(['s12', undefined]);
  expect(() => plan(written('own.1', 2, [], 'ext4'))).toThrow('volume own.1: snapshots require XFS or btrfs');
});

test.each([
  ['skep host storage ext4', written('data', 2, [], 'ext4')],
  ['has since moved to ext4', written('data', 2, [snapshot(1, 2)], 'ext4')],
  ['is down', written('data', 2, [snapshot(1, 2, 'gone')], 'gone')],
  ['use a driver', buildVolume('data', undefined, { driver: nfs })],
])('an undo is refused: %s', (words, volume) => {
  expect(() => fixture(2, [volume]).plan()).toThrow(words);
});

test('an update plan warns about volumes that get no snapshot', () => {
  const { state, desired } = fixture(
    1,
    [written('data', 1), written('logs', 1, [], 'ext4')],
    [mountOf('data'), mountOf('logs')],
  );
  expect(snapshotOutlook(state, desired, desired)).toEqual({
    snapshots: ['data'],
    snapshotsEarly: false,
    warnings: [expect.stringContaining('no snapshot of volume logs')],
  });
});

test('a rolled-back update warns that data it wrote was not rolled back', () => {
  const change = { ...policy, from: 1, to: 2, back };
  const rollout = { id: 'u2', guid: 'db' as ProcessGuid, change } as Rollout;
  const said = (volume: Volume) => dataAfterReturn(fixture(1, [volume]).state, rollout);
  expect(said(written('data', 2, [snapshot(1, 2)]))).toContain('skep rollback db --data');
  expect(said(written('data', 2, [], 'ext4'))).toContain('there is no backup');
  expect(said(written('data', 1))).toBeUndefined();
});

test.each([
  ['a backup from before the update', { from: 50, until: 300 }, false],
  ['a backup from during the update', { from: 150, until: 300 }, true],
  ['an archive of unknown age', { from: 0, until: 300 }, true],
  ['a backup while the new version could still run', { from: 50, until: 150 }, true],
])('the warning about changed data after restoring %s', (_name, gap, remains) => {
  const change = { ...policy, from: 1, to: 2, back: { ...back, at: 200 } };
  const rollout = { id: 'u2', guid: 'db' as ProcessGuid, at: 100, change } as Rollout;
  const volume = { ...written('data', 2, [], 'ext4'), gaps: [gap] };
  expect(changedByUpdate(fixture(1, [volume]).state, volume, rollout) !== undefined).toBe(remains);
});

test('the advice after a failed image suggests only available options', () => {
  const hint = (volume: Volume) => {
    const { state, desired } = fixture(1, [volume]);
    return dataReturnAdvice(state, desired, 2)?.hint;
  };
  const plain = written('data', 2, [], 'ext4');
  expect(hint(written('data', 2, [snapshot(1, 2)]))).toMatch(/skep rollback db --data$/);
  expect(hint(plain)).toMatch(/Volume data has no snapshot or backup/);
});

test.each([
  ['was made before it', -1, 'skep volume restore data'],
  ['was made after it', 1, 'skep volume backups data'],
  ['has not been taken yet', undefined, 'skep volume backups data'],
])('tailors the advice after a failed update to a latest backup that %s', (_name, offset, words) => {
  const { state, desired } = fixture(1, []);
  const at = 1_000;
  const last = offset && { id: '4f2a91c0', at: at + offset };
  const volume = { ...written('data', 2, [], 'ext4'), backup: { last } } as Volume;
  const rollout = {
    id: 'u2',
    guid: desired.guid,
    at,
    change: { ...policy, from: 1, to: 2, back },
  } as Rollout;
  expect(changedByUpdate(state, volume, rollout)?.hint).toContain(words);
});
