/** Tests that an instance only stops first once a cell has prepared its replacement. */
import { describe, expect, test } from 'vitest';
import { LrpPlay } from '../../../../test/kit/cli/lrp-play.ts';
import { finish, problem, running, stops, web } from '../../../../test/kit/updates/update-play.ts';
import { openPreparations, type Rollout, type RolloutChange, withPrepared } from '../../../model/rollout.ts';
import { rolloutKey } from '../../../store/core/keys.ts';

function waiting(change: Partial<RolloutChange>, containers: number, on = ['c1']): LrpPlay {
  const play = new LrpPlay({ room: { c1: containers }, on });
  play.preparesAtOnce = false;
  play.update(change);
  return wait(play);
}

/** Advances past the replacement timeout. */
function wait(play: LrpPlay): LrpPlay {
  for (let round = 0; round < 40; round++) play.decide().work().after(10_000);
  return play;
}

function answer(play: LrpPlay, failure?: string): LrpPlay {
  const rollout = play.rollout as Rollout;
  expect(openPreparations(rollout)).toEqual(['c1']);
  for (const cellId of openPreparations(rollout))
    play.put(rolloutKey(web), withPrepared(rollout, cellId, failure, play.now));
  return play;
}

const failedOf = (play: LrpPlay) => play.state.definitions.get(web)?.get(2)?.value.failed;

describe.each([
  ['because of its policy', { noOverlap: true }, 9],
  ['for lack of capacity', { stopFirst: true }, 1],
])('a single instance that stops first %s', (_, change, room) => {
  test('keeps serving during a long download', () => {
    const play = waiting(change, room);
    expect([play.ready, stops(play)]).toEqual([1, []]);
    finish(answer(play));
    expect([running(play), problem(play)]).toEqual([[2], undefined]);
  });

  test('never stops when the cell cannot get the image', () => {
    const play = finish(answer(waiting(change, room), 'no matching manifest'), { least: 1 });
    expect([running(play), stops(play), problem(play)?.code]).toEqual([[1], [], 'unprepared']);
    expect(failedOf(play)).toMatchObject({
      neverRan: true,
      text: expect.stringContaining('no matching manifest'),
    });
  });
});

test('does not set neverRan if only the second replacement fails to prepare', () => {
  const play = wait(answer(waiting({ noOverlap: true }, 9, ['c1', 'c1'])));
  finish(answer(wait(answer(play, 'the disk is full'))));
  expect([running(play), problem(play)?.code, failedOf(play)?.neverRan]).toEqual([
    [1, 1],
    'unprepared',
    undefined,
  ]);
});

describe('a rollback', () => {
  /** The first of two instances is new and ready, and the second cannot be replaced. */
  function returning(): LrpPlay {
    const play = wait(answer(waiting({ noOverlap: true }, 9, ['c1', 'c1'])));
    return wait(answer(play, 'the disk is full'));
  }

  test('lets a ready instance serve until the cell has the earlier image', () => {
    const play = returning();
    expect([running(play), play.ready]).toEqual([[2, 1], 2]);
    finish(answer(play));
    expect(running(play)).toEqual([1, 1]);
  });

  test('pauses if the cell cannot get the earlier image', () => {
    const play = wait(answer(returning(), 'manifest unknown'));
    expect([play.ready, play.rollout?.change?.pause?.problem?.code]).toEqual([2, 'unprepared']);
  });
});
