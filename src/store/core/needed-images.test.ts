import { expect, test } from 'vitest';
import { buildActual, buildDesired, buildState, buildTask } from '../../../test/kit/builders.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { encode } from './codec.ts';
import { inlineDefinition } from './definitions.ts';
import { definitionKey } from './keys.ts';
import { neededImages } from './needed-images.ts';

const digest = `sha256:${'a'.repeat(64)}`;

function needed(state: ReturnType<typeof buildState>, asked: readonly string[]) {
  const steps = neededImages(state, asked);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

test('retains images for the latest two definitions, and for running and desired ones', () => {
  const web = 'web' as ProcessGuid;
  const definitions = [1, 2, 3, 4, 5].map((generation) =>
    inlineDefinition(buildDesired({ image: `web:${generation}`, generation }), 'ann'),
  );
  const raw = Object.fromEntries(
    definitions.map((one) => [definitionKey(web, one.number), encode('definition', one)]),
  );
  const desired = [buildDesired({ image: 'web:1', generation: 1 })];
  const actual = [buildActual({ state: 'RUNNING', cellId: 'a', definition: 2 })];
  const state = buildState({ desired, actual, raw });
  expect(state.definitions.get(web)?.size).toBe(5);
  const asked = ['web:1', 'web:2', 'web:3', 'web:4', 'docker.io/library/web:5', 'other:1'];
  expect(needed(state, asked).older).toEqual(['web:3']);
  expect(needed(state, asked).needed.toSorted()).toEqual([
    'docker.io/library/web:5',
    'web:1',
    'web:2',
    'web:4',
  ]);
  const newer = buildState({ desired: [buildDesired({ image: 'web:5', generation: 5 })], actual, raw });
  expect(needed(newer, asked).older).toEqual(['web:1', 'web:3']);
});

test('retains images for LRPs and pending tasks, but not removed or completed ones', () => {
  const state = buildState({
    desired: [
      buildDesired({ guid: 'pinned', image: 'a:1', imageDigest: digest }),
      buildDesired({ guid: 'removed', image: 'b:1', removedAt: 1 }),
    ],
    tasks: [
      buildTask({ guid: 'waits', image: 'c:1' }),
      buildTask({ guid: 'over', image: 'd:1', state: 'COMPLETED' }),
    ],
  });
  expect(needed(state, [`a@${digest}`, 'a:1', 'b:1', 'c:1', 'd:1']).needed).toEqual([`a@${digest}`, 'c:1']);
});
