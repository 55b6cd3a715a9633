/** Tests updates with operator actions, concurrent LRP and cell changes, and pre-update commands. */
import { describe, expect, test } from 'vitest';
import { buildDrained, buildTask } from '../../../../test/kit/builders.ts';
import { LrpPlay } from '../../../../test/kit/cli/lrp-play.ts';
import {
  finish,
  phase,
  problem,
  replace,
  roomy,
  running,
  steer,
  stops,
  turns,
  web,
} from '../../../../test/kit/updates/update-play.ts';
import { removeLrp, updateLrp } from '../../../model/desired-lrp.ts';
import type { CellId, TaskGuid } from '../../../model/ids.ts';
import { actualKey, cellSpecKey, desiredKey, presenceKey, taskKey } from '../../../store/core/keys.ts';

describe('canaries', () => {
  const begun = (): LrpPlay => {
    const play = new LrpPlay(roomy);
    play.update({ canary: 2 });
    finish(play, { least: 3 });
    expect([phase(play), running(play)]).toEqual(['canary', [2, 2, 1]]);
    return play.after(3_600_000).decide();
  };
  test('wait until an operator continues the update', () => {
    const play = finish(steer(begun(), 'continue'), { least: 3 });
    expect([running(play), problem(play)]).toEqual([[2, 2, 2], undefined]);
  });
  test('wait until an operator rolls back', () => {
    const play = finish(steer(begun(), 'abort'), { least: 3 });
    expect([running(play), problem(play)?.code]).toEqual([[1, 1, 1], 'aborted']);
  });
  test('trigger a rollback if one fails', () => {
    const play = begun();
    play.put(actualKey(web, 1), { ...play.slots(1).ordinary!.value, routable: false });
    play.decide().after(300_000).decide();
    expect(phase(play)).toBe('returning');
    expect(running(finish(play, { least: 2 }))).toEqual([1, 1, 1]);
  });
});

describe('a pause', () => {
  test('keeps the old instance whose replacement was not ready', () => {
    const play = new LrpPlay(roomy);
    play.update();
    steer(play.decide(), 'pause').decide().after(900_000).decide();
    expect([phase(play), running(play), play.records.length]).toEqual(['paused', [1, 1, 1], 3]);
    finish(steer(play, 'continue'), { least: 3 });
    expect(running(play)).toEqual([2, 2, 2]);
  });
  test('defers a rollback until the update is resumed', () => {
    const play = new LrpPlay(roomy);
    play.update();
    steer(replace(play.decide(), 0), 'pause').decide().crashed(0).decide().started(0).decide();
    expect([phase(play), running(play)]).toEqual(['paused', [2, 1, 1]]);
    finish(steer(play, 'continue'));
    expect([running(play), problem(play)?.code]).toEqual([[1, 1, 1], 'crashed']);
  });
  test('works during monitoring and during a rollback', () => {
    const play = new LrpPlay(roomy);
    play.update();
    play.decide();
    for (const index of [0, 1, 2]) replace(play, index);
    steer(play, 'pause').after(600_000).decide();
    expect(phase(play)).toBe('paused');
    steer(steer(play, 'abort').decide(), 'pause').after(600_000).decide();
    expect([phase(play), running(play)]).toEqual(['paused', [2, 2, 2]]);
    expect(running(finish(steer(play, 'continue'), { least: 3 }))).toEqual([1, 1, 1]);
  });
});

describe('with concurrent changes', () => {
  test('a second update takes over from the first, and rolls back to the last good definition', () => {
    for (const bad of [undefined, 3]) {
      const play = new LrpPlay(roomy);
      play.update();
      replace(play.decide(), 0);
      play.update({ from: 1 });
      finish(play, { least: 3, ...(bad === undefined ? {} : { bad }) });
      expect(running(play)).toEqual(bad === undefined ? [3, 3, 3] : [1, 1, 1]);
    }
  });

  test('a rollback does not replace instances that still run the target definition', () => {
    const play = new LrpPlay(roomy);
    play.update();
    replace(play.decide(), 0);
    const old = [1, 2].map((index) => {
      const { ordinary, evacuating } = play.slots(index);
      return (evacuating ?? ordinary)?.value.instanceGuid;
    });
    play.rollback(1);
    finish(play, { least: 3 });
    expect(running(play)).toEqual([1, 1, 1]);
    expect([1, 2].map((index) => play.slots(index).ordinary?.value.instanceGuid)).toEqual(old);
  });

  test('a crashed old instance restarts with the old definition, and the update continues', () => {
    const play = new LrpPlay(roomy);
    play.update();
    play.decide().crashed(2).decide();
    expect([running(play), phase(play)]).toEqual([[2, 1, 1], 'replacing']);
    expect(running(finish(play, { least: 2 }))).toEqual([2, 2, 2]);
  });

  test.each([1, 6, 0])('the update completes after scaling to %i', (instances) => {
    const play = new LrpPlay(roomy);
    play.update();
    replace(play.decide(), 0);
    play.put(desiredKey(web), updateLrp(play.desired, { instances }, play.now));
    finish(play, { least: Math.min(3, instances) })
      .decide()
      .work()
      .decide();
    expect([running(play), problem(play), play.records.length]).toEqual([
      Array(instances).fill(2),
      undefined,
      instances,
    ]);
  });

  test('the update completes despite a drain and a lost cell', () => {
    const play = new LrpPlay({ room: { c1: 9, c2: 9, c3: 9 }, on: ['c1', 'c2', 'c3'] });
    play.update();
    replace(play.decide(), 0);
    play.put(cellSpecKey('c2' as CellId), buildDrained('c2'));
    play.decide().put(presenceKey('c3' as CellId), undefined);
    finish(play, { least: 2 });
    expect([running(play), problem(play), play.records.length]).toEqual([[2, 2, 2], undefined, 3]);
    expect(new Set(play.records.map(({ value }) => value.cellId))).toEqual(new Set(['c1']));
  });

  test('removing the LRP ends the update', () => {
    const play = new LrpPlay(roomy);
    play.update();
    play.decide().put(desiredKey(web), removeLrp(play.desired, play.now));
    play.decide().stopped().decide();
    expect([play.rollout, play.records, play.state.desired.size, play.state.definitions.size]).toEqual([
      undefined,
      [],
      0,
      0,
    ]);
  });
});

describe('the command before an update', () => {
  const task = 'web-before-2' as TaskGuid;
  const begun = (): LrpPlay => {
    const play = new LrpPlay(roomy);
    play.put(taskKey(task), buildTask({ guid: task, state: 'RUNNING', cellId: 'c1' }));
    play.update({ before: { task, args: ['migrate'] } });
    expect([phase(play.decide()), turns(play)]).toEqual(['preparing', []]);
    return play;
  };
  const ended = (play: LrpPlay, failed: boolean): void =>
    play.put(
      taskKey(task),
      buildTask({
        guid: task,
        state: 'COMPLETED',
        failed,
        firstCompletedAt: play.now,
        ...(failed ? { failureReason: 'exited with 1' } : {}),
      }),
    );

  test('succeeds: the update begins', () => {
    const play = begun();
    ended(play, false);
    expect(running(finish(play, { least: 3 }))).toEqual([2, 2, 2]);
  });
  test.each<[string, (play: LrpPlay) => void, string]>([
    ['fails', (play) => ended(play, true), 'exited with 1'],
    ['is deleted', (play) => play.put(taskKey(task), undefined), 'was deleted before it finished'],
  ])('%s: nothing is replaced', (_, happen, text) => {
    const play = begun();
    happen(play);
    finish(play, { least: 3 });
    expect([running(play), stops(play), play.desired.generation]).toEqual([[1, 1, 1], [], 1]);
    expect(problem(play)).toMatchObject({ code: 'before', text: expect.stringContaining(text) });
  });
});
