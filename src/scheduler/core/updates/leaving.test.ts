/** Tests that an old instance stays until its replacement is ready, even if its cell is briefly lost. */
import { describe, expect, test } from 'vitest';
import { buildDrained } from '../../../../test/kit/builders.ts';
import { LrpPlay } from '../../../../test/kit/cli/lrp-play.ts';
import { steer } from '../../../../test/kit/updates/update-play.ts';
import type { CellId } from '../../../model/ids.ts';
import { cellSpecKey } from '../../../store/core/keys.ts';

const guidsOf = (play: LrpPlay) =>
  play.records.filter(({ value }) => value.retire === undefined).map(({ value }) => value.instanceGuid);

function begin(how: 'update' | 'restart' | 'drain', room: Record<string, number>) {
  const play = new LrpPlay({ room, on: ['a'] });
  const [old] = guidsOf(play);
  if (how === 'drain') play.put(cellSpecKey('a' as CellId), buildDrained('a'));
  else play[how]();
  expect(play.decide().slots(0).evacuating?.value.instanceGuid).toBe(old);
  return { play, old };
}

test.each([
  ['update', { a: 2 }],
  ['update', { a: 1, b: 1 }],
  ['restart', { a: 2 }],
  ['drain', { a: 1, b: 1 }],
] as const)('%s on %j: briefly losing the cell stops nothing, and the operation succeeds', (how, room) => {
  const { play, old } = begin(how, room);
  for (let losses = 0; losses < 2; losses++) {
    play.lose('a');
    expect(play.decide().after(12_000).decide().slots(0).suspect?.value.instanceGuid).toBe(old);
    play.back('a');
    expect(play.decide().slots(0).evacuating?.value.instanceGuid).toBe(old);
    expect(guidsOf(play)).toContain(old);
  }
  for (let step = 0; step < 30; step++) expect(play.work().after(5_000).decide().ready).toBe(1);
  expect(guidsOf(play)).toEqual([expect.not.stringMatching(`^${old}$`)]);
  if (how !== 'drain') expect(play.rollout?.ended).toMatchObject({ done: 1 });
  expect(play.rollout?.ended?.problem).toBeUndefined();
});

test('a replacement on another cell is unaffected when the old cell is lost and reconnects', () => {
  const { play } = begin('update', { a: 1, b: 1 });
  const next = play.slots(0).ordinary?.value.instanceGuid;
  play.lose('a');
  play.decide().back('a');
  expect(play.decide().slots(0).ordinary?.value.instanceGuid).toBe(next);
});

test('a replacement that was lost before it served does not push the old instance out', () => {
  const { play, old } = begin('update', { a: 1, b: 1 });
  play.lose('b');
  play.decide().lose('a');
  play.decide().back('a');
  expect(guidsOf(play.decide())).toContain(old);
});

test('an old instance on a lost cell is removed once its replacement is ready', () => {
  const { play, old } = begin('update', { a: 1, b: 1 });
  play.lose('a');
  expect(guidsOf(play.decide().started(0).decide())).not.toContain(old);
});

test('a suspect stays while its replacement is unready, and is reinstated when its cell reconnects', () => {
  const play = new LrpPlay({ room: { a: 1, b: 1 }, on: ['a'] });
  const [old] = guidsOf(play);
  play.lose('a');
  expect(guidsOf(play.decide().started(0, { routable: false }).decide())).toContain(old);
  play.back('a');
  expect(guidsOf(play.decide())).toEqual([old]);
});

/** Each leaves an old instance beside a ready one. */
const earlierChanges = {
  'an update': () => {
    const play = new LrpPlay({ room: { a: 2, b: 2 }, on: ['a'] });
    play.update({ steadyMs: 0, watchMs: 0 });
    return play.decide().started(0).decide();
  },
  'a rollback': () => steer(begin('update', { a: 2, b: 2 }).play.started(0).decide(), 'abort').decide(),
  'a drain': () => begin('drain', { a: 2, b: 2 }).play.started(0).decide(),
};

describe.each(Object.entries(earlierChanges))('while the old instance of %s leaves', (_name, earlier) => {
  test.each(['update', 'restart'] as const)('the next %s starts and succeeds', (how) => {
    const play = earlier();
    expect(play.slots(0).evacuating?.value.state).toBe('RUNNING');
    const before = guidsOf(play);
    play[how]();
    for (let step = 0; step < 30; step++) expect(play.decide().work().after(5_000).ready).toBe(1);
    expect(play.rollout?.ended).toMatchObject({ done: 1 });
    expect(play.rollout?.ended?.problem).toBeUndefined();
    expect(guidsOf(play).filter((guid) => before.includes(guid))).toEqual([]);
  });
});
