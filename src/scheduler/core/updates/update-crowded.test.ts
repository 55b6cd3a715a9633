/** Tests updates that replace several instances at a time on nearly full clusters. */
import { expect, test } from 'vitest';
import { playUpdate, tight, updated } from '../../../../test/kit/updates/update-world.ts';
import type { ProcessGuid } from '../../../model/ids.ts';

const web = 'web' as ProcessGuid;

/** In these `tight` clusters, some replacements must wait for others to free capacity. */
test.each([
  { seed: 37, memoryMb: 150, atOnce: 3 },
  { seed: 49, memoryMb: 150, atOnce: 3 },
  { seed: 5, memoryMb: 150, atOnce: 2 },
  { seed: 22, memoryMb: 150, atOnce: 2 },
  { seed: 3, memoryMb: 100, atOnce: 3 },
  { seed: 30, memoryMb: 100, atOnce: 5 },
])(
  'an update that succeeds one instance at a time also succeeds with atOnce $atOnce (seed $seed)',
  ({ seed, memoryMb, atOnce }) => {
    const play = (count: number) => {
      const state = tight(seed);
      const lrp = state.desired.get(web)?.value;
      if (lrp === undefined) throw new Error('there is no LRP');
      return playUpdate(state, updated(lrp, { memoryMb }), count);
    };
    expect(play(1).hasReturned).toBe(false);
    expect(play(atOnce).hasReturned).toBe(false);
  },
);
