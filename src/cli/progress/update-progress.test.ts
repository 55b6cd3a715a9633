import { describe, expect, test } from 'vitest';
import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import { updateOutcome, updateProgressLines } from './update-progress.ts';

const view = (change: Partial<RolloutView> = {}): RolloutView => ({
  kind: 'update',
  id: 'r1',
  by: 'ann',
  at: 0,
  atOnce: 1,
  done: 0,
  of: 3,
  skipped: 0,
  turns: [],
  phase: 'replacing',
  from: 1,
  to: 2,
  ...change,
});
const news = (before: RolloutView | undefined, now: Partial<RolloutView>) =>
  updateProgressLines('web', before, view(now), 1_000);
const crashed = { code: 'crashed', index: 0, text: 'web/0 crashed' };

describe('updateNews', () => {
  test('reports when each replacement starts and finishes', () => {
    expect(news(undefined, { turns: [0] })).toEqual(['web/0 is being replaced']);
    expect(news(view({ turns: [0] }), { turns: [1], done: 1 })).toEqual([
      'web/0 updated (1 of 3)',
      'web/1 is being replaced',
    ]);
    expect(news(view({ turns: [1] }), { turns: [1] })).toEqual([]);
  });

  test('reports the last instance before the monitoring period', () => {
    const now = { phase: 'watching', done: 3, until: 61_000 };
    expect(news(view({ turns: [2] }), now)).toEqual([
      'web/2 updated (3 of 3)',
      '3 instances of web are running version 2. Monitoring them for 1m',
    ]);
  });

  test('reports the pre-update command and a rollback', () => {
    expect(news(undefined, { phase: 'preparing', before: 'web-before-2' })).toEqual([
      'Running the pre-update command. To see its output: skep task logs web-before-2',
    ]);
    const returning = { phase: 'returning', problem: crashed, turns: [0] };
    expect(news(view({ turns: [0, 1] }), returning)).toEqual([
      'web is rolling back to version 1: web/0 crashed',
    ]);
    expect(news(view(returning), { ...returning, turns: [1], done: 2 })).toEqual([
      'web/0 rolled back (2 of 3)',
      'web/1 is being replaced',
    ]);
  });
});

describe('updateOutcome', () => {
  const verdict = (now: Partial<RolloutView>, wasAborted = false) =>
    updateOutcome('web', view(now), wasAborted);

  test('is undefined while the update is in progress', () => {
    for (const phase of ['preparing', 'replacing', 'watching', 'returning'])
      expect(verdict({ phase })).toBeUndefined();
  });

  test.each<[Partial<RolloutView>, number, string]>([
    [{ phase: 'ended', endedAt: 1, done: 3 }, 0, 'web: 3 of 3 running version 2'],
    [
      { phase: 'canary', done: 1, problem: { code: 'canary', text: '' } },
      0,
      'web: 1 of 3 running version 2; the update is awaiting approval',
    ],
    [
      { phase: 'ended', endedAt: 1, done: 3, problem: { code: 'before', text: '' } },
      1,
      'web: no instances were replaced; version 1 is still running',
    ],
    [
      { phase: 'paused', done: 1 },
      9,
      'web: the update is paused with 1 of 3 instances replaced: an operator paused it',
    ],
    [
      { phase: 'ended', endedAt: 1, done: 3, problem: crashed },
      1,
      'web was rolled back: 3 of 3 running version 1',
    ],
  ])('%j', (now, exit, result) => expect(verdict(now)).toMatchObject({ exit, result }));

  test('treats a requested rollback as a success', () => {
    const problem = { code: 'aborted', text: 'ann went back' };
    expect(verdict({ phase: 'ended', endedAt: 1, done: 3, problem }, true)).toEqual({
      exit: 0,
      result: 'web was rolled back: 3 of 3 running version 1',
      advice: [],
    });
  });
});
