/** Tests switching an LRP between a fixed instance count and `everyCell`. */
import { expect, test } from 'vitest';
import { builtAt } from '../../../test/kit/builders.ts';
import { LrpPlay } from '../../../test/kit/cli/lrp-play.ts';
import { switchEveryCell, updateLrp, wantedIndexes } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { placementSchema } from '../../model/placement.ts';
import { desiredKey } from '../../store/core/keys.ts';
import { plan } from './plan/plan.ts';

const web = 'web' as ProcessGuid;
const room = { c1: 9, c2: 9, c3: 9 };

/** Runs the brain and simulated cells until the state settles. */
function settle(play: LrpPlay): LrpPlay {
  for (let round = 0; round < 6; round++) play.decide().work().after(2_000);
  return play.decide();
}

function toEveryCell(play: LrpPlay): LrpPlay {
  play.put(desiredKey(web), switchEveryCell(play.desired, true));
  return play;
}

function toNumber(play: LrpPlay, instances = play.desired.instances): LrpPlay {
  play.put(desiredKey(web), updateLrp(switchEveryCell(play.desired, false), { instances }, play.now));
  return play;
}

const cellsOf = (play: LrpPlay): string[] => play.records.map(({ value }) => value.cellId ?? '-').sort();
const instancesOf = (play: LrpPlay): Map<string | undefined, string | undefined> =>
  new Map(play.records.map(({ value }) => [value.cellId, value.instanceGuid]));

test('switching keeps one instance per cell, stops duplicates and fills the other cells', () => {
  const play = new LrpPlay({ room, on: ['c2', 'c2', 'c1'] });
  const before = instancesOf(play);
  const first = play.slots(0).ordinary?.value.instanceGuid;
  toEveryCell(play).decide();
  expect(play.told).toContain('retire 1');
  expect(play.told).not.toContain('retire 0');
  settle(play);
  expect(cellsOf(play)).toEqual(['c1', 'c2', 'c3']);
  const after = instancesOf(play);
  expect([after.get('c1'), after.get('c2')]).toEqual([before.get('c1'), first]);
  expect(play.desired).toMatchObject({ everyCell: true, instances: 3 });
});

test('pins instances to their cells, and unpins them when switching back', () => {
  const homes = (play: LrpPlay) => play.records.map(({ value }) => value.home ?? '-').sort();
  const play = settle(toEveryCell(new LrpPlay({ room, on: ['c1', 'c2'] })));
  expect(homes(play)).toEqual(['c1', 'c2', 'c3']);
  play.lose('c2');
  settle(play);
  expect(play.records.find(({ value }) => value.cellId === 'c2')?.value.presence).toBe('SUSPECT');
  play.back('c2');
  settle(toNumber(settle(play)));
  expect(homes(play)).toEqual(['-', '-', '-']);
  play.lose('c2');
  expect(cellsOf(settle(play))).not.toContain('c2');
  expect(play.ready).toBe(3);
});

test('switching back keeps instances in place and stops any surplus', () => {
  const play = settle(toEveryCell(new LrpPlay({ room, on: ['c1'] })));
  const before = instancesOf(play);
  settle(toNumber(play));
  expect([play.desired.everyCell, play.desired.cells, play.desired.instances]).toEqual([
    undefined,
    undefined,
    3,
  ]);
  expect(instancesOf(play)).toEqual(before);
  expect(settle(toNumber(play, 1)).records).toHaveLength(1);
});

test('sticky instances keep their home', () => {
  const placement = placementSchema.parse({ sticky: true });
  const play = new LrpPlay({ room, on: ['c1', 'c2'], desired: { placement } });
  for (const { key, value } of play.records) play.put(key, { ...value, home: value.cellId });
  const before = play.records.map(({ value }) => value);
  expect(settle(play).records.map(({ value }) => value)).toEqual(before);
});

test('the plan lists what starts and what stops', () => {
  const { state, desired } = new LrpPlay({ room, on: ['c2', 'c2', 'c1'] });
  const everywhere = plan(state, { kind: 'reshape', next: switchEveryCell(desired, true) }, builtAt);
  expect(everywhere).toMatchObject({
    summary: 'web would have one instance on each of 3 hosts; 1 would start on 1 host; 1 would stop',
    moves: [{ to: 'c3' }],
    stops: [{ index: 1, from: 'c2' }],
    unplaced: [],
  });
  const three = settle(toEveryCell(new LrpPlay({ room, on: ['c1'] })));
  const one = { ...switchEveryCell(three.desired, false), instances: 1 };
  expect(plan(three.state, { kind: 'reshape', next: one }, builtAt)).toMatchObject({
    summary: 'web would go from 3 to 1 instance; 2 would stop',
    moves: [],
  });
});

test('the plan for an update that enables everyCell includes the new cells', () => {
  const { state, desired } = new LrpPlay({ room, on: ['c1'] });
  const next = { ...switchEveryCell(desired, true), generation: 2, image: 'web:2' };
  const outcome = plan(state, { kind: 'update', next, atOnce: 1, stopFirst: false }, builtAt);
  expect(outcome.moves.map(({ to }) => to).sort()).toEqual(['c1', 'c2', 'c3']);
  expect(outcome.stopFirst).toMatchObject([{ index: 0, from: 'c1', code: 'every-cell' }]);
});

test('keeps all instances until the eligible cells are assigned', () => {
  const { desired } = new LrpPlay({ room, on: ['c1', 'c1'] });
  expect([...wantedIndexes(switchEveryCell(desired, true))]).toEqual([0, 1]);
});
