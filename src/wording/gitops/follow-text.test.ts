import { expect, test } from 'vitest';
import type { FollowView } from '../../api/gitops/follow-shapes.ts';
import { commitCell, followMessages } from './follow-text.ts';

const viewOf = (state: string, more: object = {}) =>
  ({
    name: 'shop',
    byHand: [],
    current: { commit: 'a'.repeat(40) },
    head: { commit: (state === 'applied' ? 'a' : 'b').repeat(40), state },
    ...more,
  }) as unknown as FollowView;
const paused = { cause: 'rollback', by: 'ann' };

test.each([
  [viewOf('applied'), 'aaaaaaa'],
  [viewOf('failed'), 'aaaaaaa (bbbbbbb failed)'],
  [viewOf('waiting', { byHand: ['web'] }), 'aaaaaaa (bbbbbbb waiting, edited)'],
  [viewOf('applied', { failure: { text: 'gone' } }), 'aaaaaaa (git error)'],
  [viewOf('failed', { paused }), 'aaaaaaa (paused)'],
])('the commit column does not attribute problems to the deployed commit: %#', (view, cell) =>
  expect(commitCell(view)).toBe(cell),
);

test.each(['failed', 'waiting'])('suggests only resuming while paused, even if the commit is %s', (state) => {
  const hints = followMessages(viewOf(state, { paused })).flatMap(({ hint }) => hint ?? []);
  expect(hints).toEqual(['skep app resume shop']);
});
