/** Tests what an update does not wait for, and resource usage while two definitions run side by side. */
import { expect, test } from 'vitest';
import { buildActual, buildDrained } from '../../../../test/kit/builders.ts';
import { LrpPlay } from '../../../../test/kit/cli/lrp-play.ts';
import type { CellId } from '../../../model/ids.ts';
import { actualKey, cellSpecKey } from '../../../store/core/keys.ts';
import { auctionCells } from '../auction/usage.ts';

const turns = (play: LrpPlay): number[] => play.rollout?.turns.map(({ index }) => index) ?? [];

test('starts the next replacement while clients are still moving off the old instance', () => {
  const play = new LrpPlay({ room: { c1: 9 }, on: ['c1', 'c1'] });
  play.update();
  play.decide().started(0).after(10_000).decide();
  const old = play.slots(0).evacuating?.value;
  expect(old).toMatchObject({ state: 'RUNNING', routable: false, turnedAwayAt: play.now });
  expect(old?.retire).toBeUndefined();
  expect([turns(play), play.slots(1).ordinary?.value.definition]).toEqual([[1], 2]);
  expect(play.after(2_000).decide().slots(0).evacuating?.value.retire).toBeDefined();
});

test('keeps the old instances serving and rolls back if the only suitable cell is drained', () => {
  const play = new LrpPlay({ room: { c1: 9 }, on: ['c1', 'c1'] });
  play.update();
  play.decide().put(cellSpecKey('c1' as CellId), buildDrained('c1'));
  for (let round = 0; round < 200 && play.rollout?.ended === undefined; round++) {
    play.decide().work().after(2_000);
    expect(play.ready).toBe(2);
  }
  expect(play.rollout?.ended?.problem).toMatchObject({ code: 'no-place' });
  expect(play.rollout?.ended?.problem?.text).toContain('drained');
  expect(play.desired.generation).toBe(1);
});

test('each instance reserves the resources of its own definition', () => {
  const play = new LrpPlay({ room: { c1: 9 }, on: ['c1'], desired: { memoryMb: 100 } });
  play.update({}, {}, { memoryMb: 300 });
  const running = { state: 'RUNNING', cellId: 'c1', index: 0 } as const;
  play.put(
    actualKey(play.desired.guid, 0, 'evacuating'),
    buildActual({ ...running, presence: 'EVACUATING' }),
  );
  play.put(actualKey(play.desired.guid, 0), buildActual({ ...running, definition: 2 }));
  expect(auctionCells(play.state)[0]?.used.memoryMb).toBe(400);
});
