/** Simulates an update of the LRP `web` step by step, with operator commands and cell actions. */
import { expect } from 'vitest';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { phaseOf, type Rollout, type RolloutChange } from '../../../src/model/rollout.ts';
import { desiredKey, rolloutKey } from '../../../src/store/core/keys.ts';
import { continueUpdate, pauseUpdate, returnUpdate } from '../../../src/store/core/updates.ts';
import { LrpPlay } from '../cli/lrp-play.ts';

export const web = 'web' as ProcessGuid;
export const roomy = { room: { c1: 9, c2: 9 }, on: ['c1', 'c2', 'c1'] };
export const turns = (play: LrpPlay): number[] => play.rollout?.turns.map(({ index }) => index) ?? [];
export const phase = (play: LrpPlay): string => phaseOf(play.rollout as Rollout);
export const problem = (play: LrpPlay) =>
  play.rollout?.ended?.problem ?? play.rollout?.change?.pause?.problem;
export const running = (play: LrpPlay): number[] =>
  Array.from(
    { length: play.desired.instances },
    (_, index) => play.slots(index).ordinary?.value.definition ?? 1,
  );
export const stops = (play: LrpPlay): string[] => play.told.filter((kind) => kind.startsWith('retire'));

/** Starts the replacement, keeps it healthy for ten seconds, and stops the old instance. */
export const replace = (play: LrpPlay, index: number): LrpPlay =>
  play.started(index).after(10_000).decide().after(2_000).decide().stopped().decide();

interface Course {
  /** The minimum number of instances that must be ready at all times. */
  readonly least?: number;
  /** This definition crashes. */
  readonly bad?: number;
}

/** Simulates the cells until the update ends or waits for an operator. */
export function finish(play: LrpPlay, { least = 0, bad }: Course = {}): LrpPlay {
  for (let round = 0; round < 600; round++) {
    play.decide();
    expect(play.ready).toBeGreaterThanOrEqual(least);
    if (['ended', 'paused', 'canary'].includes(phase(play))) return play;
    play.work(bad).after(2_000);
  }
  throw new Error(`it does not end: ${JSON.stringify(play.rollout)}`);
}

export function steer(play: LrpPlay, order: 'pause' | 'continue' | 'abort'): LrpPlay {
  const rollout = play.rollout as Rollout & { readonly change: RolloutChange };
  const [now, by] = [play.now, 'ann'];
  const steps = {
    pause: () => ({ next: pauseUpdate(rollout, rollout.change, { at: now, by }), lrp: undefined }),
    continue: () => ({ next: continueUpdate(rollout, rollout.change), lrp: undefined }),
    abort: () =>
      returnUpdate(play.state, play.desired, rollout, {
        now,
        by,
        problem: { code: 'aborted', text: 'ann rolled back' },
      }),
  };
  const { next, lrp } = steps[order]();
  play.put(rolloutKey(web), next);
  if (lrp !== undefined) play.put(desiredKey(web), lrp);
  return play;
}
