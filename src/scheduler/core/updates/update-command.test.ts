/** Tests that the pre-update command has a time limit and ends with its update. */
import { describe, expect, test } from 'vitest';
import { buildTask } from '../../../../test/kit/builders.ts';
import { LrpPlay } from '../../../../test/kit/cli/lrp-play.ts';
import { removeLrp } from '../../../model/desired-lrp.ts';
import type { ProcessGuid, TaskGuid } from '../../../model/ids.ts';
import { phaseOf, type Rollout, type RolloutChange } from '../../../model/rollout.ts';
import type { Task } from '../../../model/task.ts';
import { desiredKey, rolloutKey, taskKey } from '../../../store/core/keys.ts';
import { pauseUpdate, returnUpdate } from '../../../store/core/updates.ts';

const web = 'web' as ProcessGuid;
const command = 'web-before-2' as TaskGuid;
const hourMs = 60 * 60_000;

/** Sets up an update that is waiting for its running pre-update command. */
function waiting(policy: Partial<Rollout> = {}): LrpPlay {
  const play = new LrpPlay({ room: { c1: 9, c2: 9 }, on: ['c1', 'c2', 'c1'] });
  const task = buildTask({ guid: command, state: 'RUNNING', cellId: 'c1', startedAt: play.now });
  play.put(taskKey(command), task);
  play.update({ before: { task: command, args: ['migrate'] } }, policy);
  return play.decide();
}

type Update = Rollout & { readonly change: RolloutChange };
const updateOf = (play: LrpPlay): Update => play.rollout as Update;
const taskOf = (play: LrpPlay): Task | undefined => play.state.tasks.get(command)?.value;
const definitions = (play: LrpPlay): number[] => play.records.map(({ value }) => value.definition ?? 1);

describe('a command that hangs', () => {
  test('is cancelled after an hour, and nothing is replaced', () => {
    const play = waiting();
    play.after(hourMs - 1).decide();
    expect([phaseOf(updateOf(play)), taskOf(play)?.state]).toEqual(['preparing', 'RUNNING']);
    play.after(1).decide();
    expect(taskOf(play)).toMatchObject({ state: 'COMPLETED', failed: true, cause: { code: 'task-late' } });
    expect(updateOf(play).ended?.problem).toEqual({
      code: 'before',
      text: 'the pre-update command failed: it did not finish within 60 minutes. To see its output: skep task logs web-before-2',
    });
    expect([definitions(play), play.desired.generation]).toEqual([[1, 1, 1], 1]);
  });

  test('gets more time if the update has a longer timeout', () => {
    const play = waiting({ timeoutMs: 3 * hourMs });
    play.after(3 * hourMs - 1).decide();
    expect(taskOf(play)?.state).toBe('RUNNING');
    expect(taskOf(play.after(1).decide())?.failureReason).toBe('it did not finish within 180 minutes');
  });

  test('is cancelled even while the update is paused', () => {
    const play = waiting();
    const { change } = updateOf(play);
    play.put(rolloutKey(web), pauseUpdate(updateOf(play), change, { at: play.now, by: 'ann' }));
    play.after(hourMs).decide();
    expect([phaseOf(updateOf(play)), taskOf(play)?.state]).toEqual(['paused', 'COMPLETED']);
  });
});

test('aborting the update cancels the command', () => {
  const play = waiting();
  const problem = { code: 'aborted', text: 'ann went back' };
  const { next, lrp } = returnUpdate(play.state, play.desired, updateOf(play), {
    now: play.now,
    by: 'ann',
    problem,
  });
  play.put(rolloutKey(web), next);
  play.put(desiredKey(web), lrp);
  play.decide();
  expect(taskOf(play)).toMatchObject({ state: 'COMPLETED', failureReason: 'stop requested by ann' });
  expect(updateOf(play).ended?.problem).toEqual(problem);
});

test('removing the LRP cancels the command', () => {
  const play = waiting();
  play.put(desiredKey(web), removeLrp(play.desired, play.now));
  play.decide();
  expect([taskOf(play)?.failureReason, play.rollout]).toEqual(['the service was removed', undefined]);
});
