import { expect, test } from 'vitest';
import type { CellId } from './ids.ts';
import { andLost, type MoveCause, moveCauseSchema, moveText } from './move-cause.ts';

const a = 'a' as CellId;

test.each<[cause: MoveCause, text: string]>([
  [{ code: 'scaled', count: 2 }, 'scaled to 2'],
  [{ code: 'cell-lost', cellId: a }, 'host a is lost'],
  [{ code: 'cell-lost' }, 'it is not assigned to a host'],
  [{ code: 'rebalanced', from: 'a', to: 'b' }, 'moving from a to b to rebalance the hosts'],
  [{ code: 'preempted', by: 'db/0', priority: 5 }, 'preempted by db/0, which has priority 5'],
  [
    { code: 'drain-deadline', cellId: a, isUnreplaced: true },
    'timed out draining host a; no replacement is running yet',
  ],
  [andLost({ code: 'told', said: 'stopped on request' }, a), 'stopped on request; host a is lost'],
  [andLost({ code: 'removed' }, undefined), 'the service was removed; it is not assigned to a host'],
])('formats %j as "%s" and stores it unchanged', (cause, text) => {
  expect(moveText(cause)).toBe(text);
  expect(moveCauseSchema.parse(cause)).toEqual(cause);
});
